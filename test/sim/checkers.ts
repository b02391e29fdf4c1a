import assert from "node:assert/strict";
import type { Note } from "../../src/gossip/context/effects.ts";
import type { HeadMark } from "../../src/model/member.ts";
import type { ClusterId, ServiceName } from "../../src/model/names.ts";
import { HashTree } from "../../src/store/hash-tree.ts";
import { compareMarks, type LogState } from "../../src/store/log-state.ts";
import type { Store } from "../../src/store/store.ts";
import type { Head } from "../../src/wire/heads.ts";
import type { SimCluster } from "./world/cluster.ts";

/** A state of an origin's log. */
interface PublishedState {
  readonly atMs: number;
  /** The exports as text. Undefined if the store had changes that were not flushed yet. */
  readonly exported: string | undefined;
  readonly services: readonly ServiceName[];
}

/** Refusal reasons that only a bug or a malicious cluster can cause. */
const VIOLATION_REASONS = new Set([
  "BadSignature",
  "CertificateUnknown",
  "Equivocation",
  "FrameInvalid",
  "HeadInvalid",
  "OverQuota",
  "ProtocolViolation",
  "RecordInvalid",
  "RepairFailed",
  "RootMismatch",
  "TooManyFrames",
  "WrongCertificate",
  "WrongCluster",
]);
/** A core may take this number of steps per second, plus the number below for each cluster. Only an endless loop takes more. */
const MAX_STEPS_PER_SECOND = 2_000;
const MAX_STEPS_PER_CLUSTER = 400;
/**
 * Minimum time from a peer's last frame until it may be marked unreachable: the minimum suspicion timeout minus the clock
 * error.
 */
const MIN_SILENCE_MS = 450;

/**
 * Checks these rules after every step of every core, under all faults:
 * - A head is never replaced by an older one of the same origin, not even after a restart.
 * - An origin signs only one root in each version.
 * - The stored records and exports of an origin are identical to a state that the origin had.
 * - The root of a head matches the stored records.
 * - A visible service remains visible until its origin ends the export. A restart withdraws nothing.
 * - No cluster is found unreachable while its frames arrive.
 * - Clusters without bugs do not refuse each other for violations, and do not exchange frames endlessly.
 */
export class Checkers {
  /** States by origin and root. */
  readonly #history = new Map<string, PublishedState>();
  /** Signed roots by version, see {@link versionOf}. */
  readonly #roots = new Map<string, string>();
  /** When a new version with this root was last signed, by origin and root. */
  readonly #begunAtMs = new Map<string, number>();
  /** Calculated roots, by the hashes of their records. */
  readonly #rootCache = new Map<string, string>();
  readonly #seen = new WeakMap<Store, Map<string, LogState>>();
  /** The last time at which each service was not exported, by origin and service. Infinity if it is not exported now. */
  readonly #absentAtMs = new Map<string, number>();
  readonly #steps = new Map<SimCluster, { second: number; count: number }>();
  /** Names of malicious clusters. */
  readonly #malicious = new Set<string>();
  /** Names of clusters whose id a second cluster uses. */
  readonly #duplicated = new Set<string>();
  readonly #clusterCount: number;
  stepCount = 0;

  constructor(clusterCount: number) {
    this.#clusterCount = clusterCount;
  }

  /** Whether a cluster was malicious or used the id of another one. */
  get hasMaliciousOrDuplicate(): boolean {
    return this.#malicious.size + this.#duplicated.size > 0;
  }

  markMalicious(name: string): void {
    this.#malicious.add(name);
  }

  markDuplicated(name: string): void {
    this.#duplicated.add(name);
  }

