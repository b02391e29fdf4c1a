import type { ImportedCluster } from "../../../src/model/imported-service.ts";
import type { ClusterSize } from "../../../src/model/recovery.ts";
import type { Observation, Pods } from "../../../src/resolve/return/observe-pods.ts";
import type { Candidate } from "../../../src/resolve/selection/plan.ts";
import { toEndpoints } from "../../daemon/resolver/return-fixture.ts";
import { EAST, makeState, resolve } from "../builders.ts";

export const NOW_MS = 1_000_000;
export const SIX = { phase: "steady", pods: 6, counted: 6 } as const;

/** @param pods as for `toEndpoints` */
export function makeCluster(pods: string, more: Partial<ImportedCluster> = {}): ImportedCluster {
  return { ...resolve([makeState(EAST, {}, toEndpoints(pods, 1))]).clusters[0]!, ...more };
}

export function makeCandidate(imported: ImportedCluster, more: Partial<Candidate> = {}): Candidate {
  return {
    imported,
    eligibility: { kind: "serving" },
    policyTier: { index: 0, title: "first" },
    weight: 1,
    ...more,
  };
}

export function makeSize(more: Partial<ClusterSize> = {}): ClusterSize {
  return { ...SIX, policy: 7, present: 6, expected: 6, ...more };
}

/** `3/6` are three working pods of six. */
export function parsePods(text: string): Pods {
  const [working, present] = text.split("/").map(Number);
  return { working: working!, present: present! };
}

/** @param pods those before and now, such as `6/6 3/6`, or one value if they have not changed */
export function makeObservation(
  size: Partial<Observation["size"]>,
  pods: string,
  more: Partial<Observation> = {},
): Observation {
  const [before, now = before] = pods.split(" ").map(parsePods);
  const rest = {
    failed: 0,
    deleted: 0,
    isFailureCertain: true,
    use: "normal",
    weight: 1,
    lacksHistory: false,
  } as const;
  return { size: { ...SIX, ...size }, before: before!, now: now!, ...rest, ...more };
}

/** Removes the fields that are undefined. */
export function defined<T>(value: T): T {
  return JSON.parse(JSON.stringify(value));
}
