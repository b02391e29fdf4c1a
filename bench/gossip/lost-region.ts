import { GOSSIP_LIMITS } from "../../src/gossip/context/limits.ts";
import { loseRegion, REGION_COUNT } from "../../test/sim/lost-region.ts";
import { clusterNames, type SimulationOptions } from "../../test/sim/simulation.ts";
import { percentile } from "../support/demo.ts";
import { checkFigure } from "../support/goal.ts";

const MAX_SECONDS = { mesh: 5, hubs: 6.5, overlay: 6 };

/**
 * Simulates the failure of each region, each in a new clusterset. Prints how long it takes until all surviving clusters consider a failed
 * cluster unreachable. The simulator throws an error if a session ends because of a rate limit.
 * @param isOnce if true, only the first region fails, and `hasShortStart` is set to save CPU time
 */
export function measureLostRegion(
  count: number,
  hubCount: number,
  options: Partial<SimulationOptions>,
  isOnce = false,
): void {
  const hubs = hubCount > 0 && { hubs: clusterNames(hubCount) };
  const results = Array.from({ length: isOnce ? 1 : REGION_COUNT }, (_, region) =>
    loseRegion(count, region, { ...options, ...hubs, hasShortStart: isOnce }),
  );
  const seconds = results.flatMap(({ tookMs }) => tookMs).map((ms) => ms / 1_000);
  const [p50, p90] = [0.5, 0.9].map((rank) => percentile(seconds, rank).toFixed(1));
  const what = `lost region, ${count} clusters${hubs ? `, ${hubCount} hubs` : ""} (p50 ${p50} s, p90 ${p90} s), last`;
  const topology = hubs ? "hubs" : count > GOSSIP_LIMITS.meshMax ? "overlay" : "mesh";
  checkFigure(what, Math.max(...seconds), " s", { atMost: MAX_SECONDS[topology] });
  const mistakes = results.reduce((sum, { falseDemotions }) => sum + falseDemotions, 0);
  checkFigure("  demotions among the survivors", mistakes, "", { atMost: 0 });
}
