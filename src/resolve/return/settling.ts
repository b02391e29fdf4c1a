/** How a size follows scaling. All times are monotonic, ms. */
import type { PodsSince, SizePhase, SizeState } from "../../model/recovery.ts";
import type { Observation, Pods } from "./observe-pods.ts";

/** Another number of pods becomes the size once it has lasted this long. The surge of a rollout does not. */
export const SETTLE_MS = 60_000;

/** Adopts the number that has lasted long enough. @param pods those of the last observation */
export function settle(size: SizeState, pods: Pods, nowMs: number): SizeState {
  const due = size.settling?.findLast(({ sinceMs }) => nowMs - sinceMs >= SETTLE_MS);
  if (due === undefined) return size;
  const settling = size.settling!.filter(({ sinceMs }) => sinceMs > due.sinceMs);
  return { ...size, pods: due.pods > size.pods ? due.pods : countNeeded(size, pods), settling };
}

export function nextSettling(
  observation: Observation,
  ofTier: SizePhase,
  nowMs: number,
): SizeState["settling"] {
  const { size, now, use } = observation;
  const pods = countNeeded(size, now);
  // While a tier lacks pods, new ones replace those, and raise no size.
  if (pods > size.pods)
    return ofTier === "short" || ofTier === "returning" ? undefined : whileGrowing(observation, nowMs);
  if (pods === size.pods || use !== "normal") return undefined;
  // The time begins again with each new low, so that evictions one by one keep the size.
  const low = size.settling?.find((each) => each.pods <= pods);
  return [low ?? { pods, sinceMs: nowMs }];
}

function countNeeded({ pods, counted }: SizeState, { working }: Pods): number {
  return Math.max(working, Math.min(pods, counted));
}

/**
 * Keeps the oldest number above the size and the newest one, so that constant changes do not keep the size from rising. A deleted pod
 * lowers both, because an added pod may only have been its replacement.
 */
function whileGrowing({ size, now, deleted }: Observation, nowMs: number): readonly PodsSince[] {
  const lasting = (size.settling ?? [])
    .map(({ pods, sinceMs }) => ({ pods: Math.min(pods - deleted, now.working), sinceMs }))
    .filter(({ pods }) => pods > size.pods);
  return lasting.at(-1)?.pods === now.working
    ? lasting
    : [...lasting.slice(0, 1), { pods: now.working, sinceMs: nowMs }];
}
