import assert from "node:assert/strict";
import { test } from "node:test";
import type { ImportedService } from "../../../src/model/imported-service.ts";
import type { StatusFacts } from "../../../src/problems/facts.ts";
import { explain } from "../../../src/resolve/report/explain/explain.ts";
import { facts } from "../../http/facts.ts";
import { EAST, makeEndpoint, makeState, resolve, WEST, wishes } from "../../resolve/builders.ts";
import { expectCommand } from "../common/expect-command.ts";
import { FORBIDDEN } from "../common/fake-api.ts";
import { type FakeCluster, fakeCluster } from "../common/fake-cluster.ts";

const IN_WEST = makeState(WEST, {}, [makeEndpoint("10.2.0.1")]);
const READ_SERVICE = "/services/cart";

function importing(imported: ImportedService, more: Partial<StatusFacts> = {}): Promise<FakeCluster> {
  const status = () => facts({ imports: [{ imported }], ...more });
  return fakeCluster({
    leader: { status, explain: (service) => (service === imported.service ? explain(imported) : undefined) },
  });
}

test("explain says what a name in cluster.local reaches, and still explains the import", async () => {
  await using cluster = await importing(resolve([IN_WEST]));
  const line = "explain cart.shop.svc.cluster.local";
  await expectCommand(
    line,
    2,
    /^✗ east/,
    /does not resolve. The name of the import is cart.shop.svc.clusterset.local/,
    /goes to west/,
  );
  await expectCommand(`${line} -o json`, 2, /"nameProblem": \{\s+"severity": "critical"/);
  cluster.answer(READ_SERVICE, { metadata: {} });
  await expectCommand(
    `${line}.`,
    1,
    /! Causeway does not serve .* own Service, which reaches no other cluster/,
  );
  cluster.answer(READ_SERVICE, FORBIDDEN);
  await expectCommand(line, 1, /does not serve cart.shop.svc.cluster.local. The name/);
  cluster.answer(READ_SERVICE, { metadata: { annotations: { "causeway.dev/attach": "cart" } } });
  assert.doesNotMatch(await expectCommand(line, 0), /does not serve/);
});

test("explain accepts the zones of the daemon, warns of any other, and only comments on a short name", async () => {
  const dns = { ...facts().dns, zones: ["global.example", "clusterset.local"] };
  await using _ = await importing(resolve([IN_WEST]), { dns });
  for (const name of ["shop/cart", "cart.shop.svc.global.example", "Cart.shop.svc.clusterset.local."])
    assert.doesNotMatch(await expectCommand(`explain ${name}`, 0), /does not serve/);
  await expectCommand(
    "explain cart.shop.svc.clusterst.local",
    1,
    /does not serve cart.shop.svc.clusterst.local/,
  );
  await expectCommand("explain cart.shop", 0, /- Pods complete this name with cluster.local/);
});

test("explain gives the command that exports a service", async () => {
  await using cluster = await importing(resolve([IN_WEST]));
  await expectCommand(
    "explain shop/orders",
    2,
    /If it is not exported yet, .* export shop\/orders --context CONTEXT/,
  );
  cluster.answer("/services/orders", { metadata: {} });
  await expectCommand("explain shop/orders", 2, /Next, export .* export shop\/orders --context east/);
});

test("explain has the problems of the service's policy, and names the policies of its namespace that have no target", async () => {
  const failover = wishes({ rules: {} });
  const warnings = [
    { policy: `shop/${failover.policies[0]!.name}`, reason: "SharesFarOff", message: "own" },
    { policy: "shop/orders", reason: "UnknownCluster", message: "of another service" },
    { policy: "shop/crat", reason: "NoServiceImport", message: "misspelt" },
    { policy: "bank/crat", reason: "NoServiceImport", message: "of another namespace" },
  ] as const;
  await using _ = await importing(resolve([IN_WEST], { failover }), {
    policies: { inEffect: 2, idle: 2, warnings },
  });
  const printed = await expectCommand(
    "explain shop/cart",
    1,
    /! SharesFarOff .*: own/,
    /- NoServiceImport FailoverPolicy shop\/crat/,
  );
  assert.doesNotMatch(printed, /of another/);
});

test("explain shows the reason of a drain as it was written, except for control characters", async () => {
  const drain = { kind: "draining", reason: String.raw`B\u00fcro\u001b\u000ax` } as const;
  const states = [
    makeState(WEST, { drain }, IN_WEST.endpoints),
    makeState(EAST, {}, [makeEndpoint("10.1.0.1")]),
  ];
  await using _ = await importing(resolve(states));
  await expectCommand("explain shop/cart", 0, /Büro\\u001b\\u000ax/);
});

test("explain says that an attached Service without an import of its name has no name in the zone", async () => {
  await using cluster = await importing(resolve([IN_WEST]), { imports: [] });
  cluster.answer(READ_SERVICE, { metadata: { annotations: { "causeway.dev/attach": "basket" } } });
  await expectCommand(
    "explain cart.shop.svc.clusterset.local",
    2,
    /has only its usual name, cart.shop.svc.cluster.local/,
  );
  await expectCommand("explain cart.shop.svc.cluster.local", 0);
});

test("explain follows a Service of type ExternalName, and does not suggest its export", async () => {
  await using cluster = await importing(resolve([IN_WEST]));
  const aliasFor = (externalName: string) => ({ metadata: {}, spec: { type: "ExternalName", externalName } });
  const line = "explain cart.shop.svc.cluster.local";
  cluster.answer(READ_SERVICE, aliasFor("cart.shop.svc.clusterset.local."));
  await expectCommand(
    line,
    0,
    /- cart.shop.svc.cluster.local is an alias for cart.shop.svc.clusterset.local:/,
  );
  cluster.answer(READ_SERVICE, aliasFor("cart.example"));
  await expectCommand(line, 1, /! cart.shop.svc.cluster.local is an alias for cart.example:/);
  cluster.answer("/services/basket", aliasFor("cart.shop.svc.clusterset.local"));
  const printed = await expectCommand("explain basket.shop.svc.cluster.local", 2);
  await expectCommand(/Next, follow the alias: \S+ (.*)/.exec(printed)![1]!, 0, /goes to west/);
});

test("explain compares the zone of a name with the domain in the Corefile", async () => {
  await using cluster = await importing(resolve([IN_WEST]));
  cluster.answer(READ_SERVICE, { metadata: { annotations: { "causeway.dev/attach": "cart" } } });
  const useDirectives = (directives: string) =>
    cluster.answer("/configmaps/coredns ", {
      metadata: { namespace: "kube-system", name: "coredns" },
      data: { Corefile: `.:53 {\n${directives}\n}\n` },
    });
  const usual = "explain cart.shop.svc.cluster.local";
  useDirectives("kubernetes prod-east in-addr.arpa ip6.arpa");
  await expectCommand(
    usual,
    2,
    /does not resolve, because this cluster's domain is prod-east.* cart.shop.svc.prod-east$/m,
  );
  assert.doesNotMatch(await expectCommand("explain cart.shop.svc.prod-east", 0), /domain/);
  useDirectives("kubernetes prod-east cluster.local in-addr.arpa");
  await expectCommand(usual, 0);
  useDirectives("rewrite name suffix .svc.cluster.local .svc.prod-east answer auto\nkubernetes prod-east");
  await expectCommand(usual, 1, /resolves only if the cluster's DNS also serves cluster.local/);
  useDirectives("kubernetes cluster.local in-addr.arpa");
  await expectCommand(usual, 0);
  await expectCommand("explain cart.shop.svc.clustr.local", 2, /domain is cluster.local/);
});

test("explain takes the domain from the daemon if the cluster has no Corefile", async () => {
  await using cluster = await importing(resolve([IN_WEST]), {
    dns: { ...facts().dns, clusterDomain: "prod-east" },
  });
  await expectCommand("explain cart.shop", 0, /Pods complete this name with prod-east/);
  cluster.answer(READ_SERVICE, { metadata: { annotations: { "causeway.dev/attach": "cart" } } });
  await expectCommand("explain cart.shop.svc.prod-east", 0);
  assert.doesNotMatch(cluster.calls(), /configmaps/);
  await expectCommand("explain cart.shop.svc.cluster.local", 1, /because this cluster's domain is prod-east/);
});

test("explain does not warn of an attached Service in a cluster that may have its own domain", async () => {
  await using cluster = await importing(resolve([IN_WEST]));
  cluster.answer(READ_SERVICE, { metadata: { annotations: { "causeway.dev/attach": "cart" } } });
  await expectCommand(
    "explain cart.shop.svc.corp.example",
    0,
    /only if this cluster's domain is corp.example/,
  );
});
