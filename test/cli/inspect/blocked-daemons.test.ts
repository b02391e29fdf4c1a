/** Tests what is reported about a daemon that cannot write to Kubernetes, or that has never connected to a member. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { findSeparateGroups } from "../../../src/cli/inspect/status/separate-groups.ts";
import { buildOverview } from "../../../src/http/page/overview.ts";
import { buildStatus } from "../../../src/http/status/status.ts";
import { parseServiceName } from "../../../src/model/names.ts";
import type { NeverConnectedFacts, StatusFacts } from "../../../src/problems/facts.ts";
import { describeWriteOutage } from "../../../src/problems/unwritten-text.ts";
import { explain } from "../../../src/resolve/report/explain/explain.ts";
import { facts, member, NOW_MS } from "../../http/facts.ts";
import { CART, EAST, makeEndpoint, makeState, resolve, silentFor, WEST } from "../../resolve/builders.ts";
import { expectCommand } from "../common/expect-command.ts";
import { type FakeCluster, fakeCluster } from "../common/fake-cluster.ts";
import { twoClusters } from "../failed-reads/two-clusters.ts";

const { self, api } = facts();
const STATES = [
  makeState(EAST, {}, [makeEndpoint("10.1.0.1")]),
  makeState(WEST, {}, [makeEndpoint("10.2.0.1")]),
];
const IMPORTED = resolve(STATES);
const ADDRESS = "west.example:7300";
const DIAL_ERROR = { address: ADDRESS, message: "no response within 5000 ms", atMs: NOW_MS };
const FIRST_PAGE = { search: "", offset: 0, limit: 10 };

function daemonWith(read: () => Partial<StatusFacts>): Promise<FakeCluster> {
  const status = () => facts({ imports: [{ imported: IMPORTED }], ...read() });
  const explainCart = () => {
    const unwritten = describeWriteOutage(buildStatus(status()).problems);
    return { ...explain(IMPORTED), ...(unwritten && { unwritten }) };
  };
  return fakeCluster({
    leader: { status, explain: (service) => (service === CART ? explainCart() : undefined) },
  });
}

function awaitingWest(west: Omit<NeverConnectedFacts, "cluster">): Partial<StatusFacts> {
  return {
    members: [member(EAST, { self: true })],
    neverConnected: [{ cluster: WEST, ...west }],
    seeds: west.addresses.map((address) => ({ address, ...(west.problem && { problem: west.problem }) })),
    imports: [],
  };
}

const { holder: _holder, ...withoutLeader } = self.replica;
const OUTAGES: Readonly<Record<string, Partial<StatusFacts>>> = {
  ApiUnavailable: { api: { ...api, available: false, downSeconds: 30 } },
  NoSequencer: { self: { ...self, sequencer: false, replica: withoutLeader } },
};

for (const [code, outage] of Object.entries(OUTAGES))
  test(`explain, services, status and the page say that endpoints are not confirmed during ${code}`, async () => {
    await using _ = await daemonWith(() => outage);
    const explained = await expectCommand("explain shop/cart", 1, /^! east/, /should go to east, west/);
    assert.match(
      explained,
      new RegExp(`! The daemon cannot write to Kubernetes.*\\n.*The cause is ${code}.*\\n.*Next, `),
    );
    assert.doesNotMatch(explained, /PROBLEM/);
    await expectCommand("services --only not-normal", 2, /^shop\/cart .*! warning, not confirmed in east/m);
    await expectCommand("status --services", 2, /shop\/cart .*\(not confirmed\)/);
    const { services } = await buildOverview(
      facts({ imports: [{ imported: IMPORTED }], ...outage }),
      FIRST_PAGE,
    );
    assert.partialDeepStrictEqual(services, [
      { level: "warning", state: "Warning", detail: "Not confirmed" },
    ]);
  });

test("explain keeps its tick while writes are only queued, or the API server has just stopped responding", async () => {
  const queues = [{ ...api.queues[0]!, depth: 500, oldestSeconds: 20 }];
  await using _ = await daemonWith(() => ({ api: { ...api, queues, available: false, downSeconds: 1 } }));
  await expectCommand("explain shop/cart", 0, /^✓ east/, /goes to east, west/);
});

test("status says for each service whether its move is written, refused or not confirmed", async () => {
  const imported = resolve(STATES, { facts: [silentFor(WEST, 60_000)] });
  const orders = { ...imported, service: parseServiceName("shop/orders") };
  let state: Partial<StatusFacts> = { imports: [{ imported }] };
  await using _ = await daemonWith(() => state);
  await expectCommand("status", 0, /shop\/cart have moved/);
  state = { imports: [{ imported, refusal: "denied" }, { imported: orders }] };
  for (const command of ["status", "status --contexts east,west"])
    await expectCommand(
      command,
      2,
      /to shop\/cart should have moved, but writes to Kubernetes fail/,
      /to shop\/orders have moved/,
    );
  state = { imports: [{ imported }], ...OUTAGES.ApiUnavailable };
  const printed = await expectCommand("status", 2, /shop\/cart is not confirmed/);
  assert.doesNotMatch(printed, /have moved/);
  await expectCommand("services", 2, /^shop\/cart .*moved, not confirmed in east/m);
});

test("an outage of one cluster's API server does not put the moves in another cluster in doubt", async (t) => {
  const cart = resolve(STATES, { facts: [silentFor(WEST, 60_000)] });
  const orders = { ...cart, service: parseServiceName("shop/orders") };
  await twoClusters(t, ({ self: { cluster } }) =>
    cluster === EAST
      ? { imports: [{ imported: cart }], ...OUTAGES.ApiUnavailable }
      : { imports: [{ imported: orders }] },
  );
  await expectCommand(
    "status --contexts east,west",
    2,
    /to shop\/cart is not confirmed/,
    /to shop\/orders have moved/,
  );
});

test("status --wait waits for the result of the first dial, and status without it only names the member", async () => {
  let state = awaitingWest({ addresses: [ADDRESS] });
  let readsUntilConnected = Number.POSITIVE_INFINITY;
  await using _ = await daemonWith(() => {
    readsUntilConnected -= 1;
    return readsUntilConnected < 0 ? {} : state;
  });
  const note = /- west has never connected. The first attempt has no result yet/;
  await expectCommand("status", 0, /0 of 1 peer reachable/, note);
  await expectCommand("status --wait --timeout 1s", 1, /^! east/, note);
  // An older daemon does not report `neverConnected`, so status knows only the address of west.
  state = { ...state, neverConnected: [] };
  await expectCommand("status --wait --timeout 1s", 1, /first attempt to connect to west.example:7300/);
  readsUntilConnected = 1;
  await expectCommand("status --wait", 0, /1 of 1 peer reachable/);
});

test("a member without an address is information in status --wait, check, services and explain", async () => {
  await using _ = await daemonWith(() => awaitingWest({ addresses: [] }));
  await expectCommand(
    "status --wait",
    0,
    /^✓ east/,
    /- west has never connected. Its ClusterSetMember has no address/,
  );
  const unknown = /west has never connected, so its exports are unknown/;
  assert.doesNotMatch(
    await expectCommand("check --only peers", 0, unknown),
    /no other members|causeway join/,
  );
  await expectCommand("services", 0, unknown);
  await expectCommand("explain shop/orders", 2, unknown);
});

test("status and peers have the dial error of a member that has never connected, and peers exits with 0", async () => {
  await using _ = await daemonWith(() => awaitingWest({ addresses: [ADDRESS], problem: DIAL_ERROR }));
  await expectCommand("status", 1, /PeerNotFound west.example:7300: .*west .*never connected.*no response/);
  await expectCommand("peers", 0, /^east +- +! never connected$/m, /^east +west .*7300: no response/m);
});

test("findSeparateGroups counts two clusters as joined only if each accepts the other", () => {
  const reportOf = (cluster: string, awaited: string) => ({
    context: cluster,
    ...buildStatus(
      facts({
        self: { ...self, cluster },
        members: [],
        neverConnected: [{ cluster: awaited, addresses: [] }],
      }),
    ),
  });
  const isSeparate = (byEast: string, byWest: string): boolean =>
    findSeparateGroups([reportOf("east", byEast), reportOf("west", byWest)]).length > 0;
  assert.equal(isSeparate("west", "east"), false);
  assert.equal(isSeparate("west", "north"), true);
  assert.equal(isSeparate("north", "north"), true);
});
