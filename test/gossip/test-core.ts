import assert from "node:assert/strict";
import type { Effect, GossipEvent, LinkId, Note } from "../../src/gossip/context/effects.ts";
import { GOSSIP_LIMITS, type GossipLimits } from "../../src/gossip/context/limits.ts";
import type { Delivery, DialTarget, LinkEnd } from "../../src/gossip/context/transport.ts";
import { Core } from "../../src/gossip/core.ts";
import type { TopologyPreset } from "../../src/gossip/overlay/topology.ts";
import type { MemberPolicy, MemberView, RestoredMember } from "../../src/model/member.ts";
import { type ClusterId, parseClusterId } from "../../src/model/names.ts";
import { STORE_LIMITS, Store, type StoreLimits } from "../../src/store/store.ts";
import type { OwnIdentity, Verifier } from "../../src/trust/identity.ts";
import { decodeFrame } from "../../src/wire/decode-frame.ts";
import { encodeFrame } from "../../src/wire/encode-frame.ts";
import type { Frame, Hello } from "../../src/wire/frames.ts";
import { seededRandom } from "../sim/world/random.ts";
import { testIdentity, testVerifier } from "../support/test-identities.ts";

export const EAST = parseClusterId("east");
export const WEST = parseClusterId("west");
export const NORTH = parseClusterId("north");

export interface TestCoreOptions {
  readonly self?: ClusterId;
  readonly instanceUid?: string;
  readonly seeds?: readonly string[];
  readonly replicaAddresses?: readonly string[];
  readonly isLeader?: boolean;
  readonly restoredMembers?: readonly RestoredMember[];
  readonly limits?: Partial<GossipLimits>;
  readonly verifier?: Verifier;
  readonly topology?: TopologyPreset;
  readonly storeLimits?: Partial<StoreLimits>;
  readonly policies?: ReadonlyMap<ClusterId, Partial<MemberPolicy>>;
  /** Whether the core has an epoch and a complete log when the test begins. Default: true. */
  readonly isReady?: boolean;
}

type OwnFrame = Exclude<Frame, { kind: "unknown" }>;
export type FrameOf<Kind extends Frame["kind"]> = Extract<Frame, { kind: Kind }>;

/** A core whose peers, clock and API server are controlled by the test. */
export class TestCore {
  readonly store: Store;
  readonly core: Core;
  readonly limits: GossipLimits;
  readonly dials: { readonly link: LinkId; readonly target: DialTarget }[] = [];
  readonly claims: bigint[] = [];
  readonly notes: Note[] = [];
  readonly closed = new Map<LinkId, string>();
  /** What the kernel reports about each link. */
  readonly deliveries = new Map<LinkId, Delivery>();
  readonly signed: string[] = [];
  readonly policies: Map<ClusterId, Partial<MemberPolicy>>;
  nowMs = 0;
  serial = 1;
  isLeader: boolean;
  readonly #frames = new Map<LinkId, Uint8Array[]>();
  readonly #slow = new Set<LinkId>();

  constructor(options: TestCoreOptions = {}) {
    const cluster = options.self ?? EAST;
    this.isLeader = options.isLeader ?? true;
    this.policies = new Map(options.policies);
    this.limits = { ...GOSSIP_LIMITS, ...options.limits };
    this.store = new Store(cluster, { ...STORE_LIMITS, ...options.storeLimits });
    const self = {
      cluster,
      clusterset: "set",
      instanceUid: options.instanceUid ?? "uid-1",
      replica: "r1",
      addresses: [`${cluster}:7300`],
      region: "",
      zone: "",
      network: "",
      softwareVersion: "test",
    };
    this.core = new Core(
      {
        self,
        store: this.store,
        identity: () => this.#identity(),
        verifier: options.verifier ?? testVerifier,
        seeds: options.seeds ?? [],
        replicaAddresses: options.replicaAddresses ?? [],
        isLeader: () => this.isLeader,
        restoredMembers: options.restoredMembers ?? [],
        policyOf: (id) => ({ pinned: false, revoked: false, ...this.policies.get(id) }),
        random: seededRandom("facing"),
        limits: this.limits,
        topology: options.topology ?? { kind: "auto" },
      },
      { nowMs: 0, wallMs: 0 },
    );
    this.store.onPublished(() => this.handle({ kind: "published" }));
    this.#perform(this.core.start());
    if (options.isReady === false) return;
    this.claimed(1n);
    this.handle({ kind: "complete" });
  }

