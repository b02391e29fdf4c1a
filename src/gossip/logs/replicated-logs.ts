import type { MemberPolicy, RestoredMember } from "../../model/member.ts";
import { byText, type ClusterId } from "../../model/names.ts";
import { type Evidence, LogSightings } from "../../store/export-age.ts";
import type { HeadOrder } from "../../store/head-order.ts";
import { heldOf, type LogQuota, type LogState } from "../../store/log-state.ts";
import type { Store } from "../../store/store.ts";
import type { Verifier } from "../../trust/identity.ts";
import { HeadVerifier, type KnownHeads } from "../../trust/signatures.ts";
import { equalBytes, sha256, toBytes } from "../../wire/binary.ts";
import { HELD_DIGEST_BYTES, type Held, type Hello, type LogId, type SignedHead } from "../../wire/frames.ts";
import type { Head, VerifiedHead } from "../../wire/heads.ts";
import type { Replicas } from "../connections/replicas.ts";
import type { Context } from "../context/context.ts";
import type { LinkPeer } from "../context/transport.ts";
import { Deltas } from "../log-sync/deltas.ts";
import type { Self } from "../membership/own-member.ts";
import { type HeadAllowance, HeadRate } from "./head-rate.ts";
import type { OwnLog } from "./own-log.ts";
import { SignerHistory } from "./signer-history.ts";

interface ReplicatedLogsParts {
  readonly self: Self;
  readonly store: Store;
  readonly ownLog: OwnLog;
  readonly replicas: Replicas;
  readonly verifier: Verifier;
  readonly policyOf: (cluster: ClusterId) => MemberPolicy;
  readonly knownHeads?: KnownHeads;
}

/**
 * Gives access to the stored logs. A log has all records of one cluster, which is called its origin. A head is the signed summary
 * of a log (proto/README.md, "Terms").
 */
export class ReplicatedLogs {
  readonly own: LogId;
  readonly deltas: Deltas;
  readonly heads: HeadVerifier;
  readonly signers = new SignerHistory();
  readonly #context: Context;
  readonly #parts: ReplicatedLogsParts;
  readonly #store: Store;
  readonly #headRates = new Map<ClusterId, HeadRate>();
  readonly #sightings = new LogSightings();

  constructor(context: Context, parts: ReplicatedLogsParts) {
    const { self, store, verifier, policyOf, knownHeads } = parts;
    this.own = { origin: store.self, scope: "" };
    this.deltas = new Deltas(context.limits.chunkBytes);
    this.#context = context;
    this.#parts = parts;
    this.#store = store;
    this.heads = new HeadVerifier({
      clusterset: self.clusterset,
      verifier,
      notBeforeMsOf: (cluster) => policyOf(cluster).certificatesNotBeforeMs,
      known: knownHeads,
    });
    // Load the logs that the store already has. This happens only in the simulator.
    for (const { head } of this.#states()) {
      this.heads.learn(head.certificate, context.wallMs);
      this.signers.headStored(head.head);
      this.#sightings.remember(head.head.cluster, undefined);
    }
  }

  get({ origin, scope }: LogId): LogState | undefined {
    return scope === "" ? this.#store.logOf(origin) : undefined;
  }

  isOwn({ cluster, scope }: Pick<Head, "cluster" | "scope">): boolean {
    return cluster === this.own.origin && scope === this.own.scope;
  }

  quotaOf({ origin }: LogId): LogQuota {
    return this.#store.quotaFor(origin, this.#parts.policyOf(origin).pinned);
  }

  orderOf(head: Head): HeadOrder {
    return this.#store.orderOf(head);
  }

  held(): Held[] {
    return this.#states().map((state) => heldOf({ origin: state.head.head.cluster, scope: "" }, state));
  }

  /** Returns a hash of all stored logs. It omits the beacon of each head, a counter that rises even if no record changes. */
  digest(): Uint8Array {
    const states = this.#states().sort((a, b) => byText(a.head.head.cluster, b.head.head.cluster));
    const parts = states.map(({ head: { head } }) => {
      const version = Buffer.alloc(16);
      version.writeBigUInt64BE(head.mark.epoch);
      version.writeBigUInt64BE(head.mark.seq, 8);
      return Buffer.concat([Buffer.from(`${head.cluster}\0${head.scope}\0`), version, toBytes(head.root)]);
    });
    return toBytes(sha256(Buffer.concat(parts))).subarray(0, HELD_DIGEST_BYTES);
  }

