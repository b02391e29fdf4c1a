/** Converts between the sizes of a result and those that another process can continue with. */
import type { FailoverRules } from "../../model/failover.ts";
import type { ImportedCluster, SizeInput } from "../../model/imported-service.ts";
import type { ClusterId, ServiceName } from "../../model/names.ts";
import type { ClusterSize, SizeState, SizeView, StoredSize } from "../../model/recovery.ts";
import { hashText } from "../selection/hash.ts";
import { countReadyPods } from "../table/compact-endpoints.ts";

/** Whether a new process would find another size. It finds that of a dead cluster whose pods are still listed as ready. */
export function isWorthStoring(cluster: ImportedCluster): boolean {
  const { size } = cluster;
  if (size === undefined) return false;
  if (size.phase === "returning" || size.former) return true;
  return size.pods !== size.present || size.pods !== countReadyPods(cluster);
}

/** Leaves out what changes with each step of a rollout, and what a new process finds from the size and the pods. */
export function toStored(
  service: ServiceName,
  view: SizeView,
  { cluster, size }: ImportedCluster,
  wallOffsetMs: number,
): StoredSize {
  const { phase, pods, counted, present, fade, former, policy } = size!;
  const key = { cluster, service, view, pods };
  const isDerivable = phase === "steady" || (phase === "short" && present >= pods);
  if (isDerivable && !fade && !former) return { ...key, phase: "steady" };
  const hasFaded = fade && ("sinceMs" in fade || fade.pausedAfterMs > 0);
  const times = shiftTimes({ fade: hasFaded ? fade : undefined, former }, wallOffsetMs);
  return { ...key, phase: phase === "out" ? "returning" : phase, counted, policy, ...times };
}

/** Whether the cluster has enough pods for a stored size, and needs them. A new process then ignores the rest of the entry. */
export function isStillTrue({ pods }: StoredSize, cluster: ImportedCluster): boolean {
  const { size } = cluster;
  if (size === undefined) return countReadyPods(cluster) === pods;
  return size.phase === "steady" && size.pods === pods && size.counted === pods && !size.fade && !size.former;
}

/**
 * Chooses between the size of the last result and a stored one. A size from another policy is no history.
 * @param working the working pods of the last result
 */
export function chooseHistory(
  last: ClusterSize | undefined,
  cluster: ClusterId,
  policy: number,
  working: number,
  input: SizeInput,
): SizeState | undefined {
  const own = last?.policy === policy ? last : undefined;
  const stored = findStoredSize(cluster, policy, input);
  if (stored === undefined || !knowsMore(stored, own)) return own;
  const { phase, pods, counted = Math.min(pods, working) } = stored;
  return { phase, pods, counted, ...shiftTimes(stored, -input.wallOffsetMs, input.nowMs) };
}

export function findStoredSize(cluster: ClusterId, policy: number, input: SizeInput): StoredSize | undefined {
  const stored = input.stored?.get(cluster);
  return (stored?.policy ?? policy) === policy ? stored : undefined;
}

/** A process that has started after a failure has seen fewer pods, or has not seen them fail. */
function knowsMore(stored: StoredSize, own: SizeState | undefined): boolean {
  if (own === undefined || stored.pods > own.pods) return true;
  return stored.pods === own.pods && own.phase === "steady" && stored.phase !== "steady";
}

/** @param latestMs later times come from a clock that was set back, and are lowered to this one */
function shiftTimes(
  { fade, former }: Pick<SizeState, "fade" | "former">,
  byMs: number,
  latestMs = Number.POSITIVE_INFINITY,
): Pick<SizeState, "fade" | "former"> {
  const shift = (atMs: number) => Math.min(atMs + byMs, latestMs);
  return {
    fade: fade && "sinceMs" in fade ? { sinceMs: shift(fade.sinceMs) } : fade,
    former: former && { pods: former.pods, sinceMs: shift(former.sinceMs) },
  };
}

const hashes = new WeakMap<FailoverRules, number>();

/** Identifies the settings that say where traffic goes. An edit of these applies at once, so it ends all returns. */
export function policyHash(rules: FailoverRules): number {
  return hashes.getOrInsertComputed(rules, ({ tiers, after, mode, minReady, overprovisioning, weights }) =>
    hashText(JSON.stringify([tiers, after, mode, minReady, overprovisioning, weights])),
  );
}
