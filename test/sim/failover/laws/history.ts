/** A random history as plain data, so that several runs can play the same one. It knows nothing about the daemon. */
import { DEFAULT_RULES, type FailoverRules } from "../../../../src/model/failover.ts";
import type { Finding } from "../../../../src/model/health.ts";
import { type ClusterId, parseClusterId } from "../../../../src/model/names.ts";
import type { Random } from "../../../../src/runtime/random.ts";
import { EAST, NORTH, WEST } from "../../../resolve/builders.ts";
import { between, pick } from "../../world/random.ts";
import { randomRules } from "../settings.ts";

export const SOUTH = parseClusterId("south");
export const RETURN_SECONDS = 120;
export const MAX_HOLD_SECONDS = 300;
/** `Freeze` covers the clusters that were lost within this time before the last one. */
export const SAME_OUTAGE_SECONDS = 60;

export interface Pod {
  readonly address: string;
  readonly zone: string;
  readonly state: "ready" | "unready" | "terminating";
  /** The node check of its cluster has marked it. */
  readonly isNodeDown?: boolean;
  /** What the health check of east has concluded about it. */
  readonly finding?: Pick<Finding, "cause" | "isRecovering" | "isSinceOutage"> | undefined;
}

export interface Cluster {
  readonly id: ClusterId;
  readonly region: string;
  /** The zones in which it has nodes. */
  readonly zones: readonly string[];
  readonly isExporter: boolean;
  /** Whether its export has a second port. */
  readonly hasAdminPort: boolean;
  /** Whether it is in another network, behind a load balancer. */
  readonly isFar: boolean;
  readonly weight: number | undefined;
  readonly pods: readonly Pod[];
  /** Since when its daemon is silent, in seconds of the history. */
  readonly silentSince?: number | undefined;
  /** What the health check of east has concluded about the path to its pods. */
  readonly path?: "responsive" | "unresponsive" | undefined;
  readonly drain?: "cluster" | "export" | undefined;
}

export interface State {
  /** East is the first, and has the clients. */
  readonly clusters: readonly Cluster[];
  readonly isPaused: boolean;
  readonly primary?: { readonly cluster: ClusterId; readonly term: number; readonly isCleared: boolean };
}

export interface Setup {
  readonly rules: FailoverRules | undefined;
  /** The annotation that limits the clusters of the attached Services. */
  readonly attachedClusters: string | undefined;
  readonly hasOutsideClients: boolean;
}

export function randomSetup(random: Random, ids: readonly ClusterId[]): Setup {
  const { probe: _, ...rules } = randomRules(random, ids);
  const initialMs = pick(random, [5, 5, 30, MAX_HOLD_SECONDS]) * 1_000;
  const inOrder = ids.toReversed().map((id) => ({ kind: "clusters", clusters: [id] }) as const);
  const shared = [{ kind: "clusters", clusters: ids.slice(0, 2) }] as const;
  const byZone = [{ kind: "sameZone" }, { kind: "clusters", clusters: ids.slice(-1) }] as const;
  const tiers = pick<FailoverRules["tiers"]>(random, [rules.tiers, rules.tiers, inOrder, shared, byZone]);
  const policy: FailoverRules = {
    ...rules,
    tiers,
    mode: pick(random, ["spill", "spill", "activePassive"] as const),
    weights: random() < 0.2 ? [{ cluster: pick(random, ids), weight: pick(random, [10, 300]) }] : [],
    recoveryDelay: { initialMs, maxMs: Math.max(initialMs, 60_000) },
    returnMs: pick(random, [RETURN_SECONDS, RETURN_SECONDS, RETURN_SECONDS, 0]) * 1_000,
    dns: DEFAULT_RULES.dns,
  };
  return {
    rules: random() < 0.12 ? undefined : policy,
    attachedClusters: random() < 0.15 ? pick(random, ids) : undefined,
    hasOutsideClients: random() < 0.3,
  };
}

export function randomStart(random: Random): State {
  const ids = [EAST, WEST, NORTH, SOUTH].slice(0, pick(random, [2, 2, 3, 3, 4]));
  const clusters = ids.map((id, at): Cluster => {
    const region = id === SOUTH ? "us" : "eu";
    const zones = pick(random, [["a"], ["a"], ["b"], ["a", "b"], ["a", "b"]]).map(
      (name) => `${region}-${name}`,
    );
    const isExporter = at < 2 || at < ids.length - 1 || random() < 0.6;
    const empty: Cluster = {
      id,
      region,
      zones,
      isExporter,
      hasAdminPort: random() < 0.25,
      isFar: at > 0 && random() < 0.15,
      weight: random() < 0.15 ? pick(random, [0, 30]) : undefined,
      pods: [],
    };
    return withNewPods(empty, between(random, 1, 8), "ready");
  });
  return { clusters, isPaused: false };
}

/** New pods get addresses that the cluster has not used lately, and are spread over its zones. */
export function withNewPods(cluster: Cluster, count: number, state: Pod["state"], firstHost = 1): Cluster {
  const network = [EAST, WEST, NORTH, SOUTH].indexOf(cluster.id) + 1;
  const added = Array.from({ length: count }, (_, at): Pod => {
    const host = firstHost + at;
    const address = `10.${network}.${Math.floor(host / 200)}.${(host % 200) + 1}`;
    return { address, zone: cluster.zones[host % cluster.zones.length]!, state };
  });
  return { ...cluster, pods: [...cluster.pods, ...added] };
}

/** Whether east reaches at most half of the members, itself included. */
export function isIsolated({ clusters }: State): boolean {
  return 2 * clusters.filter(({ silentSince }) => silentSince === undefined).length <= clusters.length;
}

export function describeState({ clusters, isPaused, primary }: State): string {
  const letterOf = ({ state, isNodeDown, finding }: Pod) =>
    state !== "ready" ? state[0] : isNodeDown ? "N" : finding ? finding.cause[0]!.toUpperCase() : "r";
  const parts = clusters.map(({ id, pods, silentSince, path, drain, isExporter }) =>
    [
      id,
      isExporter ? `"${pods.map(letterOf).join("")}"` : "",
      silentSince !== undefined && "silent",
      path,
      drain && `drained ${drain}`,
    ]
      .filter(Boolean)
      .join(" "),
  );
  return [...parts, isPaused && "paused", primary && !primary.isCleared && `primary ${primary.cluster}`]
    .filter(Boolean)
    .join(", ");
}
