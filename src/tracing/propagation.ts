import type { ClusterId } from "../model/names.ts";
import { compareVersions, type Version } from "../model/record.ts";
import { type Histogram, HistogramCounter } from "../runtime/histogram.ts";

const BOUNDS_SECONDS = [0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10, 30, 60];
/** Maximum number of unacknowledged flushes per peer. Further flushes are not measured: the oldest already show the delay. */
const MAX_PENDING = 256;

/** A batch of changes to this cluster's exports, signed as one version and sent to the peers. Times are monotonic. */
export interface Flush {
  readonly version: Version;
  /** Time of the oldest change in this version. */
  readonly changedAtMs: number;
  readonly signedAtMs: number;
  /** Has an entry for each peer that was connected at the signing. The value is undefined until the peer acknowledges. */
  readonly ackedAtMs: Map<ClusterId, number | undefined>;
}

interface Peer {
  readonly pending: Flush[];
  readonly durations: HistogramCounter;
}

/** Measures the time until each peer acknowledges a flush. The work does not depend on the number of services in the flush. */
export class Propagation {
  readonly #peers = new Map<ClusterId, Peer>();

  signed(times: Omit<Flush, "ackedAtMs">, connected: Iterable<ClusterId>): Flush {
    const flush: Flush = { ...times, ackedAtMs: new Map() };
    for (const cluster of connected) {
      const peer = this.#peers.get(cluster) ?? {
        pending: [],
        durations: new HistogramCounter(BOUNDS_SECONDS),
      };
      this.#peers.set(cluster, peer);
      if (peer.pending.length >= MAX_PENDING) continue;
      peer.pending.push(flush);
      flush.ackedAtMs.set(cluster, undefined);
    }
    return flush;
  }

  /** An acknowledgement of a version also covers all earlier ones. */
  acknowledged(cluster: ClusterId, version: Version, nowMs: number): void {
    const peer = this.#peers.get(cluster);
    while (peer?.pending[0] !== undefined && compareVersions(peer.pending[0].version, version) <= 0) {
      const flush = peer.pending.shift()!;
      flush.ackedAtMs.set(cluster, nowMs);
      peer.durations.add((nowMs - flush.changedAtMs) / 1_000);
    }
  }

  forget(cluster: ClusterId): void {
    this.#peers.delete(cluster);
  }

  durations(): readonly { readonly peer: ClusterId; readonly seconds: Histogram }[] {
    return Array.from(this.#peers, ([peer, { durations }]) => ({ peer, seconds: durations.read() }));
  }
}
