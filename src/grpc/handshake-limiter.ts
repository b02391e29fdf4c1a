import ipaddr from "ipaddr.js";
import { LRUCache } from "lru-cache";
import { randomSample } from "../gossip/overlay/random-sample.ts";
import { type Random, systemRandom } from "../runtime/random.ts";
import type { GrpcLimits } from "./grpc-limits.ts";

/** A connection without a verified identity. */
export interface PendingConnection {
  /** See {@link addressGroup}. */
  readonly group: string;
}

const FAILURE_WINDOW_MS = 60_000;
/** Maximum number of address groups whose failures are recorded. Each needs about 200 bytes. */
const MAX_GROUPS = 4_096;

interface Failures {
  readonly sinceMs: number;
  count: number;
  lastStartMs: number;
}

/**
 * Limits the number of open TLS handshakes, and slows down addresses whose handshakes keep failing. Such an address is never
 * blocked, because a peer and an attacker can have the same address behind a load balancer or NAT. Its connections wait in a
 * queue instead. They leave the queue in random order, so that a peer need not wait for all connections of the attacker.
 */
export class HandshakeLimiter<Connection extends PendingConnection = PendingConnection> {
  readonly #limits: GrpcLimits;
  readonly #evict: (connection: Connection) => void;
  readonly #random: Random;
  readonly #started = new Set<Connection>();
  /** Connections of slowed addresses that wait for their handshake. */
  readonly #queued = new Set<Connection>();
  readonly #failures = new LRUCache<string, Failures>({ max: MAX_GROUPS });

  /** @param evict called for a connection that must be closed, because there are too many */
  constructor(limits: GrpcLimits, evict: (connection: Connection) => void, random: Random = systemRandom) {
    this.#limits = limits;
    this.#evict = evict;
    this.#random = random;
  }

  get pendingCount(): number {
    return this.#started.size + this.#queued.size;
  }

  get hasQueued(): boolean {
    return this.#queued.size > 0;
  }

  /** @returns whether the handshake may start now; if not, {@link startQueued} returns the connection later */
  start(connection: Connection, nowMs: number): boolean {
    const isGroupQueued = [...this.#queued].some(({ group }) => group === connection.group);
    if (!isGroupQueued && this.#mayStart(connection.group, nowMs)) {
      this.#recordStart(connection, nowMs);
      return true;
    }
    this.#add(this.#queued, connection);
    return false;
  }

  /** Returns the queued connections whose handshake may start now: one of each address. */
  startQueued(nowMs: number): readonly Connection[] {
    const groups = Map.groupBy(this.#queued, ({ group }) => group);
    const next = [...groups]
      .filter(([group]) => this.#mayStart(group, nowMs))
      .flatMap(([, connections]) => randomSample(this.#random, connections, 1));
    for (const connection of next) {
      this.#queued.delete(connection);
      this.#recordStart(connection, nowMs);
    }
    return next;
  }

  succeeded(connection: Connection): void {
    this.#started.delete(connection);
  }

  /**
   * Call it when a connection closes. If the handshake of the connection started and did not succeed, it counts as a failure.
   * Evicted connections do not count.
   */
  closed(connection: Connection, nowMs: number): void {
    this.#queued.delete(connection);
    if (!this.#started.delete(connection)) return;
    const failures = this.#failuresOf(connection.group, nowMs);
    if (failures === undefined) {
      this.#failures.set(connection.group, { sinceMs: nowMs, count: 1, lastStartMs: -Infinity });
    } else {
      failures.count += 1;
    }
  }

  #recordStart(connection: Connection, nowMs: number): void {
    const failures = this.#failuresOf(connection.group, nowMs);
    if (failures !== undefined && this.#isSlowed(failures)) failures.lastStartMs = nowMs;
    this.#add(this.#started, connection);
  }

  #mayStart(group: string, nowMs: number): boolean {
    const failures = this.#failuresOf(group, nowMs);
    if (failures === undefined || !this.#isSlowed(failures)) return true;
    return nowMs - failures.lastStartMs >= this.#limits.slowedHandshakeMs;
  }

  #isSlowed({ count }: Failures): boolean {
    return count >= this.#limits.maxFailuresPerMinute;
  }

  #failuresOf(group: string, nowMs: number): Failures | undefined {
    const failures = this.#failures.get(group);
    return failures !== undefined && nowMs - failures.sinceMs < FAILURE_WINDOW_MS ? failures : undefined;
  }

  /** Adds a connection to the set. If the set is full, first evicts a random connection of the address that has the most. */
  #add(connections: Set<Connection>, connection: Connection): void {
    if (connections.size >= this.#limits.maxHandshakes) {
      const groups = [...Map.groupBy(connections, ({ group }) => group).values()];
      const busiest = groups.reduce((a, b) => (b.length > a.length ? b : a));
      for (const evicted of randomSample(this.#random, busiest, 1)) {
        connections.delete(evicted);
        this.#evict(evicted);
      }
    }
    connections.add(connection);
  }
}

/** Key for limits per client: the IPv4 address, or the /64 of an IPv6 address, because one client can use all of a /64. */
export function addressGroup(remoteAddress: string): string {
  if (!ipaddr.isValid(remoteAddress)) return "unknown";
  const address = ipaddr.process(remoteAddress); // Converts IPv4-mapped IPv6 addresses to IPv4.
  return address.kind() === "ipv4"
    ? address.toString()
    : `${Buffer.from(address.toByteArray().slice(0, 8)).toString("hex")}/64`;
}
