import assert from "node:assert/strict";
import { test } from "node:test";
import { readStoredTerms } from "../../../src/kubernetes/clusterset-member/stored-terms.ts";
import { MAX_TERMS_PER_NAMESPACE } from "../../../src/kubernetes/clusterset-member/term-quota.ts";
import { serviceName } from "../../../src/model/names.ts";
import { MAX_TERM } from "../../../src/model/term.ts";
import { fields, items, type JsonValue } from "../../../src/text/json.ts";
import { CART, EAST, NORTH, WEST } from "../../resolve/builders.ts";
import { CRDS, crd, HEAD, MEMBERS, memberView, World } from "../world.ts";

const DAY_MS = 86_400_000;
const SECOND = { term: 2, cluster: WEST, instanceUid: "west-1", sinceMs: 5, via: [NORTH] };
const KNOWN = { followed: SECOND, consent: { cluster: EAST, exportedAtMs: 3 } };
const STORED = [{ service: CART, ...SECOND, consent: KNOWN.consent }];

async function announceMembers(world: World): Promise<void> {
  world.controllers.membersChanged([memberView(EAST, { head: HEAD }), memberView(WEST, { head: HEAD })]);
  await world.settle();
}

async function start(prepare?: Parameters<typeof World.begun>[0]): Promise<World> {
  const world = await World.begun(prepare);
  await announceMembers(world);
  return world;
}

function storedIn(world: World): JsonValue | undefined {
  return fields(world.api.get(MEMBERS, EAST)?.status).terms;
}

async function setStored(world: World, terms: JsonValue): Promise<void> {
  world.api.edit(MEMBERS, EAST, (object) => {
    object.status = { ...fields(object.status), terms };
  });
  await world.settle();
}

test("FollowedTerms stores a term and an ignored claim in the own ClusterSetMember, and has them after a restart", async () => {
  await using world = await start();
  const known = { ...KNOWN, ignored: { term: 5_000, sinceMs: 7, awaits: WEST } };
  assert.equal(storedIn(world), undefined);
  world.kubernetes.terms.set(CART, known, true);
  assert.equal(world.kubernetes.terms.isStored(CART, SECOND), false);
  await world.settle(200);
  assert.deepEqual(storedIn(world), STORED);
  assert.equal(world.kubernetes.terms.isStored(CART, SECOND), true);
  await world.restart();
  assert.deepEqual(world.kubernetes.terms.get(CART), known);
});

test("FollowedTerms stores the first of many terms at once, and the others in a few writes", async () => {
  await using world = await start();
  const lengths: number[] = [];
  for (let at = 0; at < 50; at += 1) {
    world.kubernetes.terms.set(serviceName("shop", `db-${at}`), KNOWN, true);
    await world.settle(10);
    lengths.push(items(storedIn(world)).length);
  }
  await world.settle(300);
  assert.deepEqual([lengths[0], items(storedIn(world)).length], [1, 50]);
  assert.ok(new Set(lengths).size <= 3, lengths.join());
});

test("FollowedTerms writes its term again after a restore, and adopts a higher one unless it could not be exceeded", async () => {
  await using world = await start();
  world.kubernetes.terms.set(CART, KNOWN, true);
  await world.settle();
  for (const term of [1, MAX_TERM]) {
    await setStored(world, [{ service: CART, term, cluster: EAST }]);
    assert.deepEqual(storedIn(world), STORED);
  }
  await setStored(world, [...STORED, { service: CART, term: 3, cluster: EAST }]);
  assert.deepEqual(world.kubernetes.terms.get(CART)?.followed, { term: 3, cluster: EAST });
  assert.equal(items(storedIn(world)).length, 1);
});

for (const field of ["terms", "instanceUid", "namespaceUid"])
  test(`FollowedTerms follows and reports a term that a CRD without ${field} cannot store`, async () => {
    const older = structuredClone(crd(MEMBERS)) as never as { spec: { versions: { schema: JsonValue }[] } };
    const { properties } = fields(
      fields(fields(fields(older.spec.versions[0]!.schema).openAPIV3Schema).properties).status,
    );
    const parent = field === "terms" ? properties : fields(fields(fields(properties).terms).items).properties;
    Reflect.deleteProperty(fields(parent), field);
    await using world = await start((api) => api.put(CRDS, older));
    const { terms } = world.kubernetes;
    const known = { ...KNOWN, followed: { ...SECOND, namespaceUid: "shop-1" } };
    const keepsTerm = field === "namespaceUid";
    terms.set(CART, known, true);
    assert.deepEqual(terms.warnings(), []);
    await world.settle(11_000);
    assert.deepEqual([terms.get(CART), terms.isStored(CART, SECOND)], [known, keepsTerm]);
    assert.match(
      terms.warnings()[0]!.message,
      keepsTerm ? /lost its data.*Apply the CRDs/ : /not stored.*Apply the CRDs/,
    );
    world.api.put(CRDS, crd(MEMBERS));
    await world.settle(35_000);
    assert.deepEqual([storedIn(world), terms.warnings()], [[{ ...STORED[0], ...known.followed }], []]);
  });

