import { Context } from "../../../src/gossip/context/context.ts";
import { GOSSIP_LIMITS, type GossipLimits } from "../../../src/gossip/context/limits.ts";

export const WALL_MS = Date.UTC(2027, 0, 1);

/** A context for one part of the core. Its clocks start at 0 and {@link WALL_MS}, and each random number is 0.5. */
export class TimedContext extends Context {
  constructor(limits: Partial<GossipLimits> = {}) {
    super({ ...GOSSIP_LIMITS, ...limits }, () => 0.5, { nowMs: 0, wallMs: WALL_MS });
  }

  /** Runs each timer at its time. */
  advance(ms: number): void {
    const endMs = this.nowMs + ms;
    do {
      const nowMs = Math.max(this.nowMs, Math.min(this.timers.nextMs ?? endMs, endMs));
      this.at = { nowMs, wallMs: WALL_MS + nowMs };
      this.timers.runDue(nowMs);
    } while (this.nowMs < endMs);
  }
}
