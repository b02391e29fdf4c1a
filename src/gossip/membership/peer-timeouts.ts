import type { Context } from "../context/context.ts";
import { relayedMs } from "../context/limits.ts";
import type { WantedSessions } from "../overlay/wanted-sessions.ts";
import type { DetectorTimeouts } from "./failure-detector.ts";
import type { LocalHealth } from "./local-health.ts";
import type { Membership } from "./membership.ts";

/** Computes the current timeouts for the failure detectors of all peers. */
export class PeerTimeouts implements DetectorTimeouts {
  readonly #context: Context;
  readonly #health: LocalHealth;
  readonly #membership: Membership;
  readonly #wantedSessions: WantedSessions;

  constructor(context: Context, health: LocalHealth, membership: Membership, wantedSessions: WantedSessions) {
    this.#context = context;
    this.#health = health;
    this.#membership = membership;
    this.#wantedSessions = wantedSessions;
  }

  get localHealthMultiplier(): number {
    return this.#health.multiplier(this.#context.nowMs);
  }

  get relayedMs(): number {
    return relayedMs(this.#context.limits, this.#membership.count);
  }

  /**
   * Time until a peer that was never in contact counts as unreachable. Without a full mesh, it is at least `relayedMs`, because
   * most peers are then reached only through other clusters.
   */
  get unknownMs(): number {
    const { unknownMs } = this.#context.limits;
    return this.#wantedSessions.isMesh ? unknownMs : Math.max(unknownMs, this.relayedMs);
  }
}
