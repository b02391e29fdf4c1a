import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { test } from "node:test";
import { exporter, facts, imported, member, NOW_MS } from "../../http/facts.ts";
import { serveSources } from "../../http/sources.ts";
import { makeEndpoint } from "../../resolve/builders.ts";
import { expectCommand } from "./expect-command.ts";
import { FORBIDDEN, NOT_FOUND } from "./fake-api.ts";
import { fakeCluster } from "./fake-cluster.ts";

const leader = {
  status: () => facts({ imports: [{ imported: imported("shop/cart") }] }),
  explain: () => undefined,
  whyNotImported: (service: string) => `No cluster exports a service ${service}`,
};

test("status is not healthy for a namespace that no context has, and suggests one", async () => {
  await using cluster = await fakeCluster({ leader });
  cluster.answer("/api/v1/namespaces/shpo", NOT_FOUND);
  await expectCommand("status -n shpo", 3, /^\? east: No namespace is called shpo/);
  await expectCommand("status -n shpo --wait --timeout 1s", 3, /No namespace is called shpo/);
  cluster.answer("west GET /api/v1/namespaces/shpo", { metadata: {} });
  await expectCommand("status -n shpo --contexts east,west", 0);
});

test("status trusts a namespace that the user may not read", async () => {
  await using cluster = await fakeCluster({ leader });
  cluster.answer("/api/v1/namespaces/bank", FORBIDDEN);
  await expectCommand("status -n bank", 0);
});

test("explain suggests a similar service, or the same name in another namespace", async () => {
  await using _ = await fakeCluster({ leader });
  for (const typed of ["shop/crat", "shpo/cart", "cart"])
    await expectCommand(`explain ${typed}`, 2, /: did you mean shop\/cart\?$/m);
  await expectCommand("explain shop/db", 2, /a service shop\/db$/m);
});

test("a service without a namespace has that of the contexts, if they agree", async () => {
  await using cluster = await fakeCluster({ leader });
  writeFileSync(`${cluster.folder}/east.namespace`, "bank");
  await expectCommand("explain db", 2, /a service bank\/db/);
  await expectCommand("explain db --contexts east,west", 3, /different namespaces \(bank, default\)/);
  await expectCommand("export db --contexts east,west", 2, /different namespaces \(bank, default\)/);
});

test("--all-contexts selects every context of the kubeconfig, also before the command", async () => {
  await using _ = await fakeCluster({ leader });
  await expectCommand("--all-contexts status", 0, /^✓ 2 clusters/, /✓ east .*\n +✓ west /);
});

test("whatif takes clusters as arguments, as drain does", async () => {
  await using _ = await fakeCluster({ leader });
  assert.equal(await expectCommand("whatif west", 0), await expectCommand("whatif --without west", 0));
  await expectCommand("whatif wset", 3, /did you mean west\?/);
});

test("status counts a pod with two addresses once", async () => {
  const [ready] = imported("shop/cart").clusters[0]!.endpoints;
  const endpoints = ["10.2.0.1", "10.2.0.2", "fd00::1", "fd00::2"].map((address) => ({
    ...ready!,
    endpoint: makeEndpoint(address),
  }));
  const imports = [{ imported: imported("shop/cart", { clusters: [{ ...exporter("west"), endpoints }] }) }];
  await using _ = await fakeCluster({ leader: { status: () => facts({ imports }) } });
  await expectCommand(
    "status --services",
    0,
    /EXPORTS +PODS .*\n +west .* 0s +1 +2 /,
    /west 2\/2 +west 100 %/,
  );
  await using server = await serveSources({ status: () => facts({ imports }) });
  const response = await fetch(new URL("/status", server.url), { headers: { accept: "text/plain" } });
  assert.match(await response.text(), /west .* 2 pods/);
});

test("a command with the namespace of a service names that of the daemon, and advises no second installation", async () => {
  await using cluster = await fakeCluster({ leader });
  cluster.answer("/shop/pods", { items: [] });
  await expectCommand("peers -n shop", 3, /it runs in causeway-system/);
  assert.doesNotMatch(await expectCommand("check --only daemon -n shop", 2), /install/);
});

test("export suggests the same name in another namespace", async () => {
  await using cluster = await fakeCluster({});
  cluster.answer("metadata.name=cart", { items: [{ metadata: { namespace: "shop", name: "cart" } }] });
  await expectCommand("export cart", 2, /did you mean shop\/cart\?/);
});

test("status names no unverified cluster among the results of a cut link", async () => {
  const strangers = { refused: 1, last: { reason: "HandshakeTimeout", message: "", atMs: NOW_MS } } as const;
  const members = [member("west", { verdict: "unreachable" })];
  await using _ = await fakeCluster({ leader: { status: () => facts({ members, strangers }) } });
  await expectCommand("status", 1, /As a result: HandshakeTimeout \(/);
});
