import ipaddr from "ipaddr.js";
import { LRUCache } from "lru-cache";

import { ClientFilter, withoutZone } from "./client-filter.ts";

export interface RateLimitSettings {
  /** Maximum number of identical replies per second to one client network. It is also the maximum size of a burst. */
  readonly repliesPerSecond: number;
  /** Every n-th reply above the limit is sent truncated, so that real clients retry over TCP. With 0, all are dropped. */
  readonly slip: number;
  /** Address ranges without a limit, such as those of the cluster's resolvers. */
  readonly exempt: readonly string[];
}

type RateDecision = "send" | "truncate" | "drop";

/** Clients in the same /24 or /56 count as one network. */
const IPV4_PREFIX_BYTES = 3;
const IPV6_PREFIX_BYTES = 7;
/**
 * The table of (network, reply) pairs is a set-associative cache. A hash selects one of `SETS` sets. A set has `WAYS` entries,
 * and evicts its least recently used entry.
 */
const SETS = 2 ** 14;
const WAYS = 4;
const MAX_CACHED_CLIENTS = 4_096;

/**
 * Response rate limiting, which prevents reflection attacks: a limit for each pair of client network and reply (Vixie and
 * Schryver, ISC-TN-2012-1). It uses a fixed amount of memory.
 */
export class RateLimiter {
  readonly #settings: RateLimitSettings;
  readonly #exempt: ClientFilter;
  readonly #networks = new LRUCache<string, number>({ max: MAX_CACHED_CLIENTS });
  readonly #tags = new Int32Array(SETS * WAYS);
  readonly #allowances = new Float64Array(SETS * WAYS);
  readonly #seenMs = new Float64Array(SETS * WAYS).fill(Number.NEGATIVE_INFINITY);
  #overLimit = 0;

  constructor(settings: RateLimitSettings) {
    this.#settings = settings;
    this.#exempt = new ClientFilter(settings.exempt);
  }

  /**
   * @param client IP address, as the socket reports it
   * @param reply hash of the reply
   */
  decide(client: string, reply: number, nowMs: number): RateDecision {
    if (this.#exempt.has(client)) return "send";
    const tag = Math.imul(this.#networkOf(client) ^ reply, 0x9e3779b1) | 1;
    const at = this.#find(tag);
    const { repliesPerSecond, slip } = this.#settings;
    const isNew = this.#tags[at] !== tag;
    const earned = ((nowMs - this.#seenMs[at]!) * repliesPerSecond) / 1_000;
    const allowance = isNew ? repliesPerSecond : Math.min(repliesPerSecond, this.#allowances[at]! + earned);
    this.#tags[at] = tag;
    this.#seenMs[at] = nowMs;
    this.#allowances[at] = Math.max(0, allowance - 1);
    if (allowance >= 1) return "send";
    this.#overLimit += 1;
    return slip > 0 && this.#overLimit % slip === 0 ? "truncate" : "drop";
  }

  /** Finds the entry with this tag (a hash of network and reply), or else the least recently used entry of the tag's set. */
  #find(tag: number): number {
    const first = ((tag >>> 1) % SETS) * WAYS;
    let oldest = first;
    for (let at = first; at < first + WAYS; at += 1) {
      if (this.#tags[at] === tag) return at;
      if (this.#seenMs[at]! < this.#seenMs[oldest]!) oldest = at;
    }
    return oldest;
  }

  #networkOf(client: string): number {
    const known = this.#networks.get(client);
    if (known !== undefined) return known;
    const address = ipaddr.process(withoutZone(client));
    const prefixBytes = address.kind() === "ipv4" ? IPV4_PREFIX_BYTES : IPV6_PREFIX_BYTES;
    const network = hashBytes(address.toByteArray().slice(0, prefixBytes));
    this.#networks.set(client, network);
    return network;
  }
}

/** FNV-1a. */
function hashBytes(bytes: readonly number[]): number {
  let hash = 0x811c9dc5;
  for (const byte of bytes) hash = Math.imul(hash ^ byte, 0x01000193);
  return hash;
}