test("FollowedTerms drops no term without an export to make room, and gives its place away after 30 days", async () => {
  await using world = await start();
  const { terms } = world.kubernetes;
  const others = Array.from({ length: MAX_TERMS_PER_NAMESPACE - 1 }, (_, at) =>
    serviceName("shop", `db-${at}`),
  );
  const late = serviceName("shop", "late");
  for (const service of [CART, ...others]) terms.set(service, KNOWN, true);
  terms.set(CART, KNOWN, false);
  terms.set(late, KNOWN, true);
  terms.age(30 * DAY_MS - 1);
  await world.settle(11_000);
  assert.deepEqual(
    [terms.isStored(CART, SECOND), terms.get(late), terms.reports().has(late)],
    [true, KNOWN, false],
  );
  assert.partialDeepStrictEqual(terms.warnings(), [{ reason: "TermNotStored", object: late }]);
  terms.age(1);
  await world.settle();
  assert.deepEqual([terms.get(CART), terms.isStored(late, SECOND), terms.warnings()], [undefined, true, []]);
});

test("FollowedTerms reports an ignored term that it cannot store", async () => {
  await using world = await start();
  const { terms } = world.kubernetes;
  for (let at = 0; at <= MAX_TERMS_PER_NAMESPACE; at += 1)
    terms.set(serviceName("shop", `db-${at}`), { ignored: { term: 5_000, sinceMs: 7 } }, true);
  await world.settle(11_000);
  assert.equal(terms.warnings().length, 1);
  assert.match(terms.warnings()[0]!.message, /^Term 5000 is ignored but not stored.*used up their share/);
});

test("FollowedTerms counts the time without an export across restarts, and from zero after an export", async () => {
  await using world = await start();
  world.kubernetes.terms.set(CART, KNOWN, true);
  const ageBy = async (days: number) => {
    world.kubernetes.terms.set(CART, KNOWN, false);
    world.kubernetes.terms.age(days * DAY_MS);
    await announceMembers(world);
    await world.restart();
    return world.kubernetes.terms.get(CART);
  };
  assert.deepEqual(await ageBy(29), KNOWN);
  world.kubernetes.terms.set(CART, KNOWN, true);
  assert.deepEqual([await ageBy(20), await ageBy(9), await ageBy(1)], [KNOWN, KNOWN, undefined]);
});

test("FollowedTerms forgets a term that the leader has let expire", async () => {
  await using world = await start();
  await setStored(world, [{ ...STORED[0]!, unusedHours: 30 * 24 - 1 }]);
  assert.deepEqual(world.kubernetes.terms.get(CART), KNOWN);
  await setStored(world, []);
  assert.equal(world.kubernetes.terms.get(CART), undefined);
});

test("FollowedTerms keeps no term in memory that has neither a place nor an export", async () => {
  await using world = await start();
  const { terms } = world.kubernetes;
  const services = Array.from({ length: 500 }, (_, at) => serviceName("shop", `db-${at}`));
  for (const isExported of [true, false])
    for (const service of services) terms.set(service, KNOWN, isExported);
  assert.equal(services.filter((service) => terms.get(service)).length, MAX_TERMS_PER_NAMESPACE);
});

test("readStoredTerms ignores invalid items", () => {
  const [valid] = STORED;
  const invalid = [
    null,
    "x",
    { service: "cart" },
    { ...valid, term: 0 },
    { ...valid, term: 9, cluster: "-" },
  ];
  const stored = readStoredTerms({ terms: [...STORED, ...invalid], ignoredTerms: [null, { service: CART }] });
  assert.deepEqual(stored, new Map([[CART, { known: KNOWN, unusedMs: 0 }]]));
});
