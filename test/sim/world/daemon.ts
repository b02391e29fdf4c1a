import type { Effect, GossipEvent, Instant, LinkId } from "../../../src/gossip/context/effects.ts";
import type { Channel, LinkListener, LinkPeer } from "../../../src/gossip/context/transport.ts";
import type { Core } from "../../../src/gossip/core.ts";
import type { ClusterId } from "../../../src/model/names.ts";
import type { Random } from "../../../src/runtime/random.ts";
import type { ClusterOptions, SimCluster } from "./cluster.ts";
import { exportState } from "./exports.ts";
import { Candidate, RETRY_MS } from "./lease.ts";
import type { Host, SimLink } from "./network.ts";
import type { WatchedStore } from "./program.ts";

const API_LATENCY_MIN_MS = 5;
/** Maximum additional latency of a slow claim. */
const API_LATENCY_MAX_MS = 3_000;

/** Simulates a daemon process. It replaces `src/gossip/driver.ts`, and publishes the cluster's workloads. */
export class Daemon {
  readonly core: Core;
  readonly store: WatchedStore;
  readonly #cluster: SimCluster;
  readonly #options: ClusterOptions;
  readonly #random: Random;
  /** Undefined if there is no other replica. Then this one is always the leader. */
  readonly #candidate: Candidate | undefined;
  readonly #links = new Map<LinkId, SimLink>();
  readonly #events: GossipEvent[] = [];
  #isWorking = false;
  #isSynced = false;
  #wakeAtMs: number | undefined;

  constructor(cluster: SimCluster, options: ClusterOptions, incarnation: number, random: Random) {
    const { program, seeds, limits, topology, signatures } = options;
    this.#cluster = cluster;
    this.#options = options;
    this.#random = random;
    this.store = new program.Store(cluster.cluster);
    for (const state of cluster.inherited)
      if (state.head.head.cluster !== cluster.cluster) this.store.accept(state.head.head.cluster, state);
    this.store.takeTouched();
    const replica = `${cluster.name}-${incarnation}`;
    if (cluster.addresses.length > 1)
      this.#candidate = new Candidate(cluster.api.lease, replica, () => this.handle({ kind: "role" }));
    this.core = new program.Core(
      {
        self: { ...cluster.self, replica },
        store: this.store,
        identity: () => cluster.ownIdentity,
        verifier: cluster.verifier,
        seeds,
        replicaAddresses: cluster.addresses.length > 1 ? cluster.addresses : [],
        isLeader: () => this.isLeader,
        apiHealth: cluster.apiHealth,
        restoredMembers: cluster.api.members,
        policyOf: (id) => ({
          pinned: false,
          revoked: false,
          ...(id === cluster.cluster && cluster.api.hasLeft && { leave: { drainSeconds: 0, isOver: true } }),
        }),
        random,
        limits,
        topology,
        knownHeads: signatures,
      },
      this.#instant(),
    );
  }

  /** @param syncMs time until the informers have synced */
  start(syncMs: number): void {
    this.store.onPublished(() => this.handle({ kind: "published" }));
    this.#perform(this.core.start());
    this.#plan();
    this.#after(syncMs, () => this.#sync());
    if (this.#candidate !== undefined) this.#after(0, () => this.#elect());
  }

  /** Whether this replica is the leader now, by its own clock. */
  get isLeader(): boolean {
    return this.#candidate?.isHeld(this.#instant().nowMs) ?? true;
  }

  /** Makes this replica act as the leader for `ms`, even if another replica has the Lease. */
  actAsLeader(ms: number): void {
    this.#candidate?.actAsLeader(this.#instant().nowMs + ms);
  }

  publish(service: string): void {
    if (!this.#isSynced) return;
    const workload = this.#cluster.workloads.get(service);
    const state = exportState(this.#cluster.cluster, service, workload ?? { port: 1, endpoints: [] });
    if (workload === undefined) this.store.retract(state.record.service);
    else this.store.publish(state);
  }

  accept(peer: LinkPeer, channel: Channel, link: SimLink): ReturnType<Host["accept"]> {
    const objection = this.core.admit(peer);
    if (objection !== undefined)
      return { kind: "refused", reason: objection.refusal ?? "NotAdmitted", message: objection.message };
    const id = this.core.newLink();
    this.#links.set(id, link);
    this.#after(0, () => this.handle({ kind: "accepted", link: id, peer, channel }));
    return this.#listenerOf(id, peer.cluster);
  }

  handle(event: GossipEvent): void {
    if (this.#cluster.core !== this.core) return; // This process has ended.
    this.#events.push(event);
    if (this.#isWorking) return;
    this.#isWorking = true;
    for (let next = this.#events.shift(); next !== undefined; next = this.#events.shift()) {
      this.#perform(this.core.handle(next, this.#instant()));
      this.#options.onStep(this.#cluster, next);
    }
    this.#isWorking = false;
    this.#plan();
  }

  /** Publishes all services when the informers have synced, and then reports to the core that the log is complete. */
  #sync(): void {
    this.#isSynced = true;
    for (const service of this.#cluster.workloads.keys()) this.publish(service);
    this.handle({ kind: "complete" });
  }

  #elect(): void {
    this.#candidate?.tick(this.#instant().nowMs, this.#cluster.api.isAvailable);
    this.#after(this.#cluster.clock.timerMs(RETRY_MS), () => this.#elect());
  }

  /** Runs a task after a delay. A paused process runs it when it continues, and a process that has ended never runs it. */
  #after(ms: number, act: () => void): void {
    this.#options.timeline.after(ms, () =>
      this.#cluster.run(() => {
        if (this.#cluster.core === this.core) act();
      }),
    );
  }

  #instant(): Instant {
    return this.#cluster.clock.at(this.#options.timeline.nowMs);
  }

