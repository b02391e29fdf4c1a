import { isDeepStrictEqual } from "node:util";
import { DEFAULT_WEIGHT, type Failover } from "../../model/failover.ts";
import type { ImportedCluster, ImportedService } from "../../model/imported-service.ts";
import { primaryOf } from "../../model/term.ts";
import { eligibilityText, policyText } from "../traffic/failover-text.ts";

/** An administrator's change of a policy, a primary, a drain or a weight, which can move traffic. */
export interface PolicyChange {
  readonly text: string;
  /** Whether traffic leaves the cluster or returns to it. `order`: the change concerns all clusters. */
  readonly effect: "leaves" | "returns" | "order";
}

export function findPolicyChanges(before: ImportedService, after: ImportedService): readonly PolicyChange[] {
  const ofRules = findTermChange(before, after) ?? findRulesChange(before.failover, after.failover);
  const ofClusters = pairClusters(before, after).flatMap(findClusterChange);
  return ofRules === undefined ? ofClusters : [{ text: ofRules, effect: "order" }, ...ofClusters];
}

/** Whether a cluster moved to another tier of the failover policy, for example because its labels or round-trip time changed. */
export function hasTierChanged(before: ImportedService, after: ImportedService): boolean {
  return pairClusters(before, after).some(
    ({ was, now }) => was.policyTier && now.policyTier && was.policyTier.index !== now.policyTier.index,
  );
}

/** Whether a drain or weight only seems to have changed: this daemon lost the value in a restart, and has received it again. */
export function isRelearnedAfterRestart(before: ImportedService, after: ImportedService): boolean {
  return pairClusters(before, after).some(
    (pair) => pair.was.version === undefined && !pair.was.own && findClusterChange(pair).length > 0,
  );
}

interface ClusterPair {
  readonly was: ImportedCluster;
  readonly now: ImportedCluster;
}

function pairClusters(before: ImportedService, after: ImportedService): readonly ClusterPair[] {
  return after.clusters.flatMap((now) => {
    const was = before.clusters.find(({ cluster }) => cluster === now.cluster);
    return was === undefined ? [] : [{ was, now }];
  });
}

export function findTermChange(before: ImportedService, after: ImportedService): string | undefined {
  const [was, is] = [before, after].map(({ terms }) => primaryOf(terms?.followed));
  if (was === is) return undefined;
  return is === undefined
    ? `${was} is no longer the primary`
    : `${is} is the primary, with term ${after.terms?.followed?.term}`;
}

function findRulesChange(before: Failover | undefined, after: Failover | undefined): string | undefined {
  const [was, is] = [policyText(before), policyText(after)];
  if (was !== is) return is === undefined ? `${was} no longer applies` : `${is} applies now`;
  if (is === undefined || isDeepStrictEqual(before?.rules, after?.rules)) return undefined;
  return `${is} was changed`;
}

function findClusterChange({ was, now }: ClusterPair): readonly PolicyChange[] {
  const { cluster, eligibility, weight = DEFAULT_WEIGHT } = now;
  if (isRestricted(was) !== isRestricted(now)) {
    const effect = isRestricted(now) ? "leaves" : "returns";
    return [{ text: `${cluster} ${eligibilityText(eligibility) || "is back in use"}`, effect }];
  }
  const isWeightless = weight === 0;
  if (isWeightless === ((was.weight ?? DEFAULT_WEIGHT) === 0)) return [];
  return [{ text: `${cluster} has weight ${weight}`, effect: isWeightless ? "leaves" : "returns" }];
}

export function isRestricted({ eligibility }: ImportedCluster): boolean {
  return eligibility?.kind === "draining" || eligibility?.kind === "maintenance";
}
