import assert from "node:assert/strict";
import { test } from "node:test";
import { findRoots } from "../../src/problems/causes.ts";
import { nextStepOf } from "../../src/problems/next-step.ts";
import { problemOf } from "../../src/problems/problem.ts";
import { expectCommand } from "../cli/common/expect-command.ts";
import { fakeCluster } from "../cli/common/fake-cluster.ts";
import { facts, member } from "../http/facts.ts";
import { EAST, WEST } from "../resolve/builders.ts";

const NO_NODES = { responding: [], down: [], inconclusive: [], blocked: [] };

test("nextStepOf suggests no change to the Corefile if the DNS Service has no pod", () => {
  const commandFor = (lacksDnsPod: boolean) =>
    nextStepOf(problemOf("ClusterDnsNotForwarding", "clusterset.local", "", { lacksDnsPod })).words.join(" ");
  assert.equal(commandFor(false), "check --fix dns");
  assert.equal(commandFor(true), "check");
});

test("nextStepOf puts only valid service names into commands", () => {
  const commandFor = (object: string) => nextStepOf(problemOf("NothingReady", object, "")).words.join(" ");
  assert.equal(commandFor("shop/cart"), "explain shop/cart");
  assert.equal(commandFor("shop/$(id)"), "check");
});

test("status, check and docs give one next step for a broken path", async () => {
  const path = { state: "broken", message: "No longer reached", servicesInUse: 1, tried: [] } as const;
  await using _ = await fakeCluster({
    leader: { status: () => facts({ members: [member("west", { path })] }) },
  });
  const advice =
    /heck that the other cluster is running, then the routes, firewalls and NetworkPolicies between the pods: /;
  const egress = /its own egress policy can: `\S*causeway verify --contexts HERE,PEER`/;
  await expectCommand("status", 2, egress, advice, /causeway check --context east/);
  await expectCommand("check --only peers", 2, /next: +\S*causeway verify --contexts east,west/);
  await expectCommand("docs PathBroken", 0, advice, /`causeway verify --contexts HERE,PEER`/);
});

test("the step for a silent node names the daemon's egress policy while Kubernetes reports the node as ready", async () => {
  let isReadyNodeDown = true;
  const nodes = { ...NO_NODES, down: ["east-2"] };
  await using _ = await fakeCluster({ leader: { status: () => facts({ nodes, isReadyNodeDown }) } });
  const advice = /the daemon's egress NetworkPolicy allow TCP port 10256/;
  await expectCommand("status", 1, advice);
  await expectCommand("check --only cluster", 1, advice, /next: +kubectl .* describe networkpolicies/);
  isReadyNodeDown = false;
  assert.doesNotMatch(await expectCommand("status", 1, /repair or remove those nodes/), /NetworkPolicy/);
});

test("the step for a node with a silent witness is about its pod network", async () => {
  const nodes = { ...NO_NODES, down: ["east-2"], withSilentWitness: ["east-2"] };
  await using _ = await fakeCluster({ leader: { status: () => facts({ nodes }) } });
  await expectCommand("status", 1, /the witness on node east-2/, /repair the CNI.*TCP port 7301/);
});

test("status says what a problem of the nodes means for clients", async () => {
  for (const [ofNodes, headline] of [
    [
      { nodes: { ...NO_NODES, inconclusive: ["east-2"] } },
      /If nodes of east have failed, requests still go to/,
    ],
    [{ refusingNodes: ["east-2"] }, /Clients on some nodes of east may use outdated endpoints/],
  ] as const) {
    await using _ = await fakeCluster({ leader: { status: () => facts(ofNodes) } });
    assert.doesNotMatch(await expectCommand("status", 1, headline), /to nodes may fail/);
  }
});

test("a stopped former primary has the step of SecondPrimary, and a failed new one has its own", () => {
  const newestPromotion = { cluster: WEST, term: 2, formerPrimaries: [EAST], cutOff: [EAST] };
  const divided = problemOf("SecondPrimary", "shop/db", "", { newestPromotion });
  const codes = [EAST, WEST].map((cluster) => {
    const failed = problemOf("NothingReady", "shop/db", "", { failedPrimary: { cluster, standbys: [] } });
    return findRoots([divided, failed], cluster)(failed).code;
  });
  assert.deepEqual(codes, ["SecondPrimary", "NothingReady"]);
});

test("nextStepOf offers undrain, or says why the way to it is check", () => {
  const stepFor = (by: "us" | "export") =>
    nextStepOf(problemOf("LastResort", "shop/cart", "", { drain: { cluster: WEST, by } }));
  assert.deepEqual(stepFor("us").words, ["undrain", "west"]);
  assert.deepEqual(stepFor("export").words, ["check"]);
  assert.match(stepFor("export").advice, /needs the context of west\. To see the command for that, run$/);
});
