import { DNS_SETTINGS } from "../config/dns-settings.ts";
import { TURN_BUDGET_MS } from "../runtime/event-loop.ts";
import type { TcpLimits } from "./sockets/tcp.ts";

export const MAX_TABLE_BYTES = 512 * 1_024 * 1_024;
/**
 * Size of the hash table for the names of all zones. It is filled to at most 70 %, which allows 1,468,000 names. A pod of a
 * headless service has one in each zone, and one for each address.
 */
export const SLOT_COUNT = 2 ** 21;

/** Limits that the options of the server can replace. */
export interface DnsLimits extends TcpLimits {
  /** Maximum size of a reply over UDP to a client with EDNS, 512 to 1232. */
  readonly maxUdpBytes: number;
  /** Maximum time for which the processing of changes blocks the main thread. */
  readonly sliceMs: number;
}

export const DNS_LIMITS: DnsLimits = {
  maxUdpBytes: DNS_SETTINGS.maxUdpAnswerBytes.fallback,
  sliceMs: TURN_BUDGET_MS,
  maxConnections: 1_000,
  maxConnectionsPerSource: 200,
  idleMs: 10_000,
  frameMs: 2_000,
  stallMs: 5_000,
};
