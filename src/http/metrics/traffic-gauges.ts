import { NODE_STATES } from "../../model/node.ts";
import type { MetricSpec } from "./metric-spec.ts";
import { chooseSamples, MAX_SERVICE_SERIES, problemSamples } from "./service-states.ts";
import { Sums } from "./sums.ts";

export const TRAFFIC_GAUGES: readonly MetricSpec[] = [
  {
    name: "causeway_problems",
    help: "Problems in /status by code and severity.",
    labels: ["code", "severity"],
    read: (facts, _counters, problems) => {
      const sums = new Sums();
      for (const { code, severity } of problems) sums.add({ code, severity });
      sums.addAll(facts.importSums.problems);
      return sums.samples;
    },
  },
  {
    name: "causeway_imports",
    help: "Imported services by state. ready; terminating: no endpoint is ready, terminating ones still serve; unready: no pod is ready, but publishNotReadyAddresses lists some; starting: no endpoint yet, in the first 10 minutes of a new service; nothing_ready: no endpoint can be reached; node_local: only pods on the nodes of the exporting cluster can reach it; refused: the API server rejects the import; missing_namespace: not imported.",
    labels: ["type", "state"],
    read: ({ importSums }) => importSums.states.samples,
  },
  {
    name: "causeway_import_traffic",
    help: "Imported services by the destination of their traffic. nearest: the first tier, or every cluster without a policy; shared: the first tier and others; further: other tiers; last_resort: only endpoints of unreachable or restricted clusters, or terminating or unready ones; nothing: no endpoint.",
    labels: ["to"],
    read: ({ importSums }) => importSums.traffic.samples,
  },
  {
    name: "causeway_imports_failed_over",
    help: "Imported services whose traffic avoids an earlier tier that is not drained.",
    read: ({ importSums }) => importSums.failedOver.samples,
  },
  {
    name: "causeway_import_endpoints_left_out",
    help: "Ready endpoints of a peer that receive no traffic because they do not answer probes or their nodes are down, summed over services.",
    labels: ["peer"],
    read: ({ importSums }) => importSums.leftOut.samples,
  },
  {
    name: "causeway_service_state",
    help: `Services that are not in their normal state: at most ${MAX_SERVICE_SERIES} series, shared equally among namespaces, and within a namespace chosen in this order. nothing_ready: no endpoint; critical: another critical problem, with its code; last_resort: only last-resort endpoints; failed_over: traffic avoids an earlier tier that is not drained; endpoints_left_out: their number for each peer; warning: another warning, with its code; drained: an exporter is drained or in maintenance; moved: a part of the traffic has moved.`,
    labels: ["service_namespace", "service_name", "state", "code", "peer"],
    read: ({ importSums }, _counters, problems) =>
      chooseSamples([problemSamples(problems), importSums.services]),
  },
  {
    name: "causeway_checked_nodes",
    help: "Nodes with exported endpoints by the result of the node check. responding; down: its endpoints are demoted; inconclusive: most nodes are silent; blocked: the daemon cannot reach it.",
    labels: ["state"],
    read: ({ nodes }) => (nodes ? NODE_STATES.map((state) => [{ state }, nodes[state].length] as const) : []),
  },
  {
    name: "causeway_failover_policies",
    help: "FailoverPolicies by whether they apply to any service.",
    labels: ["in_effect"],
    read: ({ policies }) => [
      [{ in_effect: "true" }, policies.inEffect],
      [{ in_effect: "false" }, policies.idle],
    ],
  },
];
