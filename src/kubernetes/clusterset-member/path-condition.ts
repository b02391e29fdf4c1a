import type { MemberView } from "../../model/member.ts";
import type { PathState, StoredPath } from "../../model/path.ts";
import { timeMs } from "../../text/json.ts";
import { type DesiredCondition, readConditions } from "../objects/conditions.ts";
import type { ClusterSetMemberObject } from "../objects/types.ts";

const TYPE = "PodsReachable";
/** Replaces the reason `Broken` if the endpoints prove the failure, and the cluster is demoted. */
const UNRESPONSIVE = "Unresponsive";

const BY_STATE = {
  working: { status: "True", reason: "Working" },
  broken: { status: "False", reason: "Broken" },
  notVerified: { status: "Unknown", reason: "NotVerified" },
  notChecked: { status: "Unknown", reason: "NotChecked" },
} as const satisfies Record<Exclude<PathState, "checking">, Pick<DesiredCondition, "status" | "reason">>;

/** The result of the path check as a condition. Empty until there is a result, so that the one from before a restart stays. */
export function pathConditions({ path, record }: MemberView): readonly DesiredCondition[] {
  if (path === undefined || path.state === "checking" || record === undefined) return [];
  const proven = path.evidence === "unresponsive" && { reason: UNRESPONSIVE };
  return [{ type: TYPE, ...BY_STATE[path.state], ...proven, message: path.message }];
}

/** Reads the condition. With it, a restart neither turns an outage into a warning nor sends traffic back to a broken path. */
export function readStoredPath(member: ClusterSetMemberObject | undefined): StoredPath {
  const condition = readConditions(member).find(({ type }) => type === TYPE);
  if (condition === undefined || condition.status === "Unknown") return "unknown";
  return condition.reason === UNRESPONSIVE ? "unresponsive" : "worked";
}

/** @returns undefined unless the condition reports a broken path */
export function readPathBrokenSinceMs(member: ClusterSetMemberObject): number | undefined {
  const condition = readConditions(member).find(({ type }) => type === TYPE);
  return condition?.status === "False" ? timeMs(condition.lastTransitionTime) : undefined;
}
