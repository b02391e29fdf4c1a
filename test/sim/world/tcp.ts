import type { Delivery } from "../../../src/gossip/context/transport.ts";

const RETRANSMIT_MIN_MS = 200;

/**
 * Calculates how long packet loss delays a TCP packet. A lost packet is first sent again after two round trips (tail loss probe,
 * RFC 8985), then after the retransmission timeout, which doubles each time.
 * @param isLost whether the packet is lost if it is sent after this delay
 */
export function resentAfterMs(latencyMs: number, isLost: (afterMs: number) => boolean): number {
  let [afterMs, waitMs] = [0, 4 * latencyMs + 10];
  while (isLost(afterMs)) {
    afterMs += waitMs;
    waitMs = Math.max(2 * waitMs, RETRANSMIT_MIN_MS);
  }
  return afterMs;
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
