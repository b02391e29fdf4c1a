import assert from "node:assert/strict";
import { NODE_AGENT_NAME } from "../../../src/model/node-agent.ts";
import type { TestCluster } from "../support/test-cluster.ts";

/** Reads the lines of all agents of a cluster. It fails if an agent has restarted, because its earlier log would be missing. */
export async function readAgentLogs({ kubectl }: TestCluster): Promise<readonly string[]> {
  const restarts = "-o jsonpath={.items[*].status.containerStatuses[0].restartCount}";
  assert.match(await kubectl.ok(`-n ${NODE_AGENT_NAME} get pods ${restarts}`), /^0( 0)*$/);
  const log = await kubectl.ok(
    `-n ${NODE_AGENT_NAME} logs -l app.kubernetes.io/name=${NODE_AGENT_NAME} --tail=-1`,
  );
  return log.split("\n");
}

/** Sums up the resets that the agents of a cluster have logged. */
export async function countResets(cluster: TestCluster): Promise<number> {
  return (await readAgentLogs(cluster))
    .filter((line) => line.includes('"connections reset"'))
    .reduce((sum, line) => sum + (JSON.parse(line) as { readonly count: number }).count, 0);
}
