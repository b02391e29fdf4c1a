import assert from "node:assert/strict";
import { test } from "node:test";
import { describeKinds, findReasonsNotReady } from "../../../src/daemon/facts/readiness.ts";
import type { Started } from "../../../src/daemon/facts/started.ts";
import type { CheckResult, SelfCheck } from "../../../src/dns/self-check.ts";
import { status } from "../../kubernetes/memory-api.ts";
import { CRDS, crd, POLICIES, World } from "../../kubernetes/world.ts";

/** Kinds that the ClusterRole of an older version does not permit. */
const NEW_KINDS = [POLICIES, "servicecidrs.networking.k8s.io"];
const SYNCED_DNS = { server: { isSynced: true }, selfCheck: { last: () => undefined } } as Started["dns"];

async function startWithForbidden(forbidden: readonly string[]): Promise<World> {
  const world = World.create();
  world.api.put(CRDS, crd(POLICIES));
  world.api.fault = ({ verb, resource }) =>
    verb === "list" && forbidden.includes(resource) ? status(403, "Forbidden", "no such right") : undefined;
  world.open();
  await world.settle(60_000);
  return world;
}

test("describeKinds names optional kinds that may not be listed, for which the daemon does not wait", async () => {
  await using world = await startWithForbidden(NEW_KINDS);
  assert.ok(world.kubernetes.isSynced);
  const notes = describeKinds({ kubernetes: world.kubernetes });
  assert.equal(notes.length, NEW_KINDS.length);
  for (const kind of NEW_KINDS) {
    const note = notes.find((each) => each.startsWith(`${kind} `));
    assert.match(note ?? "", /may not be listed .* deploy\/rbac\.yaml: HTTP 403: no such right$/);
  }
  world.api.fault = () => undefined;
  await world.settle(60_000);
  assert.deepEqual(describeKinds({ kubernetes: world.kubernetes }), []);
});

test("Kubernetes.isSynced stays false while a required kind may not be listed", async () => {
  await using world = await startWithForbidden(["services"]);
  await world.settle(600_000);
  assert.ok(!world.kubernetes.isSynced);
});

test("findReasonsNotReady includes the self-check after three failures over UDP, and never for TCP", async () => {
  await using world = World.create();
  world.open();
  await world.settle(60_000);
  const failed: CheckResult = { kind: "failed", message: "no reply" };
  const answered: CheckResult = { kind: "answered", tookMs: 1 };
  const reasons = (udp: CheckResult, tcp: CheckResult, silentRounds: number) => {
    const selfCheck = { last: () => ({ udp, tcp }), silentRounds } as Partial<SelfCheck> as SelfCheck;
    return findReasonsNotReady({
      kubernetes: world.kubernetes,
      dns: { ...SYNCED_DNS, selfCheck },
    } as Started);
  };
  assert.deepEqual(reasons(answered, failed, 0), []);
  assert.deepEqual(reasons(failed, failed, 2), []);
  assert.deepEqual(reasons(failed, failed, 3), [
    "DNS does not answer the daemon's own query over UDP: no reply",
  ]);
});

test("findReasonsNotReady ignores a failure of the Kubernetes API after the first lists", async () => {
  await using world = World.create();
  world.open();
  const health = { isDown: true, lastError: "connection refused" };
  const reasons = () =>
    findReasonsNotReady({ client: { health }, kubernetes: world.kubernetes, dns: SYNCED_DNS } as Started);
  assert.deepEqual(reasons(), ["the Kubernetes API does not answer: connection refused"]);
  await world.settle();
  assert.deepEqual(reasons(), []);
});