  handle(event: GossipEvent): void {
    this.#perform(this.core.handle(event, { nowMs: this.nowMs, wallMs: this.nowMs }));
  }

  claimed(epoch: bigint, nonce = String(epoch).padStart(32, "0")): void {
    this.handle({ kind: "claimed", claim: { epoch, nonce } });
  }

  /** Advances the clock, and wakes the core at each time that it requests. */
  advance(ms: number): void {
    const endMs = this.nowMs + ms;
    for (let next = this.core.nextWakeMs; next !== undefined && next <= endMs; next = this.core.nextWakeMs) {
      this.nowMs = Math.max(this.nowMs, next);
      this.handle({ kind: "wake" });
    }
    this.nowMs = endMs;
  }

  /** Simulates a paused process: advances the clock first, and then wakes the core once. */
  pause(ms: number): void {
    this.nowMs += ms;
    this.handle({ kind: "wake" });
  }

  /** Connects a peer to the core. */
  accept(cluster: ClusterId, replica = `${cluster}-r1`, serial = 1): TestPeer {
    const link = this.core.newLink();
    const peer = new TestPeer(this, link, cluster, replica);
    peer.serial = serial;
    this.handle({ kind: "accepted", link, peer: peer.linkPeer(), channel: "session" });
    return peer;
  }

  /** Opens the bulk stream of a peer that has a session. */
  acceptBulk(session: TestPeer): TestPeer {
    const link = this.core.newLink();
    const peer = new TestPeer(this, link, session.cluster, session.replica);
    this.handle({ kind: "accepted", link, peer: peer.linkPeer(), channel: "bulk" });
    return peer;
  }

  /** Connects the last dial of the core to a peer. */
  answerDial(cluster: ClusterId, replica = `${cluster}-r1`): TestPeer {
    const dial = this.dials.at(-1);
    assert.ok(dial, "the core has dialed");
    const peer = new TestPeer(this, dial.link, cluster, replica);
    this.handle({ kind: "opened", link: dial.link, peer: peer.linkPeer() });
    return peer;
  }

  member(cluster: ClusterId): MemberView {
    const found = this.core.members().find((member) => member.cluster === cluster);
    assert.ok(found, `${cluster} is a member`);
    return found;
  }

  /** Decodes the frames that the core sent on a link since the last call. */
  take(link: LinkId): Frame[] {
    const frames = this.#frames.get(link) ?? [];
    this.#frames.delete(link);
    return frames.map(decodeFrame);
  }

  queuedBytes(link: LinkId): number {
    return (this.#frames.get(link) ?? []).reduce((sum, { length }) => sum + length, 0);
  }

  /** Blocks the link after one more frame, until the event `writable`. */
  makeSlow(link: LinkId): void {
    this.#slow.add(link);
  }

  #identity(): OwnIdentity {
    return testIdentity(this.store.self, this.serial);
  }

  #perform(effects: readonly Effect[]): void {
    const writable: LinkId[] = [];
    const read: LinkId[] = [];
    for (const effect of effects) {
      if (effect.kind === "send") {
        this.#frames.set(effect.link, [...(this.#frames.get(effect.link) ?? []), effect.bytes]);
        if (effect.confirm && !this.#slow.has(effect.link)) writable.push(effect.link);
      } else if (effect.kind === "dial") this.dials.push(effect);
      else if (effect.kind === "close") this.closed.set(effect.link, effect.reason);
      else if (effect.kind === "claim") this.claims.push(effect.atLeast);
      else if (effect.kind === "signed") this.signed.push(...effect.services);
      else if (effect.kind === "readDelivery") read.push(effect.link);
      else if (effect.kind !== "membersChanged" && effect.kind !== "acknowledged") this.notes.push(effect);
    }
    for (const link of read)
      this.handle({ kind: "delivery", link, delivery: this.deliveries.get(link) ?? "unknown" });
    for (const link of writable) this.handle({ kind: "writable", link });
  }
}

