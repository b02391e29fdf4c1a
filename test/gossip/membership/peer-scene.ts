import type { GossipLimits } from "../../../src/gossip/context/limits.ts";
import { Membership } from "../../../src/gossip/membership/membership.ts";
import type { Peer, PeerParts } from "../../../src/gossip/membership/peer.ts";
import type { Session } from "../../../src/gossip/session/session.ts";
import type { MemberPolicy, RestoredMember } from "../../../src/model/member.ts";
import type { ClusterId } from "../../../src/model/names.ts";
import { STORE_LIMITS, Store } from "../../../src/store/store.ts";
import { restoredWest } from "../scenarios.ts";
import { EAST, WEST } from "../test-core.ts";
import { TimedContext } from "./timed-context.ts";

/** The membership of east with the peer west, without links or frames. It records what peers request from the other parts. */
export class PeerScene {
  readonly context: TimedContext;
  readonly store = new Store(EAST, STORE_LIMITS);
  readonly membership: Membership;
  readonly west: Peer;
  readonly policies = new Map<ClusterId, Partial<MemberPolicy>>();
  readonly wantedSessions = { isMesh: true };
  isReplicaConnected = false;
  isProbing = true;
  mayDial = true;
  isSessionWanted = false;
  reportsToReplicas = 0;
  readonly #requests: string[] = [];

  constructor(restored: Partial<RestoredMember> = {}, limits: Partial<GossipLimits> = {}) {
    this.context = new TimedContext(limits);
    const policyOf = (cluster: ClusterId) => ({
      pinned: false,
      revoked: false,
      ...this.policies.get(cluster),
    });
    const record = (request: string) => this.#requests.push(request);
    const peerDialRules = {
      isWanted: () => this.isSessionWanted,
      firstDelayMs: () => 0,
      reconnectMaxMs: () => 3_000,
      dial: () => {
        record("dial");
        return this.context.outbox.newLink();
      },
      cancelDial: () => record("cancel dial"),
    };
    this.membership = new Membership(this.context, this.store, policyOf);
    this.membership.connect({
      policyOf,
      timeouts: { localHealthMultiplier: 1, relayedMs: 45_000, unknownMs: 30_000 },
      probes: {
        probe: (_: ClusterId, isSuspect = false) => record(isSuspect ? "probe suspect" : "probe"),
        schedule: () => record("schedule probe"),
        isProbing: () => this.isProbing,
      },
      failureReports: { reportLoss: () => record("report loss") },
      hostChecks: { peerLost: () => record("recount") },
      replicas: {
        isConnectedTo: () => this.isReplicaConnected,
        reportConnections: () => {
          this.reportsToReplicas += 1;
        },
      },
      links: {
        peerDialRules,
        seeds: { addressesOf: () => [] },
        mayDial: () => this.mayDial,
        mayDialAddress: (_: ClusterId, address: string) => address !== "denied:1",
      },
      wantedSessions: this.wantedSessions,
    } as unknown as PeerParts);
    this.membership.restore(restoredWest("connected", restored));
    this.west = this.membership.get(WEST)!;
  }

  /** Adds a session with west, by default an open one. Its `end` is only recorded. */
  connect(changes: object = {}): Session {
    const session = {
      cluster: WEST,
      phase: "open",
      hello: { instanceUid: "uid" },
      lastFrameMs: this.context.nowMs,
      silentAtMs: this.context.nowMs + 3_000,
      end: (reason: string, message: string) => this.#requests.push(`end ${reason}: ${message}`),
      resetAfterPause: () => this.#requests.push("reset session"),
      ...changes,
    } as unknown as Session;
    this.west.sessionStarted(session);
    if (session.phase === "open") this.west.sessionOpened(session);
    return session;
  }

  /** Advances the clock. @returns the state of west, and the requests since the last call */
  after(ms = 0): readonly string[] {
    this.context.advance(ms);
    return [this.west.state, ...this.#requests.splice(0)];
  }
}
