import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import type { RunningCluster } from "../../src/demo/demo.ts";
import { DEMO_HOST } from "../../src/demo/ports.ts";
import { NAMESPACES, SERVICES } from "../../src/embedded-kubernetes/api/kinds/resources.ts";
import { parseHostPort } from "../../src/model/network/host-port.ts";
import {
  OUTSIDE_ANNOTATION,
  RECORD_ANNOTATION,
  SOURCE_CLUSTER_LABEL,
} from "../../src/model/well-known-labels.ts";
import { addressesIn, decode } from "../dns/decode.ts";
import { TcpClient, UdpClient } from "../dns/raw-clients.ts";
import { query } from "../dns/wire.ts";
import { eventually } from "../support/eventually.ts";
import { type DemoClusters, openDemoClusters, patchMember, ready, type Status } from "./demo-clusters.ts";
import { EXPORTS, IMPORTS, SLICES } from "./kinds.ts";

const ZONE = "global.example.com";
const NAME = `cart.shop.${ZONE}`;
const CART = { namespace: "shop", name: "cart" };
const [EAST_LB, WEST_LB] = ["192.0.2.1", "192.0.2.2"];

let clusters: DemoClusters;
let east: RunningCluster;
let west: RunningCluster;
let north: RunningCluster;

before(async () => {
  const outside = {
    listen: `${DEMO_HOST}:0`,
    zone: ZONE,
    nameServers: ["ns-east.example.com", "ns-west.example.com"],
    namespaces: ["shop"],
    allow: ["10.0.0.0/8"],
    rateLimit: { repliesPerSecond: 2 },
  };
  clusters = await openDemoClusters([], { outside });
  [east, west, north] = [clusters.of("east"), clusters.of("west"), clusters.of("north")];
  for (const [{ api }, ip] of [
    [east, EAST_LB],
    [west, WEST_LB],
  ] as const) {
    api.storage.patch(SERVICES, CART, { spec: { type: "LoadBalancer" } });
    api.storage.patchStatus(SERVICES, CART, { status: { loadBalancer: { ingress: [{ ip }] } } });
  }
  north.api.storage.delete(NAMESPACES, { name: "shop" });
});
after(() => clusters[Symbol.asyncDispose]());

/** Has no time limit, because a daemon that has just started can be slow on a busy machine. */
async function status({ ports }: RunningCluster): Promise<Status> {
  return (await (await fetch(`http://${DEMO_HOST}:${ports.http}/status`)).json()) as Status;
}

async function serverOf(cluster: RunningCluster) {
  return (
    parseHostPort((await status(cluster)).outside?.listening[0] ?? "") ?? assert.fail("no outside listener")
  );
}

/** The sorted addresses, or else the response code. TCP has no rate limit. */
async function lookUp(cluster: RunningCluster, name = NAME): Promise<string> {
  using client = await TcpClient.open(await serverOf(cluster));
  const reply = (await client.ask(query(name, "A")))!;
  return addressesIn(reply).sort().join(" ") || decode(reply).rcode;
}

function untilAnswer(expected: string, servers = [east, west, north]): Promise<void> {
  return eventually(async () => {
    for (const server of servers) assert.equal(await lookUp(server), expected, server.id);
  });
}

function optIn({ api }: RunningCluster, value: string | null): void {
  api.storage.patch(EXPORTS, CART, { spec: { exportedAnnotations: { [OUTSIDE_ANNOTATION]: value } } });
}

/** The problems of names. The self-check is left out, because it can time out on a busy machine. */
async function outsideProblems(cluster: RunningCluster): Promise<string> {
  const { problems } = await status(cluster);
  return problems
    .flatMap(({ code, message }) => (code.startsWith("OutsideNo") ? `${code}: ${message}` : []))
    .join("\n");
}

async function read({ ports }: RunningCluster, path: string): Promise<string> {
  return (
    await fetch(`http://${DEMO_HOST}:${ports.http}${path}`, { headers: { accept: "text/plain" } })
  ).text();
}

test("an export gets no outside name without a valid opt-in, and its status names an invalid value", async () => {
  optIn(east, "true");
  await eventually(async () => {
    const conditions = JSON.stringify(east.api.storage.get(EXPORTS, CART)?.status?.conditions);
    assert.match(conditions, /the value must be LoadBalancer or Pods/);
  });
  await untilAnswer("NXDOMAIN");
  await eventually(async () =>
    assert.match((await status(east)).outside?.selfCheck.message ?? "", /UDP: answered.*TCP: answered/),
  );
  assert.equal(await lookUp(east, "cart.shop.svc.clusterset.local"), "REFUSED");
});