/** A peer of a {@link TestCore}: sends the test's frames, and collects what the core sends. */
export class TestPeer {
  readonly link: LinkId;
  readonly cluster: ClusterId;
  readonly replica: string;
  serial = 1;
  readonly #core: TestCore;

  constructor(core: TestCore, link: LinkId, cluster: ClusterId, replica: string) {
    this.#core = core;
    this.link = link;
    this.cluster = cluster;
    this.replica = replica;
  }

  linkPeer() {
    const { leaf, notBeforeMs, notAfterMs } = testIdentity(this.cluster, this.serial);
    return { cluster: this.cluster, leaf, notBeforeMs, notAfterMs, remoteAddress: `${this.cluster}:1` };
  }

  /** Returns the frames that arrived since the last call. */
  received(): Frame[] {
    return this.#core.take(this.link);
  }

  /** Returns the frames of one kind that arrived since the last call, and drops the others. */
  receivedOf<Kind extends Frame["kind"]>(kind: Kind): FrameOf<Kind>[] {
    return this.received().filter((frame): frame is FrameOf<Kind> => frame.kind === kind);
  }

  send(...frames: readonly OwnFrame[]): void {
    for (const frame of frames) this.sendBytes(encodeFrame(frame));
  }

  sendBytes(bytes: Uint8Array): void {
    this.#core.handle({ kind: "frame", link: this.link, bytes });
  }

  hello(changes: Partial<Hello> = {}): Hello {
    const { leaf, intermediates } = testIdentity(this.cluster, this.serial);
    return {
      kind: "hello",
      protocolMin: 1,
      protocolMax: 1,
      features: [],
      clusterset: "set",
      cluster: this.cluster,
      instanceUid: `uid-of-${this.cluster}`,
      replica: this.replica,
      limits: { frameBytes: 1_048_576, stagingBytes: 8_388_608, creditBytes: 1_048_576 },
      certificate: { leaf, intermediates },
      member: {
        cluster: this.cluster,
        instanceUid: changes.instanceUid ?? `uid-of-${this.cluster}`,
        addresses: [`${this.cluster}:7300`],
        region: "",
        zone: "",
        network: "",
        state: "alive",
        drainSeconds: 0,
        softwareVersion: "test-peer",
      },
      held: [],
      ...changes,
    };
  }

  /** Opens the session: sends a hello, and accepts the hello of the core. */
  greet(changes: Partial<Hello> = {}): this {
    this.send(this.hello(changes), { kind: "helloAck", protocol: 1, features: [] });
    return this;
  }

  sendHeartbeat(number: bigint): void {
    this.send({
      kind: "heartbeat",
      number,
      echo: 0n,
      received: number - 1n,
      echoAgeUs: 0,
      intervalMs: 1_000,
    });
  }

  /** Ends the link with a connection error. */
  fail(): void {
    this.end({ kind: "failed", error: new Error("Connection reset") });
  }

  end(end: LinkEnd): void {
    this.#core.handle({ kind: "closed", link: this.link, end });
  }
}

/** The member west, as the core restores it from a ClusterSetMember when it starts. */
export function rememberedMember(changes: Partial<RestoredMember> = {}): RestoredMember {
  return {
    cluster: WEST,
    instanceUid: "uid-of-west",
    verdict: "connected",
    sinceMs: 0,
    addresses: [],
    region: "",
    zone: "",
    network: "",
    ...changes,
  };
}
