import assert from "node:assert/strict";
import { test } from "node:test";
import { expectCommand } from "./expect-command.ts";
import { ALLOWED, FORBIDDEN } from "./fake-api.ts";
import { fakeCluster } from "./fake-cluster.ts";

test("contexts of one cluster are recognised by the only namespace that their user may read", async () => {
  await using cluster = await fakeCluster({});
  cluster.answer(/GET (?!.*namespaces\/shop)/, FORBIDDEN);
  cluster.answer("/api/v1/namespaces/shop ", { metadata: { uid: "1" } });
  await expectCommand("status -n shop --contexts east,west", 0, /Using context east, and skipping west/);
  await expectCommand("drain west --service shop/cart --all-contexts", 3, /Using context east/);
});

test("of two contexts of one cluster, a command uses the named one, or else the one with the permissions", async () => {
  await using cluster = await fakeCluster({ leader: {} });
  cluster.answer("namespaces/kube-system", { metadata: { uid: "1" } });
  cluster.answer("west POST", ALLOWED);
  await expectCommand("status --all-contexts", 0, /Using context west, and skipping east/);
  await expectCommand("status --contexts w*,east", 0, /Using context east/);
});

test("a cluster that does not answer gets one request, so that a command waits for it once", async () => {
  await using cluster = await fakeCluster({ leader: {} });
  cluster.answer("west GET", "Unable to connect to the server: i/o timeout");
  await expectCommand(
    "status --all-contexts",
    3,
    /west: Cannot read Namespace kube-system: Unable to connect/,
  );
  assert.equal(cluster.calls().match(/west GET/g)?.length, 1);
});

test("two clusters with one id are refused, also behind one server", async () => {
  await using cluster = await fakeCluster({ leader: {} });
  for (const uid of ["east", "west"])
    cluster.answer(`${uid} GET /api/v1/namespaces/kube-system`, { metadata: { uid } });
  await expectCommand("drain west --all-contexts", 3, /east and west have the same cluster id/);
});
