import { Joiner } from "../../controllers/joiner/joiner.ts";
import { ManagementCluster } from "../../controllers/joiner/management-cluster.ts";
import { createLogger } from "../../daemon/logging/log.ts";
import { findNamespace } from "../../kubernetes/client/kubeconfig.ts";
import { DaemonError } from "../../model/errors.ts";
import { isDnsLabel } from "../../model/names.ts";
import { systemClock } from "../../runtime/clock.ts";
import { NAMESPACE } from "../../setup/deploy-files.ts";
import { ObjectApi } from "../../setup/object-api.ts";
import { connectInPod } from "../../setup/pod-client.ts";
import { usageError } from "../../setup/usage-error.ts";
import type { Values } from "../arguments.ts";
import { COMMON_OPTIONS, type Command, defineCommand } from "../common/command.ts";
import type { Health } from "../common/health.ts";
import type { Session } from "../common/session.ts";
import { parseSeconds } from "../options.ts";

const HELP = `Joins the clusters of Cluster API as they are created, and removes deleted ones. It runs in the management cluster until it is stopped.

Usage: causeway joiner [OPTION …]

  --context NAME      context of the management cluster (default: the pod's service account, or the current context)
  -n, --namespace NAME  namespace of the Clusters (default: that of the pod, or "default")
  --selector LABELS   the Clusters that form the clusterset (default causeway.dev/clusterset=default)
  --namespaces LIST   namespaces into which the clusters may export, such as shop,team-* (default: as with the command join)
  --pod-cidrs-only    accept only endpoints in spec.clusterNetwork.pods.cidrBlocks of the exporting Cluster
  --no-dns            do not change CoreDNS
  --interval TIME     time between two checks of all clusters (default 10s)`;

const OPTIONS = {
  namespace: COMMON_OPTIONS.namespace,
  selector: { type: "string", default: "causeway.dev/clusterset=default" },
  namespaces: { type: "list" },
  "pod-cidrs-only": { type: "boolean", default: false },
  "no-dns": { type: "boolean", default: false },
  interval: { type: "string", default: "10s" },
} as const;

export const command: Command = defineCommand({
  kind: "task",
  help: HELP,
  options: OPTIONS,
  isChanging: () => true,
  unused: [
    { names: ["daemon-namespace"], when: `in joiner, which expects the daemons in ${NAMESPACE}` },
    { names: ["output", "timeout", "request-timeout", "status-port"], when: "in joiner" },
  ],
  run,
});

async function run({ options, signal }: Session, values: Values<typeof OPTIONS>): Promise<Health> {
  const { namespace = findNamespace() ?? "default", selector } = values;
  if (options.contexts.length > 1)
    throw usageError("The joiner works on one management cluster: name it with --context");
  const intervalSeconds = parseSeconds("--interval", values.interval);
  if (intervalSeconds === 0) throw usageError("--interval must be at least 1s");
  if (selector.trim() === "")
    throw usageError("--selector must not be empty: all Clusters would trust each other");
  if (!isDnsLabel(namespace))
    throw usageError(`--namespace must be a DNS label: got ${JSON.stringify(namespace)}`);
  const log = await createLogger({ level: "info", format: "auto" });
  await using api = new ObjectApi(await connectInPod(options.contexts[0], options.kubeconfig));
  const joiner = new Joiner(new ManagementCluster(api, namespace, systemClock, log), systemClock, {
    selector,
    namespaces: values.namespaces,
    isPodCidrsOnly: values["pod-cidrs-only"],
    withDns: !values["no-dns"],
  });
  log.info({ namespace, selector }, "joiner starting");
  while (!signal.aborted) {
    try {
      await joiner.reconcile();
    } catch (error) {
      if (!(error instanceof DaemonError)) throw error;
      log.warn({ problem: error.message }, "cannot list the Clusters; retrying");
    }
    await systemClock.sleep(intervalSeconds * 1_000, signal);
  }
  return "ok";
}
