import assert from "node:assert/strict";
import type { PeerState, RestoredMember } from "../../src/model/member.ts";
import { parseClusterId } from "../../src/model/names.ts";
import { signProbe } from "../../src/trust/signatures.ts";
import type { ProbeReply } from "../../src/wire/frames.ts";
import { testIdentity } from "../support/test-identities.ts";
import { Origin } from "./origin.ts";
import {
  EAST,
  NORTH,
  rememberedMember,
  TestCore,
  type TestCoreOptions,
  type TestPeer,
  WEST,
} from "./test-core.ts";

export const SOUTH = parseClusterId("south");
const HEARTBEAT_MS = 250;
const NO_BYTES = new Uint8Array(0);

/** Connects east to west, whose log east then holds, and to north, which can relay messages of west. */
export function connectWestAndNorth(options: TestCoreOptions = {}) {
  const east = new TestCore(options);
  const west = east.accept(WEST).greet();
  const north = east.accept(NORTH).greet();
  const log = new Origin(WEST).export({ "shop/cart": 1 });
  west.send(log.snapshot());
  north.received();
  return { east, west, north, log };
}

/** Like {@link connectWestAndNorth}, but without a full mesh and without a log. */
export function connectOverlay() {
  const east = new TestCore({ limits: { meshMax: 2, meshAgain: 2 } });
  const [west, north] = [east.accept(WEST).greet(), east.accept(NORTH).greet()];
  east.advance(1_500);
  north.received();
  return { east, west, north };
}

/** Connects east to west and to clusters that can relay a probe. Then the session with west fails. */
export function loseWest(relayCount: number) {
  const east = new TestCore();
  const west = east.accept(WEST).greet();
  const relays = Array.from({ length: relayCount }, (_, index) =>
    east.accept(parseClusterId(`relay${index}`)).greet(),
  );
  west.fail();
  return { east, relays };
}

/** Advances the clock while the peers send heartbeats. */
export function advanceAlive(core: TestCore, peers: readonly TestPeer[], ms: number): void {
  for (let passedMs = 0; passedMs < ms; passedMs += HEARTBEAT_MS) {
    for (const peer of peers) peer.sendHeartbeat(BigInt(passedMs / HEARTBEAT_MS + 1));
    core.advance(HEARTBEAT_MS);
  }
}

/**
 * Sends eight pairs of heartbeats: the first of each after `lateMs`, and the second `nextMs` later. By default, they look as if
 * the network had delayed the first.
 * @param wait `pause` if the core is stalled until the first one arrives
 */
export function delayHeartbeats(
  core: TestCore,
  peer: TestPeer,
  lateMs = 1_600,
  nextMs = 400,
  wait: "advance" | "pause" = "advance",
): void {
  for (let pair = 0; pair < 8; pair += 1) {
    peer.sendHeartbeat(1n);
    core[wait](lateMs);
    peer.sendHeartbeat(1n);
    core.advance(nextMs);
  }
}

/** Advances the clock on a busy machine, where each timer is 0.6 s late. */
export function advanceLate(core: TestCore, ms: number): void {
  const endMs = core.nowMs + ms;
  while (core.nowMs < endMs) core.pause(core.core.nextWakeMs! - core.nowMs + 600);
}

/** Advances the clock until west is in the state. @returns the time that it took */
export function timeUntil(core: TestCore, state: PeerState): number {
  const fromMs = core.nowMs;
  while (core.member(WEST).verdict !== state) {
    assert.ok(core.nowMs - fromMs < 120_000, `${state} within two minutes`);
    core.advance(100);
  }
  return core.nowMs - fromMs;
}

/** The states that a peer has had, in order. */
export function statesOf(core: TestCore, cluster = WEST): PeerState[] {
  return core.notes.flatMap((note) =>
    note.kind === "peerState" && note.cluster === cluster ? [note.to] : [],
  );
}

export function failDials(core: TestCore): void {
  for (const { link } of core.dials.splice(0))
    core.handle({ kind: "closed", link, end: { kind: "failed", error: new Error("Connection refused") } });
}

/** The member west with this peer state, as restored when the core starts. */
export function restoredWest(state: PeerState, changes: Partial<RestoredMember> = {}): RestoredMember {
  return rememberedMember({ verdict: state, sinceMs: -5_000, addresses: ["west:7300"], ...changes });
}

/** Returns the answer of west to a probe that another cluster has sent. */
export function signedReply(nonce: Uint8Array, asker = EAST, signer = WEST): ProbeReply {
  const signature = signProbe(testIdentity(signer), { asker, nonce });
  return { kind: "probeReply", nonce, target: WEST, heardMsAgo: 5, ...signature };
}

/** The answer of a relay that could not reach west. */
export function unsignedReply(nonce: Uint8Array, heardMsAgo?: number): ProbeReply {
  const heard = heardMsAgo !== undefined && { heardMsAgo };
  return { kind: "probeReply", nonce, target: WEST, ...heard, signature: NO_BYTES, leafSha256: NO_BYTES };
}
