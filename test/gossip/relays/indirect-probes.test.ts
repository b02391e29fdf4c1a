import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { test } from "node:test";
import { parseClusterId } from "../../../src/model/names.ts";
import { signProbe } from "../../../src/trust/signatures.ts";
import type { ProbeReply } from "../../../src/wire/frames.ts";
import { testIdentity } from "../../support/test-identities.ts";
import { Origin } from "../origin.ts";
import {
  advanceAlive,
  connectWestAndNorth,
  loseWest,
  SOUTH,
  signedReply,
  statesOf,
  unsignedReply,
} from "../scenarios.ts";
import { EAST, NORTH, rememberedMember, TestCore, WEST } from "../test-core.ts";

test("IndirectProbes.probe probes a lost peer through relays, and a signed answer makes the peer relayed", () => {
  const { east, west, north } = connectWestAndNorth();
  west.fail();
  const [request] = north.receivedOf("probeRequest");
  assert.deepEqual([request?.target, request?.asker], [WEST, EAST]);
  north.send(signedReply(request!.nonce));
  assert.equal(east.member(WEST).verdict, "relayed");
  advanceAlive(east, [north], 10_000);
  assert.deepEqual(statesOf(east), ["connected", "relayed"]);
});

test("IndirectProbes ignores answers that the target did not sign for this probe", () => {
  const { east, west, north } = connectWestAndNorth();
  west.fail();
  const [request] = north.receivedOf("probeRequest");
  const { nonce } = request!;
  const forged: readonly ProbeReply[] = [
    unsignedReply(nonce, 1),
    signedReply(nonce, NORTH),
    signedReply(Uint8Array.from(nonce).fill(7)),
    signedReply(nonce, EAST, NORTH),
  ];
  for (const reply of forged) north.send(reply);
  advanceAlive(east, [north], 4_000);
  assert.equal(east.member(WEST).verdict, "unreachable");
});

test("IndirectProbes.probe uses other relays for the second probe of a suspect peer", () => {
  const { east, relays } = loseWest(5);
  const requests = () => relays.map((relay) => relay.receivedOf("probeRequest")[0]);
  const first = requests();
  assert.equal(first.filter((request) => request !== undefined).length, 3);
  east.advance(1_500);
  assert.equal(east.member(WEST).verdict, "suspect");
  const second = requests();
  assert.equal(second.filter((request) => request !== undefined).length, 3);
  const newly = relays.findIndex((_, index) => first[index] === undefined && second[index] !== undefined);
  relays[newly]!.send(signedReply(second[newly]!.nonce));
  assert.equal(east.member(WEST).verdict, "relayed");
  assert.ok(relays.every((_, index) => first[index] !== undefined || second[index] !== undefined));
});

test("IndirectProbes.schedule probes a restored peer as soon as another cluster relays its head", () => {
  const east = new TestCore({ restoredMembers: [rememberedMember()] });
  const north = east.accept(NORTH).greet();
  const log = new Origin(WEST).export({});
  north.send({ kind: "trust", certificates: [log.head().certificate] }, log.snapshot());
  assert.equal(east.member(WEST).verdict, "unknown");
  north.send(signedReply(north.receivedOf("probeRequest")[0]!.nonce));
  assert.equal(east.member(WEST).verdict, "relayed");
});

test("IndirectProbes.receive signs the nonce and the name of the cluster that probes this one", () => {
  const { east, west } = connectWestAndNorth();
  const nonce = new Uint8Array(16).fill(3);
  west.received();
  west.send({ kind: "probeRequest", nonce, target: EAST, asker: SOUTH, hops: 0 });
  const [reply] = west.receivedOf("probeReply");
  const wanted = signProbe(testIdentity(EAST), { asker: SOUTH, nonce });
  assert.deepEqual(Buffer.from(reply!.signature), Buffer.from(wanted.signature));
  assert.ok(east);
});

test("IndirectProbes.receive relays a probe to a connected target, and returns its signature", () => {
  const { east, west, north } = connectWestAndNorth();
  east.advance(200);
  const nonce = new Uint8Array(16).fill(4);
  north.send({ kind: "probeRequest", nonce, target: WEST, asker: NORTH, hops: 0 });
  const [passed] = west.receivedOf("probeRequest");
  assert.deepEqual([passed?.target, passed?.asker], [WEST, NORTH]);
  assert.equal(north.receivedOf("probeReply").length, 0);
  west.send({ ...signedReply(nonce, NORTH), target: WEST });
  const [reply] = north.receivedOf("probeReply");
  assert.ok(reply!.signature.length > 0);
  assert.equal(reply?.heardMsAgo, 0);
});

