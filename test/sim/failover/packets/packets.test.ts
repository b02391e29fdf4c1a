/** Compares the table "What the checks send" of the manual with what the checks send to a model of the network. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { partOf } from "../../../clients/documents.ts";
import { readManual } from "../../../clients/install/manual.ts";
import { nodeOf } from "../../../health/path-network.ts";
import { isWitness } from "../witnesses.ts";
import {
  type Layout,
  LOAD_BALANCER,
  nodeAddress,
  type Packet,
  PacketScene,
  UNEXPORTED_PORT,
  WEST_DAEMONS,
  WEST_PODS,
} from "./packet-scene.ts";

const MINUTE_MS = 60_000;
const SECTION = partOf(readManual("reference/checks"), "## What the checks send");

interface Kind {
  /** Matches the first cell of the row. */
  readonly cell: RegExp;
  readonly sender: Packet["sender"];
  readonly matches: (packet: Packet) => boolean;
  /** Whether the interval of the row is that between rounds, which go to changing addresses. */
  readonly isRotating?: true;
}

const isWestPod = ({ host }: Packet) => WEST_PODS.includes(host);
const isDaemon = ({ host }: Packet) => WEST_DAEMONS.includes(host);
const isExportedPod = ({ host, port }: Packet) => host.startsWith("10.1.") && port === 8080;
const isUnexportedPod = ({ port }: Packet) => port === UNEXPORTED_PORT;
const hasExports = ({ host }: Packet) => host === nodeAddress(1) || host === nodeAddress(2);

