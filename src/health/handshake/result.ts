import type { HostPort } from "../../model/network/host-port.ts";

/**
 * - `accepted`: a program listens.
 * - `refused`: the host answered with RST, so nothing listens.
 * - `rejected`: ICMP or a local rule ended the attempt. The cause is a firewall, a missing route or a missing host.
 * - `silent`: no response within the timeout.
 * - `unknown`: the attempt failed for a reason in this process. It is never evidence.
 */
export const RESULTS = ["accepted", "refused", "rejected", "silent", "unknown"] as const;
export type Result = (typeof RESULTS)[number];

/** Tries one TCP handshake. Never rejects. */
export type Handshake = (address: HostPort, timeoutMs: number) => Promise<Result>;

export const RESULT_TEXTS: Readonly<Record<Result, string>> = {
  accepted: "responded",
  refused: "connection refused",
  rejected: "no route to host, or rejected by a firewall",
  silent: "connection timed out",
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
  if (code === "ETIMEDOUT") return "silent";
  return code === "ECONNREFUSED" || code === "ECONNRESET" ? "refused" : "rejected";
}

/** One handshake for the thread. `address` has 4 or 16 bytes. */
export type ThreadRequest = readonly [
  id: number,
  address: readonly number[],
  port: number,
  timeoutMs: number,
];
/** `isLate`: the thread was paused, so the kernel may have completed the handshake. */
export type ThreadResult = readonly [id: number, result: Result, isLate: boolean];
/** The first message of the thread is whether it works. All others are results. */
export type FromThread = boolean | readonly ThreadResult[];