test("IndirectProbes.receive answers without a signature for a target that is silent, lost or unknown", () => {
  const { east, west, north } = connectWestAndNorth();
  const nonce = new Uint8Array(16).fill(5);
  north.send({ kind: "probeRequest", nonce, target: WEST, asker: NORTH, hops: 0 });
  east.advance(1_500);
  const [late] = north.receivedOf("probeReply");
  assert.equal(late?.signature.length, 0);
  west.fail();
  north.send({
    kind: "probeRequest",
    nonce: new Uint8Array(16).fill(6),
    target: WEST,
    asker: NORTH,
    hops: 0,
  });
  const [gone] = north.receivedOf("probeReply");
  assert.equal(gone?.signature.length, 0);
  north.send({
    kind: "probeRequest",
    nonce: new Uint8Array(16).fill(7),
    target: SOUTH,
    asker: NORTH,
    hops: 0,
  });
  assert.equal(north.receivedOf("probeReply")[0]?.heardMsAgo, undefined, "there was no message from it");
});

test("IndirectProbes.receive relays a probe once, even if it arrives on two paths", () => {
  const { west, north } = connectWestAndNorth();
  west.received();
  const request = {
    kind: "probeRequest" as const,
    nonce: new Uint8Array(16).fill(8),
    target: WEST,
    asker: SOUTH,
  };
  north.send({ ...request, hops: 3 });
  assert.equal(west.receivedOf("probeRequest")[0]?.hops, 0, "this cluster has a session with the target");
  north.send({ ...request, hops: 2 });
  assert.equal(west.receivedOf("probeRequest").length, 0);
});

test("IndirectProbes.receive relays a probe towards the peer that sent the target's newest head, if hops are left", () => {
  const { east, west, north, log } = connectWestAndNorth();
  const south = east.accept(SOUTH).greet();
  west.fail();
  log.beacon += 1n;
  north.send({ kind: "heads", heads: [log.signed()] });
  north.received();
  const request = { kind: "probeRequest" as const, target: WEST, asker: SOUTH };
  south.send({ ...request, nonce: new Uint8Array(16).fill(1), hops: 0 });
  assert.equal(north.receivedOf("probeRequest").length, 0);
  assert.equal(south.receivedOf("probeReply")[0]?.signature.length, 0);
  const nonce = new Uint8Array(16).fill(2);
  south.send({ ...request, nonce, hops: 3 });
  assert.equal(north.receivedOf("probeRequest")[0]?.hops, 2);
  north.send(signedReply(nonce, SOUTH));
  assert.ok(south.receivedOf("probeReply")[0]!.signature.length > 0);
});

test("IndirectProbes.receive forwards 250 probes at once to another relay, and then 50 per second", () => {
  const { east, west, north, log } = connectWestAndNorth();
  const south = east.accept(SOUTH).greet();
  west.fail();
  log.beacon += 1n;
  north.send({ kind: "heads", heads: [log.signed()] });
  const countForwarded = (probeCount: number): number => {
    for (let sent = 0; sent < probeCount; sent += 1)
      south.send({ kind: "probeRequest", nonce: randomBytes(16), target: WEST, asker: SOUTH, hops: 3 });
    return north.receivedOf("probeRequest").filter(({ asker }) => asker === SOUTH).length;
  };
  assert.equal(countForwarded(300), 250);
  const answers = south.receivedOf("probeReply");
  assert.equal(answers.filter(({ signature }) => signature.length === 0).length, 50);
  east.advance(1_000);
  assert.equal(countForwarded(100), 50);
});

test("IndirectProbes.receive applies one limit to the probes that several peers send through the same relay", () => {
  const { east, west, north, log } = connectWestAndNorth();
  const askers = [SOUTH, parseClusterId("central")].map((id) => ({ id, peer: east.accept(id).greet() }));
  west.fail();
  log.beacon += 1n;
  north.send({ kind: "heads", heads: [log.signed()] });
  for (const { id, peer } of askers)
    for (let sent = 0; sent < 200; sent += 1)
      peer.send({ kind: "probeRequest", nonce: randomBytes(16), target: WEST, asker: id, hops: 3 });
  assert.equal(north.receivedOf("probeRequest").filter(({ asker }) => asker !== EAST).length, 250);
});

test("IndirectProbes.schedule probes a peer that has returned while an earlier probe was running", () => {
  const { east, west, north, log } = connectWestAndNorth({ limits: { meshMax: 2, meshAgain: 2 } });
  advanceAlive(east, [west, north], 1_500);
  west.fail();
  while (east.member(WEST).verdict !== "unreachable") advanceAlive(east, [north], 250);
  advanceAlive(east, [north], 2_000);
  north.received();
  for (let count = 0; count < 2; count += 1) {
    log.beacon += 1n;
    north.send({ kind: "heads", heads: [log.signed()] });
  }
  const [first] = north.receivedOf("probeRequest");
  north.send(unsignedReply(first!.nonce));
  advanceAlive(east, [north], 250);
  north.send(signedReply(north.receivedOf("probeRequest")[0]!.nonce));
  assert.equal(east.member(WEST).verdict, "relayed");
});
