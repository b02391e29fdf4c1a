import assert from "node:assert/strict";
import { test } from "node:test";
import { expandContexts, unknownContextText } from "../../../src/cli/common/context-patterns.ts";
import { causeway } from "../../support/run-command.ts";
import { expectCommand } from "./expect-command.ts";
import { NOT_FOUND } from "./fake-api.ts";
import { fakeCluster } from "./fake-cluster.ts";

const EU = "arn:aws:eks:eu-west-1:1:cluster/prod-eu";
const US = "arn:aws:eks:us-east-1:1:cluster/prod-us";

test("expandContexts lets * match slashes and colons, and lists each context once", () => {
  const known = [EU, US, "kind-prod", "a.b", "axb"];
  assert.deepEqual(expandContexts(["arn*prod-*"], known), [EU, US]);
  assert.deepEqual(expandContexts([US, "*/prod-*", "missing"], known), [US, EU, "missing"]);
  assert.deepEqual(expandContexts(["*prod"], known), ["kind-prod"]);
  assert.deepEqual(expandContexts(["a.*"], known), ["a.b"]);
});

test("expandContexts prefers a context that has the pattern as its name", () => {
  assert.deepEqual(expandContexts(["prod*"], ["prod*", "prod-eu"]), ["prod*"]);
});

test("unknownContextText leads from the id of a cluster to its context, and from a pattern to --contexts", () => {
  const textFor = (written: string) => unknownContextText(written, [EU, US]);
  assert.equal(textFor("prod-eu"), `No context is called prod-eu: did you mean ${EU}?`);
  assert.equal(textFor("prod"), `No context is called prod; known are ${EU}, ${US}`);
  assert.match(textFor("*prod*"), /a pattern needs --contexts/);
});

test("a pattern without a match is wrong use, also beside one that matches, and no cluster gets a request", async () => {
  await using cluster = await fakeCluster({ leader: {} });
  const message = /^No context matches north\*; the kubeconfig has east, west$/m;
  await expectCommand("status --contexts e*,north*", 3, message);
  await expectCommand("join --contexts north*", 2, message);
  assert.doesNotMatch(cluster.calls(), /--context/);
});

test("a command that changes something first prints the contexts that matched, and a report does not", async () => {
  await using cluster = await fakeCluster({});
  cluster.answer("/clustersetmembers", NOT_FOUND);
  for (const line of ["drain west", "pause", "join", "verify", "game-day east", "check --fix dns"]) {
    const { stderr } = await causeway(...line.split(" "), "--contexts=*st");
    assert.match(stderr, /^Contexts that match \*st:\n {2}east\n {2}west\n/, line);
  }
  for (const line of ["status --contexts=*st", "check --contexts=*st", "pause --contexts=east,west"])
    assert.doesNotMatch((await causeway(...line.split(" "))).stderr, /Contexts that match/, line);
});
