import type { HeadMark } from "../../src/model/member.ts";
import type { ClusterId } from "../../src/model/names.ts";
import { parseServiceName } from "../../src/model/names.ts";
import { HashTree, logRecord } from "../../src/store/hash-tree.ts";
import { heldOf, prefixOf } from "../../src/store/log-state.ts";
import { Store } from "../../src/store/store.ts";
import type { OwnIdentity } from "../../src/trust/identity.ts";
import { signHead } from "../../src/trust/signatures.ts";
import type { Delta, Held, LogId, SignedHead, WireRecord } from "../../src/wire/frames.ts";
import { ROOT_INDEX } from "../../src/wire/frames.ts";
import type { Head, VerifiedHead } from "../../src/wire/heads.ts";
import { exportState } from "../sim/world/exports.ts";
import { testIdentity } from "../support/test-identities.ts";

/** The log of another cluster: signs real records, and builds the frames that a test sends. */
export class Origin {
  readonly cluster: ClusterId;
  readonly log: LogId;
  readonly store: Store;
  instanceUid: string;
  serial = 1;
  epoch = 1n;
  nonce = "11".repeat(16);
  seq = 0n;
  beacon = 1n;
  readonly #clusterset: string;
  readonly #identity: OwnIdentity | undefined;

  /** @param options defaults: the clusterset and the certificates of these tests */
  constructor(
    cluster: ClusterId,
    options: { readonly clusterset?: string; readonly identity?: OwnIdentity } = {},
  ) {
    this.#clusterset = options.clusterset ?? "set";
    this.#identity = options.identity;
    this.cluster = cluster;
    this.log = { origin: cluster, scope: "" };
    this.store = new Store(cluster);
    this.instanceUid = `uid-of-${cluster}`;
  }

  get tree(): HashTree {
    return this.store.logOf(this.cluster)?.tree ?? HashTree.empty;
  }

  get mark(): HeadMark {
    return { epoch: this.epoch, nonce: this.nonce, seq: this.seq, beacon: this.beacon };
  }

  get held(): Held {
    return heldOf(this.log, this.store.logOf(this.cluster)!);
  }

  /** Exports services, each with a number of endpoints, and signs a head. */
  export(services: Readonly<Record<string, number>>): this {
    for (const [service, count] of Object.entries(services)) {
      const endpoints = Array.from({ length: count }, (_, number) => ({ number, ready: true }));
      this.store.publish(exportState(this.cluster, service, { port: 80, endpoints }));
    }
    return this.flush();
  }

  retract(service: string): this {
    this.store.retract(parseServiceName(service));
    return this.flush();
  }

  flush(): this {
    this.seq += 1n;
    this.store.flushOwn({ epoch: this.epoch, seq: this.seq }, (tree) => this.head(tree));
    return this;
  }

  head(tree = this.tree, changes: Partial<Omit<Head, "leafSha256">> = {}): VerifiedHead {
    return signHead(this.#identity ?? testIdentity(this.cluster, this.serial), {
      clusterset: this.#clusterset,
      cluster: this.cluster,
      instanceUid: this.instanceUid,
      scope: "",
      mark: this.mark,
      count: tree.live,
      root: tree.root(),
      phase: "complete",
      drainSeconds: 0,
      ...changes,
    });
  }

  signed(changes: Partial<Omit<Head, "leafSha256">> = {}): SignedHead {
    return this.head(this.tree, changes).signed;
  }

  /** Returns a delta with all records. */
  snapshot(changes: Partial<Delta> = {}): Delta {
    return this.#delta(
      [...this.tree.records()].filter(({ payload }) => payload !== undefined),
      changes,
    );
  }

  /** Returns a delta with exactly these records, under a head that covers them. */
  raw(records: readonly WireRecord[]): Delta {
    this.seq += 1n;
    const tree = HashTree.empty.with(records.map((record) => logRecord(record, this.mark)));
    return this.#delta(records, { head: this.head(tree).signed });
  }

  /** Returns a delta with the records that changed after a head. */
  after(from: HeadMark, changes: Partial<Delta> = {}): Delta {
    const { epoch, seq, nonce } = from;
    return this.#delta(this.tree.changedAfter(from), { from: { epoch, seq, nonce }, ...changes });
  }

  rootHashes() {
    const { epoch, seq } = this.mark;
    return {
      kind: "bucketHashes" as const,
      log: this.log,
      version: { epoch, seq },
      head: this.signed(),
      nodes: [{ index: ROOT_INDEX, children: this.tree.childHashes(ROOT_INDEX) }],
    };
  }

  heldAs(mark: HeadMark): Held {
    return { log: this.log, mark, rootPrefix: prefixOf(this.tree.root()) };
  }

  #delta(records: readonly WireRecord[], changes: Partial<Delta>): Delta {
    const { epoch, seq } = this.mark;
    return {
      kind: "delta",
      log: this.log,
      to: { epoch, seq },
      chunk: 0,
      records: records.map(({ key, payload }) => (payload === undefined ? { key } : { key, payload })),
      dropped: [],
      repair: false,
      completedBuckets: [],
      head: this.signed(),
      ...changes,
    };
  }
}