  /** Returns the newest head of a cluster's log. After a restart, this may be a head that was restored without its records. */
  newestHeadOf(cluster: ClusterId): VerifiedHead | undefined {
    const held = this.#store.logOf(cluster)?.head;
    const proof = held === undefined ? this.#store.proofOf(cluster) : undefined;
    if (proof === undefined) return held;
    const { head, signature, certificates } = proof;
    const [leaf, ...intermediates] = certificates;
    if (leaf === undefined) return undefined;
    const { wallMs } = this.#context;
    this.heads.learn({ leaf, intermediates }, wallMs);
    const result = this.heads.verify({ head, signature }, wallMs, { ignoreDates: true });
    return result.kind === "verified" && result.head.head.cluster === cluster ? result.head : undefined;
  }

  /** When the certificate expires that signed the stored head of a cluster; undefined without a trusted one. */
  signerNotAfterMs(cluster: ClusterId): number | undefined {
    const certificate = this.#store.logOf(cluster)?.head.certificate;
    if (certificate === undefined) return undefined;
    const { leaf, intermediates } = certificate;
    const found = this.#parts.verifier.identify(leaf, intermediates, this.#context.wallMs, {
      ignoreDates: true,
    });
    return found.kind === "identity" ? found.identity.notAfterMs : undefined;
  }

  /** Returns the `Hello` fields that send the peer the newest stored head of its own log. */
  headFor({ cluster, leaf }: LinkPeer): Pick<Hello, "yourHead" | "yourCertificate"> {
    const head = this.newestHeadOf(cluster);
    if (head === undefined) return {};
    const { signed, certificate } = head;
    const isOther = !equalBytes(certificate.leaf, leaf);
    return { yourHead: signed, ...(isOther && { yourCertificate: certificate }) };
  }

  /** Returns the `Hello` field that informs a new cluster that the clusterset already exists. */
  newMemberFlagFor(cluster: ClusterId): Pick<Hello, "isNewMember"> {
    const isNew = cluster !== this.own.origin && this.#sightings.isNewMember(cluster, this.#context.wallMs);
    return isNew ? { isNewMember: true } : {};
  }

  receiveHello({ certificate, yourHead, yourCertificate, isNewMember }: Hello): void {
    const { wallMs } = this.#context;
    if (isNewMember === true && this.#sightings.isJoining(wallMs)) this.#store.join(wallMs);
    this.heads.learn(certificate, wallMs);
    if (yourCertificate !== undefined) this.heads.learn(yourCertificate, wallMs);
    if (yourHead !== undefined) this.verifyOwnHead(yourHead);
  }

  /** Records which other clusters exist, from the list of logs that a peer holds. */
  receiveMentions(held: readonly Held[]): void {
    const others = held.map(({ log }) => log.origin).filter((origin) => origin !== this.own.origin);
    this.#sightings.mention(others, this.#context.wallMs);
  }

  /** Calls {@link receiveOwnHead} if the head has a valid signature and belongs to this cluster's own log. */
  verifyOwnHead(signed: SignedHead, mayCheck?: () => boolean): void {
    const result = this.heads.verify(signed, this.#context.wallMs, { ignoreDates: true, mayCheck });
    if (result.kind === "verified" && this.isOwn(result.head.head)) this.receiveOwnHead(result.head);
  }

  /** Handles a peer's copy of a head of this cluster's log. Passes it to {@link OwnLog} and to the other replicas. */
  receiveOwnHead(verified: VerifiedHead): void {
    this.#parts.ownLog.receiveOwnHead(verified.head);
    this.#parts.replicas.forwardOwnHead(verified);
  }

  /** Applies the rate limit for new heads of an origin. */
  takeHead({ origin }: LogId): HeadAllowance {
    const { limits, nowMs } = this.#context;
    const rate = this.#headRates.get(origin) ?? new HeadRate(limits, nowMs);
    this.#headRates.set(origin, rate);
    return rate.take(nowMs);
  }

  /** Call it about once a second for each connected cluster. */
  recordConnected(origin: ClusterId): void {
    this.#sightings.connected(origin, this.#context.wallMs);
  }

  /**
   * Records that a new state of an origin's log is accepted.
   * @param isCurrent whether it is the origin's newest state
   * @returns what is known about the age of the exports in that state, see `store/export-age.ts`
   */
  evidenceFor(origin: ClusterId, isCurrent: boolean): Evidence | undefined {
    if (origin === this.own.origin) return undefined;
    return this.#sightings.accept(origin, this.#context.wallMs, isCurrent);
  }

  restore({ cluster, lastHeardMs }: RestoredMember): void {
    this.#sightings.remember(cluster, lastHeardMs);
  }

  forget(origin: ClusterId): void {
    this.#headRates.delete(origin);
    this.signers.forget(origin);
  }

  #states(): LogState[] {
    return [...this.#store.origins()].map((origin) => this.#store.logOf(origin)!);
  }
}