  /** Must be called after each step of a core. */
  step(cluster: SimCluster, nowMs: number): void {
    this.stepCount += 1;
    this.#checkStepRate(cluster, nowMs);
    const store = cluster.store;
    if (store === undefined) return;
    for (const head of store.takeSigned()) this.#noteSigned(cluster, head, nowMs);
    const seen = this.#seen.get(store) ?? inheritedBy(cluster);
    this.#seen.set(store, seen);
    for (const origin of store.takeTouched()) {
      const state = store.logOf(origin);
      if (state === undefined) continue;
      const before = seen.get(origin);
      if (before === state) continue;
      seen.set(origin, state);
      const floor = before?.head.head.mark ?? cluster.floors.get(origin);
      checkOrder(`${cluster.name}'s head of ${origin}`, floor, state.head.head.mark);
      if (origin === cluster.cluster) {
        this.#record(cluster, store, state, nowMs);
        continue;
      }
      if (!this.#malicious.has(origin)) this.#checkSigned(cluster, state.head.head);
      if (before?.tree !== state.tree) this.#check(cluster, store, origin, before, state);
    }
  }

  /** Must be called before a cluster begins, changes or ends the export of a service. */
  changed(origin: ClusterId, service: string, wasExported: boolean, willBe: boolean, nowMs: number): void {
    if (!wasExported) this.#absentAtMs.set(`${origin} ${service}`, nowMs);
    if (!willBe) this.#absentAtMs.set(`${origin} ${service}`, Number.POSITIVE_INFINITY);
  }

  refused(cluster: SimCluster, { peer, reason, message }: Note & { kind: "refused" }): void {
    if ([cluster.name, peer].some((name) => this.#malicious.has(name)) || this.#duplicated.has(peer)) return;
    const failure = `${cluster.name} refused data from ${peer}: ${reason}: ${message}`;
    assert.ok(!VIOLATION_REASONS.has(reason), failure);
  }

  peerStateChanged(
    by: SimCluster,
    { cluster, from, to, cause }: Note & { kind: "peerState" },
    nowMs: number,
  ): void {
    const lastFrameAtMs = by.lastFrameAtMs.get(cluster);
    // A malicious cluster, or a cluster whose id is used twice, can be banned although it still sends frames.
    const canBeBanned = this.#duplicated.has(cluster) || this.#malicious.has(cluster);
    // A cluster whose own id is used twice may have received nothing but refusals since its start.
    const canBeRefused = from === "unknown" && this.#duplicated.has(by.cluster);
    if (to !== "unreachable" || lastFrameAtMs === undefined || canBeBanned || canBeRefused) return;
    const message = `${by.name} marked ${cluster} unreachable ${nowMs - lastFrameAtMs} ms after its last frame: ${cause}`;
    assert.ok(nowMs - lastFrameAtMs >= MIN_SILENCE_MS, message);
  }

  #checkSigned({ name }: SimCluster, head: Head): void {
    const { cluster, mark, root } = head;
    const message = `${name} accepted epoch ${mark.epoch}, seq ${mark.seq} of ${cluster}`;
    assert.equal(root, this.#roots.get(versionOf(head)), `${message}, which that cluster never signed`);
  }

  #noteSigned({ name }: SimCluster, head: Head, nowMs: number): void {
    const { cluster, mark, root } = head;
    const version = versionOf(head);
    if (!this.#roots.has(version)) this.#begunAtMs.set(`${cluster} ${root}`, nowMs);
    const known = this.#roots.get(version) ?? root;
    this.#roots.set(version, root);
    assert.equal(root, known, `${name} signed two different roots for epoch ${mark.epoch}, seq ${mark.seq}`);
  }

  #record(cluster: SimCluster, store: Store, { head }: LogState, atMs: number): void {
    const key = `${cluster.cluster} ${head.head.root}`;
    const exported = store.hasUnflushed ? undefined : exportsOf(store, cluster.cluster);
    const published = this.#history.get(key);
    if (exported === undefined && published !== undefined) this.#history.set(key, { ...published, atMs });
    else this.#history.set(key, { atMs, exported, services: [...store.servicesOf(cluster.cluster)] });
  }

  #check(
    cluster: SimCluster,
    store: Store,
    origin: ClusterId,
    before: LogState | undefined,
    { head, tree }: LogState,
  ): void {
    const where = `${cluster.name}'s copy of the log of ${origin}`;
    const root = this.#rootOf(tree);
    assert.equal(root, head.head.root, `${where} does not match its signed root`);
    if (this.#malicious.has(origin)) return;
    const published = this.#history.get(`${origin} ${root}`);
    assert.ok(published, `${where} has a state that the origin never had`);
    if (published.exported === undefined) return;
    const exported = exportsOf(store, origin);
    if (exported !== published.exported && exported === "[]" && hasLeft(origin, cluster)) return;
    assert.equal(exported, published.exported, `${where} has other exports than the origin had`);
    const publishedBefore = before && this.#history.get(`${origin} ${before.head.head.root}`);
    const begunAtMs = this.#begunAtMs.get(`${origin} ${root}`)!;
    if (publishedBefore?.exported !== undefined)
      this.#checkWithdrawn(where, origin, publishedBefore, { ...published, atMs: begunAtMs });
  }

  /** Calculates the root from the records alone. The result is cached by the hashes of the records. */
  #rootOf(tree: HashTree): string {
    const live = [...tree.records()].filter(({ payload }) => payload !== undefined);
    const hashes = live.map(({ keyHash, contentHash }) => keyHash + contentHash).join("");
    const root = this.#rootCache.get(hashes) ?? HashTree.empty.with(live).root();
    this.#rootCache.set(hashes, root);
    return root;
  }

  #checkWithdrawn(where: string, origin: ClusterId, before: PublishedState, now: PublishedState): void {
    if (this.#duplicated.has(origin)) return;
    // If two replicas are leaders at the same time, the later epoch replaces the other, even if its state is older.
    const sinceMs = Math.min(before.atMs, now.atMs);
    for (const service of before.services) {
      if (now.services.includes(service)) continue;
      const absentAtMs = this.#absentAtMs.get(`${origin} ${service}`) ?? Number.NEGATIVE_INFINITY;
      assert.ok(absentAtMs >= sinceMs, `${where} lost ${service}, which is still exported`);
    }
  }

  #checkStepRate(cluster: SimCluster, nowMs: number): void {
    const second = Math.floor(nowMs / 1_000);
    const steps = this.#steps.get(cluster) ?? { second, count: 0 };
    this.#steps.set(cluster, steps);
    if (steps.second !== second) Object.assign(steps, { second, count: 0 });
    steps.count += 1;
    const limit = MAX_STEPS_PER_SECOND + MAX_STEPS_PER_CLUSTER * this.#clusterCount;
    assert.ok(steps.count < limit, `${cluster.name} is in an endless loop`);
  }
}

