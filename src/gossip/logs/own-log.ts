import type { MemberRecord } from "../../model/member.ts";
import { compareVersions, VERSION_END, type Version } from "../../model/record.ts";
import { HashTree } from "../../store/hash-tree.ts";
import type { Store } from "../../store/store.ts";
import type { OwnIdentity } from "../../trust/identity.ts";
import { signHead } from "../../trust/signatures.ts";
import type { Head, Phase, VerifiedHead } from "../../wire/heads.ts";
import type { Context } from "../context/context.ts";
import type { EpochClaim } from "../context/effects.ts";
import { beaconMs } from "../context/limits.ts";
import type { Timer } from "../context/timer-queue.ts";
import type { Membership } from "../membership/membership.ts";
import type { OwnMember, Self } from "../membership/own-member.ts";
import type { RefusalLog } from "../membership/refusals.ts";
import type { Dissemination } from "../overlay/dissemination.ts";
import type { StallBypass } from "../overlay/stall-bypass.ts";
import { EpochClaims } from "./epoch-claims.ts";
import { FlushHistory } from "./flush-history.ts";
import { FlushRate } from "./flush-rate.ts";
import { IdConflicts } from "./id-conflicts.ts";

interface OwnLogParts {
  readonly self: Self;
  readonly store: Store;
  readonly ownMember: OwnMember;
  readonly membership: Membership;
  readonly refusals: RefusalLog;
  readonly dissemination: Dissemination;
  readonly stallBypass: StallBypass;
  readonly identity: () => OwnIdentity;
  readonly isLeader: () => boolean;
}

const PHASES: Readonly<Record<MemberRecord["state"], Phase>> = {
  alive: "complete",
  leaving: "leaving",
  left: "left",
};

/**
 * The epoch grows by one at each restart, so an epoch this high can only come from an attacker with this cluster's key. This
 * cluster does not respond by claiming a higher epoch, because too few epoch numbers would remain.
 */
const EPOCH_STOLEN = VERSION_END / 2n;

/** The age of tombstones (records of deletions) is measured in steps of `tombstoneMs` divided by this number. */
const TOMBSTONE_AGE_STEPS = 60;

/**
 * Numbers and signs this cluster's own log. A flush assigns the next `seq` to all changes since the previous flush, and signs a
 * head: a summary of the log. Without changes, the head is signed again with a higher `beacon` counter, as a sign of life.
 *
 * An epoch is the period in which one process numbers the changes. It is claimed by compare-and-swap in the Kubernetes API. If a
 * peer holds a newer head of this cluster than the log has, the leader claims a higher epoch (as in RFC 2328, section 13.4).
 *
 * Only the leader numbers changes. A new leader claims the next epoch and continues the log. A replica that is no longer the
 * leader still signs beacons until it sees a later epoch, so that an outage of the Kubernetes API does not make the cluster
 * unreachable.
 */
export class OwnLog {
  readonly flushes = new FlushHistory();
  readonly claims: EpochClaims;
  readonly #context: Context;
  readonly #parts: OwnLogParts;
  readonly #nextFlush: Timer;
  readonly #nextBeacon: Timer;
  readonly #flushRate: FlushRate;
  readonly #tombstoneAges: FlushHistory;
  readonly #idConflicts: IdConflicts;
  /** The epoch in which this replica signs. */
  #epoch: EpochClaim | undefined;
  /** Whether this replica may number changes: it has claimed an epoch since it became the leader. */
  #isNumbering = false;
  /** Whether all exports of this cluster are known. */
  #isComplete = false;
  #seq = 0n;
  #beaconCount = 0n;
  #continues: Head["continues"];
  #gcFloor: Version | undefined;
  #signOfLife: VerifiedHead | undefined;
  /** The latest epoch of this cluster that peers held while another replica was the leader. */
  #seenEpoch = 0n;

  constructor(context: Context, parts: OwnLogParts) {
    const { limits, timers, nowMs } = context;
    this.#context = context;
    this.#parts = parts;
    this.#flushRate = new FlushRate(limits, nowMs);
    this.#tombstoneAges = new FlushHistory(limits.tombstoneMs / TOMBSTONE_AGE_STEPS);
    this.#nextFlush = timers.create(() => this.#flush());
    this.#nextBeacon = timers.create(() => this.#signAgain());
    this.claims = new EpochClaims(context);
    this.#idConflicts = new IdConflicts(context);
  }

  /** A head without records that proves that this cluster is alive. Undefined once the log is complete. */
  get signOfLife(): VerifiedHead | undefined {
    return this.#isComplete ? undefined : this.#signOfLife;
  }