  #plan(): void {
    const wakeMs = this.core.nextWakeMs;
    if (wakeMs === undefined || (this.#wakeAtMs !== undefined && this.#wakeAtMs <= wakeMs)) return;
    this.#wakeAtMs = wakeMs;
    this.#after(this.#cluster.clock.timerMs(wakeMs - this.#instant().nowMs), () => {
      if (this.#wakeAtMs !== wakeMs) return;
      this.#wakeAtMs = undefined;
      this.handle({ kind: "wake" });
    });
  }

  #perform(effects: readonly Effect[]): void {
    for (const effect of effects) this.#performOne(effect);
  }

  #performOne(effect: Effect): void {
    const { network, onNote } = this.#options;
    switch (effect.kind) {
      case "send":
        if (this.#send(effect.link, effect.bytes) && effect.confirm)
          this.#events.push({ kind: "writable", link: effect.link });
        return;
      case "dial":
        this.#links.set(
          effect.link,
          network.dial(this.#cluster, effect.target, this.#listenerOf(effect.link)),
        );
        return;
      case "close":
        this.#links.get(effect.link)?.close(effect.reason);
        this.#links.delete(effect.link);
        return;
      case "readDelivery": {
        const delivery = this.#links.get(effect.link)?.delivery() ?? "unknown";
        this.#events.push({ kind: "delivery", link: effect.link, delivery });
        return;
      }
      case "claim":
        this.#claim(effect.atLeast);
        return;
      case "peerState":
      case "refused":
      case "epoch":
      case "claimRefused":
        onNote(this.#cluster, effect);
        return;
      default: // Log messages and changes for controllers are not simulated.
    }
  }

  #send(id: LinkId, bytes: Uint8Array): boolean {
    const link = this.#links.get(id);
    if (link === undefined) return false;
    const { attacker } = this.#cluster;
    if (attacker === undefined) return link.send(bytes);
    // The core must assume that the frame was sent, even if the attacker drops it.
    return attacker.distort(bytes, link, this.store).every((other) => link.send(other));
  }

  /** Claims an epoch. The API server stores the claim before it responds, and even if this process ends before the response. */
  #claim(atLeast: bigint): void {
    const { api } = this.#cluster;
    const { firstNonce } = api;
    delete api.firstNonce;
    const isSlow = this.#random() < this.#options.slowClaims;
    const latencyMs = API_LATENCY_MIN_MS + (isSlow ? this.#random() * API_LATENCY_MAX_MS : 0);
    const writtenMs = latencyMs * this.#random();
    let epoch: bigint | undefined;
    const write = (): void => {
      if (!api.isAvailable) return;
      epoch = api.epoch + 1n > atLeast ? api.epoch + 1n : atLeast;
      api.epoch = epoch;
    };
    this.#options.timeline.after(firstNonce === undefined ? writtenMs : 0, write);
    this.#after(firstNonce === undefined ? latencyMs : 0, () => {
      if (epoch === undefined || !api.isAvailable)
        this.handle({ kind: "claimFailed", message: "API server away" });
      else this.handle({ kind: "claimed", claim: { epoch, nonce: firstNonce ?? this.#nonce() } });
    });
  }

  #nonce(): string {
    const digits = Array.from({ length: 32 }, () => Math.floor(this.#random() * 16).toString(16));
    return digits.join("");
  }

  #listenerOf(link: LinkId, accepted?: ClusterId): LinkListener {
    let from = accepted;
    return {
      opened: (peer) => {
        from = peer.cluster;
        this.handle({ kind: "opened", link, peer });
      },
      frame: (bytes) => {
        // The core ignores frames on a link that it has closed, so they are no sign of life.
        if (from !== undefined && this.#links.has(link))
          this.#cluster.lastFrameAtMs.set(from, this.#options.timeline.nowMs);
        this.handle({ kind: "frame", link, bytes });
      },
      drained: () => this.handle({ kind: "writable", link }),
      closed: (end) => {
        this.#links.delete(link);
        this.handle({ kind: "closed", link, end });
      },
    };
  }
}
