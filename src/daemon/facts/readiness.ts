import { AUTO_ADDRESS } from "../../config/setting-types.ts";
import type { KubernetesStatus } from "../../kubernetes/kubernetes-status.ts";
import type { Started } from "./started.ts";
import { listOwnProblems } from "./status-facts.ts";

/** After this many consecutive failed UDP self-checks, the daemon is not ready, so that resolvers query another replica. */
const MAX_FAILED_SELF_CHECKS = 3;

/**
 * Returns why the daemon is not ready. It is ready once the first lists from the Kubernetes API are complete and DNS answers.
 * Unreachable peers and later failures of the API do not make the daemon unready.
 */
export function findReasonsNotReady({ client, kubernetes, dns }: Started): readonly string[] {
  const reasons: string[] = [];
  if (client?.health.isDown && kubernetes?.isSynced !== true) {
    reasons.push(`the Kubernetes API does not answer: ${client.health.lastError}`);
  } else if (kubernetes === undefined)
    reasons.push("this cluster's id has not been read from the Kubernetes API yet");
  else if (!kubernetes.isSynced) reasons.push(...listMissingKinds(kubernetes.reports.status()));
  if (dns === undefined) reasons.push("DNS is not open");
  else if (!dns.server.isSynced)
    reasons.push("DNS answers SERVFAIL until the first lists from the Kubernetes API are complete");
  // Only UDP counts: one client can use all TCP connections, while other clients still get answers over UDP.
  const udp = dns?.selfCheck.last()?.udp;
  if (udp?.kind === "failed" && (dns?.selfCheck.silentRounds ?? 0) >= MAX_FAILED_SELF_CHECKS)
    reasons.push(`DNS does not answer the daemon's own query over UDP: ${udp.message}`);
  return reasons;
}

function listMissingKinds({ kinds }: KubernetesStatus): readonly string[] {
  const missing = kinds.filter(({ state }) => state === "unknown");
  const problems = missing.flatMap(({ stats }) => stats.problem ?? []);
  return [`the first list is not complete of ${missing.map(({ kind }) => kind).join(", ")}`, ...problems];
}

/** Problems that do not make the daemon unready. */
export function findReadinessNotes(started: Started): readonly string[] {
  const problems = listOwnProblems(started).filter(
    ({ code, severity }) => (severity === "critical" && code !== "DnsNotSynced") || code === "Isolated",
  );
  return [...describeKinds(started), ...describeAddress(started), ...problems.map(({ message }) => message)];
}

function describeAddress({ config, kubernetes, replica }: Started): readonly string[] {
  const isMissing = replica !== undefined && kubernetes?.gossipAddresses(replica.namespace).length === 0;
  return isMissing && config.gossip.advertise.includes(AUTO_ADDRESS)
    ? ["gossip.advertise is auto, but Service causeway-gossip has no load balancer address yet"]
    : [];
}

/** Returns a sentence for each kind that is not installed, may not be listed, or lost its objects when its CRD was deleted. */
export function describeKinds({ kubernetes }: Pick<Started, "kubernetes">): readonly string[] {
  const kinds = kubernetes?.reports.status().kinds ?? [];
  const absent = kinds.filter(({ state, optional }) => state === "absent" && !optional);
  const forbidden = kinds.filter(({ state }) => state === "forbidden");
  const retained = kinds.filter((each) => each.held.count > 0);
  return [
    ...absent.map(({ kind }) => `${kind} is not served by the Kubernetes API; apply deploy/crds`),
    ...forbidden.map(
      ({ kind, stats }) =>
        `${kind} may not be listed and is treated as missing; apply this version's deploy/rbac.yaml: ${stats.problem}`,
    ),
    ...retained.map(
      ({ kind, held: { count } }) =>
        `${count} ${kind} were deleted with their CRD and stay in force; see /status for how long`,
    ),
  ];
}
