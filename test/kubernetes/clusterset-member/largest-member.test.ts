import assert from "node:assert/strict";
import { test } from "node:test";
import type { MemberView } from "../../../src/model/member.ts";
import { type ClusterId, parseClusterId, type ServiceName, serviceName } from "../../../src/model/names.ts";
import { MAX_STORED_RECOVERIES } from "../../../src/model/recovery.ts";
import { type KnownTerms, MAX_STORED_TERMS, MAX_TERM } from "../../../src/model/term.ts";
import { fields, items } from "../../../src/text/json.ts";
import { at } from "../../embedded-kubernetes/api/requester.ts";
import { useSuite } from "../../embedded-kubernetes/api/suite.ts";
import { CART, EAST, WEST } from "../../resolve/builders.ts";
import { eventually } from "../../support/eventually.ts";
import { crd, HEAD, MEMBERS, memberView, World } from "../world.ts";

/** The default of etcd's `--max-request-bytes`. */
const ETCD_LIMIT_BYTES = 1.5 * 1024 * 1024;
const PATH = "/apis/causeway.dev/v1alpha1/clustersetmembers";
const NOW_MS = Date.UTC(2026, 0, 1);
const UUID = "0b1f6c52-7d0e-4b53-9a44-3f2a8c1d9e77";

const suite = useSuite(async ({ api }) => {
  await api.post("/apis/apiextensions.k8s.io/v1/customresourcedefinitions", crd(MEMBERS));
  await eventually("the CRD is served", async () => (await api.get(PATH)).code === 200);
});

const times = <T>(length: number, create: (index: number) => T) =>
  Array.from({ length }, (_, i) => create(i));
const longest = (index: number) => `n${index}`.padEnd(63, "x");
const longestService = (index: number) => serviceName(longest(index), longest(index));

function largestTerms(cluster: ClusterId): KnownTerms {
  const uid = "u".repeat(64);
  const claim = { term: NOW_MS, isCleared: true, sinceMs: NOW_MS } as const;
  return {
    followed: { ...claim, cluster, instanceUid: uid, namespaceUid: uid, via: [cluster, cluster, cluster] },
    consent: { cluster, exportedAtMs: NOW_MS },
    ignored: { ...claim, term: MAX_TERM, awaits: cluster },
  };
}

function usualTerms(cluster: ClusterId): KnownTerms {
  return {
    followed: { term: 12, cluster, instanceUid: UUID, namespaceUid: UUID, sinceMs: NOW_MS },
    consent: { cluster, exportedAtMs: NOW_MS },
  };
}

/** This cluster, with every list and text at its limit. */
function largestView(): MemberView {
  const services = times(MAX_STORED_RECOVERIES, (index) => ({
    cluster: EAST,
    service: longestService(index),
  }));
  const failure = { cause: "nodesMinReady", count: 100, isFailing: false, lastFailureMs: NOW_MS };
  const size = { pods: 10_000, sinceMs: NOW_MS };
  return memberView(EAST, {
    head: HEAD,
    cause: "c".repeat(4_096),
    addresses: times(64, (index) => `${index}`.padEnd(512, "a")),
    sequencer: "s".repeat(253),
    trustBundle: `${"b".repeat(63)}\n`.repeat(1_024),
    changesRefused: "m".repeat(32_768),
    recovery: {
      failures: services.map((each) => ({ ...each, ...failure })),
      sizes: services.map((each) => ({
        ...each,
        view: "attached",
        phase: "returning",
        policy: 2 ** 32 - 1,
        pods: size.pods,
        counted: size.pods,
        fade: { sinceMs: NOW_MS },
        former: size,
      })),
    },
  });
}

/** Uses all places. Each term must be of another member, because one member can have only half of them. */
function fill(world: World, termsAt: (index: number) => readonly [ServiceName, KnownTerms]): void {
  const { terms } = world.kubernetes;
  for (const [service, known] of times(MAX_STORED_TERMS, termsAt)) terms.set(service, known, true);
  assert.equal(terms.reports().size, MAX_STORED_TERMS);
}

