import type { Delivery } from "../../../src/gossip/context/transport.ts";

const RETRANSMIT_MIN_MS = 200;
/** Retransmission timeout before the first round trip is measured (RFC 6298). */
const SYN_TIMEOUT_MS = 1_000;
/** Packets between the TCP handshake and an open link: a round trip for TLS 1.3, and one for the stream. */
const PACKETS_AFTER_SYN = 4;

/**
 * Calculates how long packet loss delays a TCP packet. A lost packet is first sent again after two round trips (tail loss probe,
 * RFC 8985), then after the retransmission timeout, which doubles each time.
 * @param isLost called for each attempt to send the packet
 */
export function resentAfterMs(latencyMs: number, isLost: () => boolean): number {
  let [afterMs, waitMs] = [0, 4 * latencyMs + 10];
  while (isLost()) {
    afterMs += waitMs;
    waitMs = Math.max(2 * waitMs, RETRANSMIT_MIN_MS);
  }
  return afterMs;
}

/** Calculates the time from a dial until the link is open: three round trips, and the delays of lost packets. */
export function handshakeMs(latencyMs: number, isLost: () => boolean): number {
  let tookMs = 2 * latencyMs;
  for (let waitMs = SYN_TIMEOUT_MS; isLost() || isLost(); waitMs *= 2) tookMs += waitMs;
  for (let packet = 0; packet < PACKETS_AFTER_SYN; packet += 1)
    tookMs += latencyMs + resentAfterMs(latencyMs, isLost);
  return tookMs;
}

/** Models what the sender's kernel reports about one direction of a connection. A paused process does not affect it. */
export class Acknowledgements {
  #completeAtMs = 0;
  #timeoutAtMs = 0;

  /** @param arrivalMs infinity if the data or its acknowledgement cannot arrive */
  sent(nowMs: number, arrivalMs: number, latencyMs: number): void {
    // Linux first sends a tail loss probe, which it does not count, so the first timeout comes after twice the RTO.
    const timeoutMs = 2 * (RETRANSMIT_MIN_MS + 2 * latencyMs);
    if (this.#completeAtMs < Math.max(nowMs, this.#timeoutAtMs)) this.#timeoutAtMs = nowMs + timeoutMs;
    this.#completeAtMs = Math.max(this.#completeAtMs, arrivalMs + latencyMs);
  }

  reset(): void {
    this.#completeAtMs = 0;
  }

  at(nowMs: number): Delivery {
    if (nowMs >= this.#completeAtMs) return "acknowledged";
    return nowMs >= this.#timeoutAtMs ? "retransmitting" : "pending";
  }
}