test("each export publishes only its own addresses, on all name servers, also on one without the namespace", async () => {
  await eventually(async () => assert.equal(north.api.storage.get(NAMESPACES, { name: "shop" }), undefined));
  optIn(east, "LoadBalancer");
  await untilAnswer(EAST_LB);
  const explained = await read(west, "/explain/shop/cart");
  assert.match(explained, /outside clients: cart.shop.global.example.com\n/);
  assert.match(explained, / {2}east {2}192.0.2.1: its load balancer\n/);
  assert.match(explained, / {2}west {2}left out: its export lacks the annotation/);
  optIn(west, "LoadBalancer");
  await untilAnswer(`${EAST_LB} ${WEST_LB}`);
  assert.equal(await outsideProblems(east), "");
  assert.match(await read(east, "/metrics"), /^causeway_outside_names 1$/m);
  // A daemon restores a lost record from the ServiceImport, and must not find the opt-in of another cluster there.
  assert.equal(west.api.storage.get(IMPORTS, CART)?.metadata.annotations?.[OUTSIDE_ANNOTATION], undefined);
});

test("a load balancer that is not granted is left out, and reported", async () => {
  const grant = (addresses: readonly string[] | null) => patchMember(east, "west", { grants: { addresses } });
  await grant(["10.20.0.0/16"]);
  await untilAnswer(EAST_LB, [east]);
  assert.match(
    await outsideProblems(east),
    /^OutsideNotPublished: .*west \(192.0.2.2 is refused: it is outside the granted ranges/,
  );
  await grant(["192.0.2.0/24"]);
  await untilAnswer(`${EAST_LB} ${WEST_LB}`, [east]);
  await grant(null);
});

test("a restarted daemon answers the names that it has restored, and denies none while a member is silent", async () => {
  await eventually(async () => {
    const slices = east.api.storage.list(SLICES, { labelSelector: `${SOURCE_CLUSTER_LABEL}=east` });
    assert.ok(
      slices.some(({ metadata }) => metadata.annotations?.[RECORD_ANNOTATION]?.includes(OUTSIDE_ANNOTATION)),
    );
  });
  west.daemon.kill("SIGSTOP");
  try {
    // Both stop before either starts, so that neither can relay the exports of west to the other.
    const restarted = [east, north];
    for (const { daemon } of restarted) daemon.kill("SIGKILL");
    await eventually(async () => assert.ok(restarted.every(({ daemon }) => !daemon.isRunning)));
    for (const { daemon } of restarted) daemon.startAgain();
    await Promise.all(restarted.map(ready));
    assert.match(await lookUp(east), /^192.0.2.1/);
    assert.equal(await lookUp(north, `new.shop.${ZONE}`), "SERVFAIL");
    await untilAnswer(EAST_LB, [east, north]);
    assert.equal(await lookUp(north, `new.shop.${ZONE}`), "SERVFAIL");
  } finally {
    west.daemon.kill("SIGCONT");
  }
  await untilAnswer(`${EAST_LB} ${WEST_LB}`);
  await eventually(async () => assert.equal(await lookUp(north, `new.shop.${ZONE}`), "NXDOMAIN"));
});

test("repeated queries over UDP are truncated or dropped", async () => {
  await using client = await UdpClient.open(await serverOf(east));
  await eventually(async () => {
    for (let count = 0; count < 10; count += 1) client.send(query(NAME, "A"));
    assert.ok(client.received().some((reply) => decode(reply).truncated));
    assert.match(await read(east, "/metrics"), /^causeway_outside_dropped_total\{reason="limited"\} [1-9]/m);
  });
});

test("a name without any address is a critical problem, and ends with the opt-in", async () => {
  optIn(west, null);
  east.api.storage.patchStatus(SERVICES, CART, { status: { loadBalancer: { ingress: null } } });
  await untilAnswer("NOERROR");
  assert.match(
    await outsideProblems(west),
    /^OutsideNoAddress: .*east \(its Service has no load balancer address\)/,
  );
  assert.match(
    await read(west, "/metrics"),
    /^causeway_problems\{code="OutsideNoAddress",severity="critical"\} 1$/m,
  );
  optIn(east, null);
  await untilAnswer("NXDOMAIN");
  assert.equal(await outsideProblems(west), "");
});
