import type { RestartReason } from "./watch-expiry-and-errors.ts";

/** Counters and last state of one informer, for metrics and `/status`. */
export class WatchStats {
  version: string;
  lists = 0;
  /** Accepted watch requests. */
  watches = 0;
  readonly restarts = new Map<RestartReason, number>();
  bookmarks = 0;
  /** Events older than the cache: repeated, or from a server that was restored from a backup. */
  staleEvents = 0;
  /** Changes that the watch has missed and a later list has found. */
  repaired = 0;
  /** Errors thrown by `decode` or by a handler. */
  handlerErrors = 0;
  /** Monotonic time of the last list, event or bookmark. */
  lastHeardMs: number | undefined;
  /** Monotonic time at which the last complete list began. Periodic lists do not count: they may come from an outdated cache. */
  listedAtMs = Number.NEGATIVE_INFINITY;
  /** The resource version of the last complete list. */
  listedPosition = "";
  /** The last problem; undefined once a watch is accepted again. */
  problem: string | undefined;
  /** Whether the last problem was a missing permission. */
  isForbidden = false;
  /** The last sign that a watch did not deliver events correctly, with its wall-clock time. */
  fault: { readonly message: string; readonly atMs: number } | undefined;

  constructor(version: string) {
    this.version = version;
  }

  countRestart(reason: RestartReason): void {
    this.restarts.set(reason, (this.restarts.get(reason) ?? 0) + 1);
  }
}
