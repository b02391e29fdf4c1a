import assert from "node:assert/strict";
import { syncBuiltinESMExports } from "node:module";
import { type TestContext, test } from "node:test";
import tty from "node:tty";
import { Session } from "../../../src/cli/common/session.ts";
import { causeway } from "../../support/run-command.ts";
import { expectCommand } from "../common/expect-command.ts";
import { twoClusters } from "../failed-reads/two-clusters.ts";
import { NEW_CA, OLD_CA } from "../install/authorities.ts";

const JOIN = "join --contexts=east,west";
const CONNECTED = /Context "east" is connected to another cluster with the id "west", at old\.example:7300/;

/**
 * Returns the clusters east and west. East already has a ClusterSetMember named west, which the options describe. By default it belongs to
 * a different cluster, with another CA and instance UID.
 */
async function withFormerWest(
  t: TestContext,
  { verdict = "connected", instanceUid = "old", trustBundle = OLD_CA.pem } = {},
) {
  const cluster = await twoClusters(t);
  const own = (name: string, pem: string, uid: string) => ({
    metadata: { name },
    status: { trustBundle: pem, addresses: [`${name}.example:7300`], instanceUid: uid },
  });
  const former = {
    metadata: { name: "west" },
    spec: { trustBundle, addresses: ["old.example:7300"] },
    status: { verdict, instanceUid },
  };
  const east = { metadata: { name: "east" }, status: { verdict: "connected" } };
  cluster.answer(/^east .*\/clustersetmembers /, { items: [own("east", OLD_CA.pem, "east"), former] });
  cluster.answer(/^west .*\/clustersetmembers /, { items: [own("west", NEW_CA.pem, "new"), east] });
  return cluster;
}

/**
 * Simulates a user at a terminal who answers no to every question.
 * @returns a list that collects the questions
 */
function declineOnTerminal(t: TestContext): readonly string[] {
  const questions: string[] = [];
  t.mock.method(Session.prototype, "confirm", async (question: string) => questions.push(question) < 0);
  const { mock } = t.mock.method(tty, "isatty", () => true);
  syncBuiltinESMExports();
  t.after(() => {
    mock.restore();
    syncBuiltinESMExports();
  });
  return questions;
}

test("join says that the id belongs to a connected cluster, and that the new one may need its own", async (t) => {
  await withFormerWest(t);
  await expectCommand(JOIN, 2, CONNECTED, /context "west" has another CA, and may need its own id/);
});

test("join --replace announces an eviction, and asks only on a terminal without --yes", async (t) => {
  const cluster = await withFormerWest(t, { verdict: "relayed" });
  const announced = [
    CONNECTED,
    /--replace evicts the running "west"/,
    /install --cluster-id NEW_ID --context west/,
  ];
  const countWrites = () => cluster.requests().filter((line) => line.includes("PATCH")).length;
  await expectCommand(`${JOIN} --replace`, 0, ...announced);
  const writeCount = countWrites();
  assert.ok(writeCount > 0);
  const questions = declineOnTerminal(t);
  await expectCommand(`${JOIN} --replace --dry-run`, 0, ...announced);
  await expectCommand(`${JOIN} --replace`, 2, ...announced, /Nothing was changed/);
  assert.equal(countWrites(), writeCount);
  await expectCommand(`${JOIN} --replace --yes`, 0, ...announced);
  assert.deepEqual(questions, ["Replace the connected cluster?"]);
});

test("join warns before it replaces the addresses of a connected cluster that has the same CA", async (t) => {
  await withFormerWest(t, { trustBundle: NEW_CA.pem });
  await expectCommand(JOIN, 0, CONNECTED, /replaces the addresses of the running "west"/);
});

for (const [name, former] of [
  ["is unreachable", { verdict: "unreachable" }],
  ["has only replaced its CA", { instanceUid: "new" }],
] as const)
  test(`join --replace neither warns nor asks if the member ${name}`, async (t) => {
    await withFormerWest(t, former);
    const questions = declineOnTerminal(t);
    const { stdout, stderr } = await causeway(...JOIN.split(" "), "--replace");
    assert.match(stdout, /✓ east accepts west/);
    assert.doesNotMatch(stdout + stderr, /another cluster/);
    assert.deepEqual(questions, []);
  });
