/** A problem of nodes replaces only one about the same node. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { problemOf } from "../../../src/problems/problem.ts";
import { expectCommand } from "../../cli/common/expect-command.ts";
import { fakeCluster } from "../../cli/common/fake-cluster.ts";
import { CART, EAST, makeEndpoint } from "../../resolve/builders.ts";
import { RecordingCluster } from "./recording-cluster.ts";

const PODS = ["a", "b", "c"].map((node, at) => makeEndpoint(`10.1.${at}.1`, { node }));
const NO_NODES = { responding: [], down: [], inconclusive: [], blocked: [] };

async function printHistory(east: RecordingCluster): Promise<string> {
  await using _ = await fakeCluster({ leader: { history: (query) => east.leader.recorder.report(query) } });
  return await expectCommand("history", 0);
}

for (const [node, end] of [
  ["a", /NodePodsSilent is no longer reported: NodeDown applies now/],
  ["b", /NodePodsSilent is over/],
] as const)
  test(`history words the end of the silence on node a, while node ${node} is down`, async () => {
    await using east = new RecordingCluster();
    east.cluster.setPods(CART, PODS);
    await east.start();
    east.problems = [
      problemOf("NodePodsSilent", EAST, "The pods on node a do not respond", { nodes: ["a"] }),
    ];
    await east.pass(10);
    east.problems = [];
    east.facts = { nodes: { ...NO_NODES, down: [node] } };
    await east.pass(10);
    assert.match(await printHistory(east), end);
  });

test("history says that a node is back, although the check of other nodes is inconclusive", async () => {
  await using east = new RecordingCluster();
  east.cluster.setPods(CART, PODS);
  await east.start();
  east.facts = { nodes: { ...NO_NODES, down: ["a"] } };
  await east.pass(10);
  east.facts = { nodes: { ...NO_NODES, responding: ["a"], inconclusive: ["b", "c"] } };
  await east.pass(10);
  assert.match(await printHistory(east), /NodeDown is over/);
});
