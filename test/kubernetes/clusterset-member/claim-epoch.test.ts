import assert from "node:assert/strict";
import { test } from "node:test";
import { fields } from "../../../src/text/json.ts";
import type { Json } from "../memory-api.ts";
import { status } from "../memory-api.ts";
import { CRDS, MEMBERS, World } from "../world.ts";

function headOf(world: World) {
  return fields(fields(world.api.get(MEMBERS, "east")?.status).head);
}

function uidOf(world: World): unknown {
  return fields(world.api.get("namespaces", "kube-system")?.metadata).uid;
}

test("claimEpoch creates a missing ClusterSetMember with epoch 1", async () => {
  await using world = await World.start();
  const claim = await world.claim();
  assert.ok(claim.kind === "claimed");
  assert.equal(claim.epoch, 1n);
  assert.match(claim.nonce, /^[0-9a-f]{32}$/);
  assert.equal(claim.previous, undefined);
  assert.deepEqual(headOf(world), { epoch: "1", nonce: claim.nonce, seq: "0", beacon: "0" });
  const { verdict, instanceUid } = fields(world.api.get(MEMBERS, "east")?.status);
  assert.deepEqual([verdict, instanceUid], ["connected", uidOf(world)]);
});

test("claimEpoch increases the epoch in one write, and returns the previous head", async () => {
  await using world = await World.start();
  const first = await world.claim();
  world.api.writes.length = 0;
  const second = await world.claim();
  assert.ok(first.kind === "claimed" && second.kind === "claimed");
  assert.deepEqual([second.epoch, second.previous?.epoch, second.previous?.nonce], [2n, 1n, first.nonce]);
  assert.notEqual(second.nonce, first.nonce);
  assert.deepEqual(
    world.api.writes.map(({ verb, subresource }) => [verb, subresource]),
    [["update", "status"]],
  );
});

const LEAST: readonly {
  readonly name: string;
  readonly atLeast: bigint;
  readonly spec: Json;
  readonly epoch: bigint;
}[] = [
  { name: "what other clusters have seen", atLeast: 9n, spec: {}, epoch: 9n },
  { name: "spec.minEpoch", atLeast: 0n, spec: { minEpoch: "40" }, epoch: 40n },
  { name: "the stored epoch", atLeast: 2n, spec: { minEpoch: "3" }, epoch: 6n },
  { name: "a number beyond 2^53", atLeast: 2n ** 60n, spec: {}, epoch: 2n ** 60n },
  { name: "the stored epoch if spec.minEpoch is invalid", atLeast: 0n, spec: { minEpoch: "1e9" }, epoch: 6n },
];

for (const { name, atLeast, spec, epoch } of LEAST) {
  test(`claimEpoch claims no lower epoch than ${name}`, async () => {
    await using world = await World.start();
    const head = { epoch: "5", nonce: "aa", seq: "3", beacon: "1" };
    world.api.put(MEMBERS, { metadata: { name: "east" }, spec, status: { head } });
    const claim = await world.claim(atLeast);
    assert.ok(claim.kind === "claimed");
    assert.equal(claim.epoch, epoch);
    assert.deepEqual(world.api.get(MEMBERS, "east")?.spec, spec);
  });
}

test("claimEpoch retries after a conflict, so that two claims get two epochs", async () => {
  await using world = await World.start();
  const claims = await Promise.all([world.claim(), world.claim(), world.claim()]);
  const epochs = new Set(claims.map((claim) => (claim.kind === "claimed" ? claim.epoch : 0n)));
  assert.deepEqual(epochs, new Set([1n, 2n, 3n]));
});

test("claimEpoch refuses the id of another cluster, with advice", async () => {
  await using world = await World.start();
  world.api.put(MEMBERS, { metadata: { name: "east" }, status: { instanceUid: "another-cluster" } });
  const claim = await world.claim();
  assert.ok(claim.kind === "refused");
  assert.equal(claim.reason, "DuplicateClusterId");
  assert.match(claim.message, /kubectl delete clustersetmembers.causeway.dev east/);
  assert.deepEqual(world.api.writes, []);
});

test("claimEpoch refuses a new id until the old one has left", async () => {
  await using world = await World.start();
  world.api.put(MEMBERS, {
    metadata: { name: "old" },
    status: { instanceUid: uidOf(world) as string, verdict: "connected" },
  });
  await world.settle(10);
  const claim = await world.claim();
  assert.ok(claim.kind === "refused");
  assert.equal(claim.reason, "ClusterIdChanged");
  assert.match(claim.message, /"old".*"east".*kubectl delete clustersetmembers.causeway.dev old/);
  world.api.put(MEMBERS, {
    metadata: { name: "old" },
    status: { instanceUid: uidOf(world) as string, verdict: "left" },
  });
  await world.settle(10);
  assert.equal((await world.claim()).kind, "claimed");
});

test("claimEpoch refuses an epoch beyond the limit, and names spec.minEpoch", async () => {
  await using world = await World.start();
  await assert.rejects(world.claim(2n ** 63n), { code: "API_REFUSED", message: /spec\.minEpoch/ });
});

test("claimEpoch reports a missing CRD", async () => {
  await using world = await World.start((api) => api.remove(CRDS, MEMBERS));
  const claim = await world.claim();
  assert.ok(claim.kind === "absent");
  assert.match(claim.message, /clustersetmembers\.causeway\.dev is not installed/);
});

test("claimEpoch throws different codes for refused and unavailable", async () => {
  await using world = await World.start();
  world.api.fault = ({ verb }) => (verb === "update" ? status(403, "Forbidden", "no") : undefined);
  await assert.rejects(world.claim(), { code: "API_REFUSED" });
  world.api.fault = ({ verb }) => (verb === "get" ? status(503, "ServiceUnavailable", "later") : undefined);
  await assert.rejects(world.claim(), { code: "API_UNAVAILABLE" });
  world.api.fault = ({ verb }) => (verb === "update" ? status(409, "Conflict", "again") : undefined);
  await assert.rejects(world.claim(), { code: "API_UNAVAILABLE", message: /each of 10 attempts/ });
});