  start(): void {
    if (this.#parts.isLeader()) this.#claimFirst("This process started");
  }

  /** Call it when this replica became the leader, or stopped being the leader. */
  roleChanged(): void {
    this.#isNumbering = false;
    this.#nextFlush.clear();
    const isLeader = this.#parts.isLeader();
    this.claims.leaderChanged(isLeader);
    if (isLeader) this.#claimFirst("This replica became the leader");
  }

  /** Call it when all exports of this cluster are known. From then on, the log may be published. */
  complete(): void {
    if (this.#isComplete) return;
    this.#isComplete = true;
    this.published();
  }

  /** Schedules a flush. Call it when the store has changes that are not signed. */
  published(): void {
    if (!this.#isComplete || !this.#isNumbering || this.#nextFlush.isSet) return;
    this.#nextFlush.set(this.#flushRate.nextMs(this.#context.nowMs));
  }

  claimed(claim: EpochClaim): void {
    const cause = this.claims.receive(claim, this.#parts.isLeader());
    if (cause === undefined) return;
    this.#epoch = claim;
    this.#isNumbering = true;
    this.#beaconCount = 0n;
    this.#context.outbox.add({ kind: "epoch", epoch: claim.epoch, cause });
    this.#continueLog();
  }

  /** Handles a later state of this cluster's log that another replica sent. */
  receiveFromReplica(head: Head): void {
    const own = this.#epoch;
    if (own !== undefined && head.mark.epoch < own.epoch) {
      this.#continueLog();
      return;
    }
    // If two replicas act as the leader, the one with the earlier epoch stops signing.
    if (own !== undefined && head.mark.epoch > own.epoch) this.#stopSigning();
    this.receiveOwnHead(head);
  }

  /**
   * Handles a head of this cluster that a peer holds. If another process signed it in the same or a later epoch, the leader
   * claims a higher epoch.
   */
  receiveOwnHead({ mark, instanceUid }: Pick<Head, "mark" | "instanceUid">): void {
    const own = this.#epoch;
    const isOfThisCluster = instanceUid === this.#parts.self.instanceUid;
    if (mark.epoch >= EPOCH_STOLEN) {
      this.#reportStolenKey(mark.epoch);
      return;
    }
    const isOfThisProcess = mark.epoch === own?.epoch && mark.nonce === own.nonce;
    if (own !== undefined && (mark.epoch < own.epoch || isOfThisProcess)) return;
    if (!this.#parts.isLeader()) {
      if (mark.epoch > this.#seenEpoch) this.#seenEpoch = mark.epoch;
      if (isOfThisCluster) this.#stopSigning();
      return;
    }
    if (!isOfThisCluster) this.duplicateNoticed();
    if ((this.claims.wantedEpoch ?? 0n) > mark.epoch) return;
    const epoch = mark.epoch + 1n;
    if (isOfThisCluster) this.claims.overtake(epoch, "A peer has a later head of this cluster");
    else if (this.#idConflicts.takeClaim())
      this.claims.start(
        epoch,
        `Another cluster with the same id signed a later head (instance ${instanceUid})`,
      );
    else this.#backOff(epoch, instanceUid);
  }

  /** Call it at each sign that another cluster uses this cluster's id. A pause because of that cluster then continues. */
  duplicateNoticed(): void {
    const restMs = this.#idConflicts.extendPause();
    if (restMs !== undefined) this.claims.postpone(restMs);
  }

  /** Applies `spec.minEpoch` of this cluster's ClusterSetMember. */
  raiseEpoch(minEpoch: bigint): void {
    const epoch = this.claims.wantedEpoch ?? this.#epoch?.epoch;
    if (epoch === undefined || epoch >= minEpoch) return;
    this.claims.start(minEpoch, "spec.minEpoch of this cluster's ClusterSetMember requires it");
  }

  /** Signs the head again at once, with a later beacon and the current certificate. */
  renewHead(): void {
    if (this.#epoch !== undefined) this.#signAgain();
  }

  /**
   * Removes tombstones that all members have seen, and those that are too old.
   * @param ackedByAll the version that all members have acknowledged
   */
  forgetTombstones(ackedByAll: Version | undefined): void {
    const { nowMs, limits } = this.#context;
    const { store } = this.#parts;
    const own = store.logOf(store.self);
    if (own === undefined || !this.#isNumbering) return;
    const { epoch, seq } = own.head.head.mark;
    this.#tombstoneAges.add({ epoch, seq }, nowMs);
    const upTo = later(ackedByAll, this.#tombstoneAges.newestBefore(nowMs - limits.tombstoneMs));
    if (own.tree.tombstones > 0 && upTo !== undefined && store.forgetOwnTombstones(upTo))
      this.#gcFloor = upTo;
  }

  /** Continues the numbering of the stored log, which another process may have signed. */
  #continueLog(): void {
    const { store, isLeader } = this.#parts;
    const last = store.logOf(store.self)?.head.head;
    this.#continues = last && { epoch: last.mark.epoch, seq: last.mark.seq, nonce: last.mark.nonce };
    this.#seq = last?.mark.seq ?? 0n;
    this.#gcFloor = last?.gcFloor;
    if (this.#isComplete && this.#isNumbering && store.hasUnflushed && isLeader()) {
      this.#flush(); // Do not sign the stored state first: peers may already hold a later one.
      return;
    }
    if (last !== undefined || !this.#isComplete) this.#signAgain();
    this.published();
  }

  /** Claims an epoch after all epochs that this replica has seen, because the Kubernetes API may have lost the latest one. */
  #claimFirst(cause: string): void {
    const { store } = this.#parts;
    const logged = store.markOf(store.self)?.epoch ?? 0n;
    this.claims.start((logged > this.#seenEpoch ? logged : this.#seenEpoch) + 1n, cause);
  }

  #stopSigning(): void {
    this.#epoch = undefined;
    this.#signOfLife = undefined;
    this.#nextBeacon.clear();
  }

  /** Stops signing for a while, because another cluster keeps signing with this cluster's id. */
  #backOff(atLeast: bigint, instanceUid: string): void {
    this.#stopSigning();
    this.#isNumbering = false;
    this.#nextFlush.clear();
    this.claims.startAfter(
      this.#idConflicts.startPause(instanceUid),
      atLeast,
      "Another cluster uses the same id",
    );
    const message = `Another cluster (instance ${instanceUid}) uses this cluster's id: change the id of one of them`;
    this.#parts.refusals.add(this.#parts.store.self, "DuplicateClusterId", message);
  }

  #reportStolenKey(epoch: bigint): void {
    const remedy =
      "issue a new certificate, then set spec.certificatesNotBefore of this cluster's ClusterSetMember in all others";
    const message = `An attacker signed epoch ${epoch} with this cluster's key: ${remedy}`;
    this.#parts.refusals.add(this.#parts.store.self, "KeyStolen", message);
  }

  #flush(): void {
    const { store, isLeader, stallBypass } = this.#parts;
    const { nowMs, limits, counters, outbox } = this.#context;
    if (this.#epoch === undefined || !this.#isNumbering) return;
    if (!isLeader()) {
      this.#nextFlush.set(nowMs + limits.flushMs); // The Lease has just expired, and may be renewed.
      return;
    }
    store.lead(this.#context.wallMs);
    if (!store.hasUnflushed && store.logOf(store.self) !== undefined) return;
    this.#seq += 1n;
    const version = { epoch: this.#epoch.epoch, seq: this.#seq };
    const services = store.flushOwn(version, (tree) => this.#sign(tree));
    this.#flushRate.flushed(nowMs, services.length);
    this.#headChanged();
    counters.event("flush");
    this.flushes.add(version, nowMs);
    stallBypass.flushed(version);
    outbox.add({ kind: "signed", services });
  }

  /** Signs the same records with a later beacon. */
  #signAgain(): void {
    const { store } = this.#parts;
    const own = store.logOf(store.self);
    if (own !== undefined) store.renewOwn(this.#sign(own.tree));
    else this.#signOfLife = this.#sign(HashTree.empty, "rebuilding");
    this.#headChanged();
  }

  #headChanged(): void {
    const { membership, dissemination } = this.#parts;
    const intervalMs = beaconMs(this.#context.limits, membership.count);
    this.#nextBeacon.set(this.#context.nowMs + this.#context.jitter(intervalMs));
    dissemination.ownHeadChanged();
  }

  #sign(tree: HashTree, phase?: "rebuilding"): VerifiedHead {
    const { self, identity, ownMember } = this.#parts;
    const { state, drainSeconds } = ownMember.record;
    this.#beaconCount += 1n;
    return signHead(identity(), {
      clusterset: self.clusterset,
      cluster: self.cluster,
      instanceUid: self.instanceUid,
      scope: "",
      mark: { ...this.#epoch!, seq: this.#seq, beacon: this.#beaconCount },
      ...(this.#continues && { continues: this.#continues }),
      ...(this.#gcFloor && { gcFloor: this.#gcFloor }),
      count: tree.live,
      root: tree.root(),
      phase: phase ?? PHASES[state],
      drainSeconds,
    });
  }
}

function later(a: Version | undefined, b: Version | undefined): Version | undefined {
  if (a === undefined || b === undefined) return a ?? b;
  return compareVersions(a, b) > 0 ? a : b;
}