/** The exports of a cluster that has left are hidden. */
function hasLeft(origin: ClusterId, { core }: SimCluster): boolean {
  return core!.members().some(({ cluster, verdict }) => cluster === origin && verdict === "left");
}

function inheritedBy({ inherited }: SimCluster): Map<string, LogState> {
  return new Map(inherited.map((state) => [state.head.head.cluster, state]));
}

function versionOf({ cluster, mark }: Head): string {
  return `${cluster} ${mark.epoch} ${mark.nonce} ${mark.seq}`;
}

/** Describes all exports of an origin in a store as text, without versions. */
export function exportsOf(store: Store, origin: ClusterId): string {
  const states = [...store.servicesOf(origin)].sort().flatMap((service) => {
    const state = store.stateOf(origin, service);
    return state === undefined ? [] : [{ record: state.record, endpoints: state.endpoints }];
  });
  return JSON.stringify(states);
}

function checkOrder(where: string, before: HeadMark | undefined, after: HeadMark): void {
  if (before === undefined) return;
  const order = compareMarks(after, before);
  assert.ok(
    order >= 0,
    `${where}: epoch ${after.epoch}, seq ${after.seq} after ${before.epoch}, ${before.seq}`,
  );
  const hasOtherNonce = after.epoch === before.epoch && after.nonce !== before.nonce;
  assert.ok(!hasOtherNonce, `${where}: epoch ${after.epoch} has two different nonces`);
}