async function store(world: World): Promise<void> {
  world.controllers.membersChanged([largestView()]);
  await world.settle(11_000);
}

function unstoredIn(world: World): readonly string[] {
  return world.kubernetes.terms.warnings().map(({ object }) => object);
}

test("an API server accepts the own ClusterSetMember with the largest terms, status and spec", async (t) => {
  await using world = await World.begun();
  fill(world, (index) => [longestService(index), largestTerms(parseClusterId(longest(index)))]);
  await store(world);
  const spec = {
    trustBundle: "b".repeat(16_384),
    addresses: times(16, (index) => `${index}`.padEnd(262, "a")),
    grants: { namespaces: times(256, longest) },
  };
  const annotations = { "kubectl.kubernetes.io/last-applied-configuration": JSON.stringify({ spec }) };
  const metadata = { name: suite.namespace, annotations };
  const kind = { apiVersion: "causeway.dev/v1alpha1", kind: "ClusterSetMember" };
  const created = await suite.api.post(PATH, { ...kind, metadata, spec });
  suite.defer(() => suite.api.delete(`${PATH}/${metadata.name}`));
  const { status } = world.api.get(MEMBERS, EAST)!;
  const { code, body } = await suite.api.put(`${PATH}/${metadata.name}/status`, {
    ...fields(created.body),
    status,
  });
  assert.equal(code, 200, String(at(body, "message")));
  assert.deepEqual(at(body, "status"), status);
  const sizeBytes = JSON.stringify(body).length;
  t.diagnostic(`${sizeBytes} bytes with ${items(fields(status).terms).length} terms`);
  assert.ok(sizeBytes < ETCD_LIMIT_BYTES - 50_000, `${sizeBytes} bytes`);
});

test("FollowedTerms stores the full number of terms with usual names", async () => {
  await using world = await World.begun();
  fill(world, (index) => [
    serviceName(`payments-${index}`, "orders-postgres"),
    usualTerms(parseClusterId(`production-${index}`)),
  ]);
  await store(world);
  assert.deepEqual(unstoredIn(world), []);
});

test("FollowedTerms leaves out only terms of the members and namespaces that need most bytes, and reports each", async () => {
  await using world = await World.begun();
  const { terms } = world.kubernetes;
  const greedy = parseClusterId(longest(9_999));
  const innocent = new Map<ServiceName, KnownTerms>([
    [CART, usualTerms(greedy)],
    // A team of the greedy member, and another member whose long names add up to more than any greedy namespace.
    [serviceName("shop", longest(0)), usualTerms(greedy)],
    ...times(100, (index) => [serviceName(longest(0), longest(index + 1)), usualTerms(WEST)] as const),
  ]);
  for (const [service, known] of innocent) terms.set(service, known, true);
  for (let index = 0; index < 1_200; index += 1) terms.set(longestService(index), largestTerms(greedy), true);
  await store(world);
  const unstored = unstoredIn(world);
  const stored = items(fields(world.api.get(MEMBERS, EAST)?.status).terms);
  assert.equal(stored.length + unstored.length, innocent.size + 1_200);
  for (const [service, { followed }] of innocent) assert.ok(terms.isStored(service, followed!), service);
  assert.match(terms.warnings()[0]!.message, /not stored.*limit of 960000 bytes, and this one takes 1044\./);
  assert.deepEqual(terms.get(unstored[0] as ServiceName), largestTerms(greedy), "it is still followed");

  const writes = world.api.writes.length;
  await store(world);
  assert.equal(world.api.writes.length, writes);
  for (let index = 0; index < 600; index += 1) terms.set(longestService(index), {}, false);
  await store(world);
  assert.deepEqual(unstoredIn(world), [], "all are stored once there is room");
});