const KINDS = {
  remotePods: {
    cell: /^Each TCP port .* imports/,
    sender: "health check",
    matches: (each) => isWestPod(each) && each.port === 8080,
  },
  localPods: { cell: /^Each TCP port .* exports/, sender: "health check", matches: isExportedPod },
  loadBalancers: {
    cell: /^The load balancers/,
    sender: "health check",
    matches: ({ host }) => host === LOAD_BALANCER,
  },
  closedPorts: { cell: /^Port 4 of/, sender: "health check", matches: ({ port }) => port === 4 },
  daemons: {
    cell: /^Port 7301 of one daemon/,
    sender: "health check",
    matches: (each) => isDaemon(each) && each.port === 7301,
    isRotating: true,
  },
  proofs: {
    cell: /^Port 7301 of each remote daemon/,
    sender: "proof",
    matches: (each) => isDaemon(each) && each.port === 7301,
  },
  lostDaemons: {
    cell: /^Each daemon of a cluster that sends no gossip/,
    sender: "health check",
    matches: (each) => isDaemon(each) && each.port === 8080,
  },
  controlPods: {
    cell: /^One of up to eight local pods/,
    sender: "health check",
    matches: isUnexportedPod,
    isRotating: true,
  },
  controlPodsOfNodes: { cell: /^All of those eight pods/, sender: "node check", matches: isUnexportedPod },
  nodes: {
    cell: /^Port 10256 of the local nodes/,
    sender: "node check",
    matches: (each) => each.port === 10_256 && hasExports(each),
  },
  otherNodes: {
    cell: /^Port 10256 of up to 15 other/,
    sender: "node check",
    matches: (each) => each.port === 10_256 && !hasExports(each),
  },
  witnesses: {
    cell: /^Port 7301 of the \[witnesses\]/,
    sender: "node check",
    matches: (each) => isWitness(each) && each.port === 7301,
  },
  podsOfSilentNodes: { cell: /exported pods of a silent node/, sender: "node check", matches: isExportedPod },
  probes: {
    cell: /^Three endpoints of a service/,
    sender: "probe",
    matches: (each) => isWestPod(each) || each.host === LOAD_BALANCER,
    isRotating: true,
  },
  dns: { cell: /^The cluster's DNS server/, sender: "DNS check", matches: ({ port }) => port === 53 },
} satisfies Record<string, Kind>;

interface Row extends Kind {
  readonly name: string;
  readonly howOften: string;
  readonly stoppedBy: string;
}

const ROWS: readonly Row[] = (SECTION.match(/^\|.*/gm) ?? []).slice(2).map((line) => {
  const [to = "", , howOften = "", stoppedBy = ""] = line.slice(2, -2).split(" | ");
  const [name, kind] =
    Object.entries(KINDS).find(([, { cell }]) => cell.test(to)) ?? assert.fail(`unknown row: ${to}`);
  return { ...kind, name, howOften, stoppedBy };
});

function rowOf(packet: Packet): Row {
  const row = ROWS.find(({ sender, matches }) => sender === packet.sender && matches(packet));
  return row ?? assert.fail(`the manual has no row for ${JSON.stringify(packet)}`);
}

function namesOf(rows: readonly Row[]): ReadonlySet<string> {
  return new Set(rows.map(({ name }) => name));
}

type Phase = "large" | "small" | "failing" | "starting";

/** Records a large and a small cluster at rest, and then the large one with a dead node, and without gossip from west. */
async function record(layout: Layout, restMs: number): Promise<Record<Phase, readonly Packet[]>> {
  await using large = new PacketScene(layout);
  await using small = new PacketScene({ ...layout, nodeCount: 2 });
  const starting: Packet[] = [];
  for (const scene of [large, small]) {
    await scene.start();
    starting.push(...(await scene.run(10_000)));
  }
  const atRest = { large: await large.run(restMs), small: await small.run(restMs) };
  large.network.fail(({ host }) => host === nodeAddress(1) || host.startsWith("10.1.1."));
  large.setWest("unreachable");
  return { ...atRest, failing: await large.run(6_000), starting };
}

async function rowsSentWith(layout: Layout, restMs = 0): Promise<ReadonlySet<string>> {
  const packets = Object.values(await record(layout, restMs)).flat();
  return namesOf(packets.map(rowOf));
}

/** The times between the packets to each address, or between the rounds of a rotating row. */
function gapsOf(row: Row, packets: readonly Packet[]): readonly number[] {
  const byAddress = Map.groupBy(
    packets.filter((packet) => rowOf(packet) === row),
    (packet) => (row.isRotating ? packet.host === LOAD_BALANCER : packet.host),
  );
  return [...byAddress.values()].flatMap((some) => {
    const times = [...new Set(some.map(({ atMs }) => atMs))];
    return times.slice(1).map((atMs, at) => atMs - times[at]!);
  });
}

const usual = await record({}, MINUTE_MS + 5_000);

test("the manual has a row for each packet of the checks, and no other row", () => {
  assert.deepEqual(namesOf(ROWS), new Set(Object.keys(KINDS)));
  assert.deepEqual(namesOf(Object.values(usual).flat().map(rowOf)), namesOf(ROWS));
});

for (const row of ROWS)
  test(`the checks send as often as the manual says: ${row.name}`, () => {
    const statedMs = 1_000 * Number(/every ([\d.]+) s/i.exec(row.howOften)?.[1]);
    const gaps = Object.values(usual)
      .map((packets) => gapsOf(row, packets))
      .find(({ length }) => length > 0)!;
    const meanMs = gaps.reduce((sum, gapMs) => sum + gapMs) / gaps.length;
    const isKept = row.howOften.startsWith("At most")
      ? Math.min(...gaps) >= statedMs && meanMs <= 1.5 * statedMs
      : Math.abs(meanMs / statedMs - 1) < 0.1;
    assert.ok(isKept, `gaps of ${gaps.join(", ")} ms`);
  });

test("the checks try as many pods and nodes as the manual says", () => {
  const hostsOf = (name: string, packets = usual.large) =>
    new Set(packets.flatMap((packet) => (rowOf(packet).name === name ? packet.host : [])));
  assert.equal(hostsOf("controlPods").size, 8);
  assert.ok(hostsOf("controlPods").has("10.1.2.209"), "the pod of kube-system, which is listed last");
  assert.deepEqual(hostsOf("controlPodsOfNodes", usual.small), hostsOf("controlPods", usual.small));
  assert.equal(hostsOf("controlPodsOfNodes").size, 0);
  assert.ok(hostsOf("otherNodes").size >= 13 && hostsOf("otherNodes").size <= 15);
  const closed = Array.from(hostsOf("closedPorts"), (host) =>
    WEST_DAEMONS.includes(host) ? host : `${host.slice(0, 4)} ${nodeOf(host)}`,
  );
  assert.deepEqual(closed.sort(), ["10.2 1", "10.2 2", ...WEST_DAEMONS]);
  const rounds = (isCounted: (packet: Packet) => boolean) =>
    new Set(
      Array.from(
        Map.groupBy(usual.large.filter(isCounted), ({ atMs }) => atMs).values(),
        (each) => each.length,
      ),
    );
  assert.deepEqual(
    rounds((each) => each.sender === "probe" && isWestPod(each)),
    new Set([3]),
  );
  assert.deepEqual(
    rounds((each) => each.sender === "DNS check"),
    new Set([4]),
  );
});

/** Turns the last cell of a row into what a user would do. */
function layoutFor(stoppedBy: string): Layout {
  if (stoppedBy === "No `probe` in the policy") return { hasProbe: false };
  const [, key = "", value] = /^`([\w.]+): "(\w+)"`$/.exec(stoppedBy) ?? assert.fail(stoppedBy);
  const flag = key.replaceAll(".", "-").replaceAll(/[A-Z]/g, (capital) => `-${capital.toLowerCase()}`);
  return { flags: [`--${flag}=${value}`] };
}

for (const stoppedBy of new Set(ROWS.map((row) => row.stoppedBy)))
  test(`${stoppedBy} stops exactly the packets that the manual says`, async () => {
    const left = ROWS.filter((row) => row.stoppedBy !== stoppedBy);
    assert.deepEqual(await rowsSentWith(layoutFor(stoppedBy)), namesOf(left));
  });

test("with both settings and without probes, no packet goes to a pod or node", async () => {
  const layout = { flags: ["--checks-path=off", "--checks-nodes=off"], hasProbe: false };
  assert.deepEqual(await rowsSentWith(layout, MINUTE_MS), new Set(["dns"]));
});

test("a cluster whose health check is off gets only probes from the others", async () => {
  const packets = Object.values(await record({ arePeersOff: true }, 0)).flat();
  const remote = packets.filter(({ host }) => /^10\.[234]\./.test(host));
  assert.deepEqual(namesOf(remote.map(rowOf)), new Set(["probes"]));
});

test("a pause stops no packets", async () => {
  assert.deepEqual(await rowsSentWith({ isPaused: true }), namesOf(ROWS));
});

test("causeway.dev/handshakes=off stops all handshakes with the pods, also through their other Services", async () => {
  await using scene = new PacketScene({ forbidsHandshakes: true, unexportedCount: 1, nodeCount: 2 });
  scene.addUnexported("shop", "10.1.1.2", 8080);
  await scene.start();
  const packets = await scene.run(MINUTE_MS);
  const toService = packets.filter(
    (each) => isWestPod(each) || /^10\.1\.\d\.[12]$/.test(each.host) || each.host === LOAD_BALANCER,
  );
  assert.deepEqual(namesOf(toService.map(rowOf)), new Set(["probes"]));
  assert.ok(packets.some(isUnexportedPod));
});

test("under a default deny, a replica causes about as many denied handshakes as the manual says", async () => {
  const stated = /about (\d+) in its first minute, and then about (\d+) a minute/.exec(SECTION)!;
  const exportedPods = Array.from({ length: 100 }, (_, at) => `10.1.${1 + (at % 10)}.${1 + at}`);
  await using scene = new PacketScene({ exportedPods, hasWitnesses: false });
  const isDenied = ({ host }: { readonly host: string }) => host.startsWith("10.1.");
  scene.network.fail(isDenied);
  await scene.start();
  const first = (await scene.run(MINUTE_MS)).filter(isDenied).length;
  const later = (await scene.run(2 * MINUTE_MS)).filter(isDenied).length / 2;
  for (const [at, count] of [first, later].entries())
    assert.ok(Math.abs(count / Number(stated[at + 1]) - 1) < 0.15, `${first}, then ${later} a minute`);
});
