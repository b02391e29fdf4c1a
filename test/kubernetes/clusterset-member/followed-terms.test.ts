import assert from "node:assert/strict";
import { test } from "node:test";
import {
  MAX_STORED_TERMS,
  MAX_STORED_TERMS_PER_NAMESPACE,
  readStoredTerms,
  selectTermsToStore,
} from "../../../src/kubernetes/clusterset-member/stored-terms.ts";
import { type ServiceName, serviceName } from "../../../src/model/names.ts";
import { fields } from "../../../src/text/json.ts";
import { CART, EAST, makeState, WEST } from "../../resolve/builders.ts";
import { CRDS, crd, HEAD, MEMBERS, memberView, World } from "../world.ts";

const SECOND = { term: 2, cluster: WEST };
const STORED = [{ service: CART, term: 2, cluster: WEST }];

function announceMembers(world: World): void {
  const sinceMs = world.clock.wall();
  world.controllers.membersChanged([
    memberView(EAST, { head: HEAD }),
    memberView(WEST, { head: HEAD, sinceMs }),
  ]);
}

async function start(prepare?: Parameters<typeof World.begun>[0]): Promise<World> {
  const world = await World.begun(prepare);
  world.setExport(makeState(WEST, {}, []));
  announceMembers(world);
  await world.settle();
  return world;
}

function storedIn(world: World): unknown {
  return fields(world.api.get(MEMBERS, EAST)?.status).terms;
}

test("FollowedTerms stores a term in the own ClusterSetMember, and has it after a restart", async () => {
  await using world = await start();
  assert.equal(storedIn(world), undefined);
  world.kubernetes.terms.follow(CART, SECOND);
  assert.equal(world.kubernetes.terms.isStored(CART, SECOND), false);
  await world.settle(200);
  assert.deepEqual(storedIn(world), STORED);
  assert.equal(world.kubernetes.terms.isStored(CART, SECOND), true);
  await world.restart();
  assert.deepEqual(world.kubernetes.terms.get(CART), SECOND);
});

test("FollowedTerms writes its term again after a restore, and adopts a higher one from the leader", async () => {
  await using world = await start();
  const setStored = async (term: number) => {
    world.api.edit(MEMBERS, EAST, (object) => {
      object.status = { ...fields(object.status), terms: [{ service: CART, term, cluster: EAST }] };
    });
    await world.settle();
  };
  world.kubernetes.terms.follow(CART, SECOND);
  await world.settle();
  await setStored(1);
  assert.deepEqual(storedIn(world), STORED);
  await setStored(3);
  assert.deepEqual(world.kubernetes.terms.get(CART), { term: 3, cluster: EAST });
});

test("FollowedTerms records no first term while a connected cluster has not sent its exports, for a minute at most", async () => {
  await using world = await start();
  world.complete.delete(WEST);
  announceMembers(world);
  world.kubernetes.terms.follow(CART, SECOND);
  assert.equal(world.kubernetes.terms.get(CART), undefined);
  const members = [memberView(EAST, { head: HEAD }), memberView(WEST, { sinceMs: world.clock.wall() })];
  await world.settle(60_000);
  world.changes.length = 0;
  world.controllers.membersChanged(members);
  assert.deepEqual(world.changes, [{ kind: "term", service: CART }]);
  world.kubernetes.terms.follow(CART, SECOND);
  assert.deepEqual(world.kubernetes.terms.get(CART), SECOND);
});

test("FollowedTerms follows and reports a term that an older CRD cannot store", async () => {
  const older = JSON.parse(
    JSON.stringify(crd(MEMBERS), (key, value) => (key === "terms" ? undefined : value)),
  );
  await using world = await start((api) => api.put(CRDS, older));
  const { terms } = world.kubernetes;
  terms.follow(CART, SECOND);
  assert.deepEqual(terms.warnings(), []);
  await world.settle(11_000);
  assert.deepEqual([terms.get(CART), terms.isStored(CART, SECOND)], [SECOND, false]);
  assert.deepEqual(
    terms.warnings().map(({ reason, object }) => `${reason} ${object}`),
    ["TermNotStored shop/cart"],
  );
  world.api.put(CRDS, crd(MEMBERS));
  await world.settle(35_000);
  assert.deepEqual([storedIn(world), terms.warnings()], [STORED, []]);
});

function termsOf(namespaceCount: number, serviceCount: number, prefix: string) {
  const services = Array.from({ length: namespaceCount * serviceCount }, (_, at) =>
    serviceName(`${prefix}${at % namespaceCount}`, `s${at}`),
  );
  return new Map(services.map((service) => [service, SECOND]));
}

test("selectTermsToStore keeps the limits, and a flood displaces no stored term of an exported service", () => {
  const stored = new Map([[CART, SECOND]]);
  for (const [flood, size] of [
    [termsOf(1, 2_000, "a"), 1 + MAX_STORED_TERMS_PER_NAMESPACE],
    [termsOf(2_000, 1, "a"), MAX_STORED_TERMS],
  ] as const) {
    const selected = selectTermsToStore(new Map([...flood, ...stored]), stored, () => true);
    assert.deepEqual([selected.size, selected.has(CART)], [size, true]);
  }
});

test("selectTermsToStore drops the term of a service without exports only if another needs its place", () => {
  const stored = termsOf(1, MAX_STORED_TERMS_PER_NAMESPACE, "a");
  const added = serviceName("a0", "z");
  const isExported = (service: ServiceName) => service === added;
  assert.deepEqual(selectTermsToStore(stored, stored, isExported), stored);
  const selected = selectTermsToStore(new Map([...stored, [added, SECOND]]), stored, isExported);
  assert.deepEqual([selected.size, selected.has(added)], [stored.size, true]);
});

test("readStoredTerms ignores invalid entries", () => {
  const invalid = [null, "x", { service: "cart" }, { ...STORED[0], term: 0 }, { ...STORED[0], cluster: "-" }];
  assert.deepEqual(readStoredTerms([...STORED, ...invalid]), new Map([[CART, SECOND]]));
});
