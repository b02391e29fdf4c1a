/** Applies the manual's NetworkPolicies literally. */
import assert from "node:assert/strict";
import { before, test } from "node:test";
import { expectCommand } from "../../cli/common/expect-command.ts";
import { blocksOf, commandsOf } from "../../clients/documents.ts";
import { readManual } from "../../clients/install/manual.ts";
import { matchesSample } from "../../support/samples.ts";
import { restartCoreDns } from "../truth/faults.ts";
import { untilPasses } from "../with/pages.ts";
import {
  assertNoWarning,
  createNamespace,
  east,
  installAndJoin,
  OPPOSITES,
  REJECTING,
  shell,
  UNMASQUERADED,
  useNetwork,
  west,
} from "./clusterset.ts";
import { applyText, networkPolicy, policyOf, serverPolicy } from "./recipes.ts";
import { ClientPod, clustersetName, DROPPED, REJECTED, startService } from "./workloads.ts";

const CART = clustersetName("cart");
const RECIPE = readManual("topics/network-policies", "Admit remote clients");
const [SHOW_SOURCES, SHOW_NODES, SHOW_PODS, TEST_SERVICE] = commandsOf(
  readManual("topics/network-policies"),
  "## Admit remote clients",
).split("\n");

const remoteClient = new ClientPod(west);
const localClient = new ClientPod(east);
/** No policy admits the clients of this namespace. */
const otherClient = new ClientPod(east, "default");
let cartPods: readonly string[];

before(async () => {
  await createNamespace("shop");
  [cartPods] = await Promise.all([
    startService(east, "cart"),
    installAndJoin(),
    ...[remoteClient, localClient, otherClient].map((client) => client.start()),
  ]);
  await east.export("shop", "cart");
  await remoteClient.untilServedBy(east, CART);
});

test("verify prints the addresses of the clients' nodes, which are in the range that the manual admits", async (t) => {
  const output = await shell.run(SHOW_SOURCES!);
  t.diagnostic(output);
  assert.ok(matchesSample(blocksOf(RECIPE, "text")[0]!, output), output);
  assert.match(output, /west to east +172\.30\.2\.1 /);
  assert.match(output, /NetworkPolicies of your namespaces were not tested/);
  assert.equal(await shell.run(SHOW_NODES!), "172.30.2.1\n");
  assert.match(await shell.run(SHOW_PODS!), /^10\.20\.\d+\.\d+\n$/);
});

for (const variant of [REJECTING, ...OPPOSITES]) {
  test(`the policy for a service admits its clients and no others, ${variant.name}`, async () => {
    await using _network = await useNetwork(variant);
    await otherClient.untilServedBy(east, CART);
    await using _policy = await applyText(east, serverPolicy());
    await otherClient.untilBlocked(CART, variant.drops ? DROPPED : REJECTED);
    for (const client of [remoteClient, localClient])
      assert.deepEqual(await client.respondingPods(CART, 30), new Set(cartPods));
    await assertNoWarning();
    await expectCommand("explain shop/cart --context west", 0, /✓/);
    assert.match(await shell.run(TEST_SERVICE!), /reached 2 of 2 addresses in east/);
  });
}

for (const variant of OPPOSITES) {
  test(`the policy for clients permits the service and nothing else, ${variant.name}`, async () => {
    await using _network = await useNetwork(variant);
    const [apiServer, port] = ["172.30.2.1", 6443];
    await untilPasses("the API server", async () =>
      assert.match(await remoteClient.connect(apiServer, port), /succeeded/),
    );
    await using _policy = await applyText(west, policyOf("topics/network-policies", "client"));
    await remoteClient.untilBlocked(apiServer, variant.drops ? DROPPED : REJECTED, port);
    assert.deepEqual(await remoteClient.respondingPods(CART, 30), new Set(cartPods));
    await expectCommand("status --context west", 0);
  });
}

test("without masquerading, verify prints the clients' pods, and the policy needs no line for the nodes", async () => {
  await using _network = await useNetwork(UNMASQUERADED);
  const output = await shell.run(SHOW_SOURCES!);
  assert.match(output, /west to east +10\.20\.\S+ \(the client's pod\)/);
  assert.doesNotMatch(output, /must admit/);
  const connectFromNode = () => west.inside(["nc", "-v", "-z", "-w", "2", cartPods[0]!, "8080"]);
  await connectFromNode();
  await using _policy = await applyText(east, serverPolicy("cart", "nodes"));
  await untilPasses("the node to be blocked", () => assert.rejects(connectFromNode(), REJECTED));
  assert.deepEqual(await remoteClient.respondingPods(CART, 30), new Set(cartPods));
  await assertNoWarning();
});

for (const variant of OPPOSITES) {
  test(`the policy for Gardener lets CoreDNS reach the daemon, ${variant.name}`, async () => {
    await using _network = await useNetwork(variant);
    // Gardener's own policies permit only the API server and port 53.
    const gardener = networkPolicy("kube-system", "gardener", {
      podSelector: { matchLabels: { "k8s-app": "kube-dns" } },
      policyTypes: ["Egress"],
      egress: [{ ports: [{ port: 6443 }, { port: 53 }, { port: 53, protocol: "UDP" }] }],
    });
    await using _gardener = await applyText(west, gardener);
    await restartCoreDns(west);
    await remoteClient.untilBlocked(CART, /name resolution/);
    await using _policy = await applyText(west, policyOf("topics/platforms", "coredns-to-causeway"));
    await remoteClient.untilServedBy(east, CART);
  });
}
