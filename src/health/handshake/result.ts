import type { HostPort } from "../../model/network/host-port.ts";

/**
 * - `accepted`: a program listens.
 * - `refused`: the host answered with RST, so nothing listens.
 * - `rejected`: ICMP or a local rule ended the attempt. The cause is a firewall, a missing route or a missing host.
 * - `timedOut`: no response within the timeout.
 * - `unknown`: the attempt failed for a reason in this process. It is never evidence.
 */
export const RESULTS = ["accepted", "refused", "rejected", "timedOut", "unknown"] as const;
export type Result = (typeof RESULTS)[number];

/** No handshake waits longer than this. */
export const MAX_TIMEOUT_MS = 2_000;

/**
 * How long a socket can stay open without the server seeing a connection. After 1 s, TCP sends the SYN again. If the responses to both SYNs
 * then arrive together, the kernel completes the handshake.
 */
export const BEFORE_SECOND_SYN_MS = 900;

export interface HandshakeOptions {
  /** Sends the handshake from one of a few fixed source ports, so that it creates no new entry in conntrack, NAT tables or flow logs. */
  readonly reusesPort?: boolean;
  /** Keeps the socket open for this long, also after the timeout. */
  readonly waitMs?: number;
  /** Called if a handshake that has timed out is still accepted within `waitMs`. */
  readonly onLate?: () => void;
}

/** Tries one TCP handshake. Never rejects. */
export type Handshake = (address: HostPort, timeoutMs: number, options?: HandshakeOptions) => Promise<Result>;

export const RESULT_TEXTS: Readonly<Record<Result, string>> = {
  accepted: "responded",
  refused: "connection refused",
  rejected: "no route to host, or rejected by a firewall",
  timedOut: "connection timed out",
  unknown: "not tried",
};

const OWN_ERRORS: ReadonlySet<string | undefined> = new Set([
  "EMFILE",
  "ENFILE",
  "EADDRNOTAVAIL",
  "EAFNOSUPPORT",
  "EAGAIN",
  "ENOBUFS",
  "ENOMEM",
]);

/** Whether a socket failed because this process or its node lacks something. Such an error says nothing about the other side. */
export function isOwnError(code: string | undefined): boolean {
  return OWN_ERRORS.has(code);
}

export function resultOfError(code: string | undefined): Result {
  if (isOwnError(code)) return "unknown";
  if (code === "ETIMEDOUT") return "timedOut";
  return code === "ECONNREFUSED" || code === "ECONNRESET" ? "refused" : "rejected";
}

/** One handshake for the thread. `address` has 4 or 16 bytes. The socket stays open for `waitMs`, also after the timeout. */
export type ThreadRequest = readonly [
  id: number,
  address: readonly number[],
  port: number,
  timeoutMs: number,
  waitMs?: number,
  reusesPort?: boolean,
];
/**
 * The thread's result for one handshake.
 * - `mayHaveCompleted`: the server may have seen a connection, because the thread was paused or two SYN-ACKs arrived together.
 * - `isOpen`: the handshake has timed out, but its socket still waits for a late response. A second result follows.
 */
export type ThreadResult = readonly [id: number, result: Result, mayHaveCompleted: boolean, isOpen?: true];
/** A message from the thread. The first message says whether half-open handshakes work on this system. Later messages carry results. */
export type FromThread = boolean | readonly ThreadResult[];
