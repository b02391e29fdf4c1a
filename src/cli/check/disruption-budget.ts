import { fields } from "../../text/json.ts";
import type { DaemonClient } from "../common/daemon-client.ts";
import { hasOneWorkerNode } from "../common/worker-nodes.ts";
import type { CommandsToCopy } from "./commands-to-copy.ts";
import type { CheckFinding } from "./finding.ts";

/** Plain manifests cannot adapt the budget to the cluster, and the numbers of nodes and replicas change after an installation. */
export async function checkDisruptionBudget(
  { kubectl, namespace }: DaemonClient,
  commands: CommandsToCopy,
): Promise<readonly CheckFinding[]> {
  const reading = kubectl.api.get("Deployment", "causeway", namespace);
  // This check is only advice, so it does not fail for a user without these permissions.
  const all = Promise.all([
    kubectl.api.get("PodDisruptionBudget", "causeway", namespace),
    reading,
    reading.then((found) => hasOneWorkerNode(kubectl, found)),
  ]);
  const [budget, deployment, hasOneNode] =
    (await kubectl.api.unlessForbidden(all, "the daemon's budget is not checked")) ?? [];
  const isAlone = hasOneNode || deployment?.spec.replicas === 1;
  if (fields(budget?.spec).minAvailable !== (isAlone ? 1 : 0)) return [];
  const message = isAlone
    ? `with one ${hasOneNode ? "worker node" : "replica"}, the daemon's budget blocks the drain of its node`
    : "the drain of nodes may evict all replicas at once";
  const patch = JSON.stringify({ spec: { minAvailable: isAlone ? 0 : 1 } });
  const remedy = commands.changeInstallation("patch", "pdb", "causeway", "--type=merge", "-p", patch);
  return [{ group: "daemon", code: "DisruptionBudget", result: "info", message, ...remedy }];
}
