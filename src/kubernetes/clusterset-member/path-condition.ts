import type { MemberView } from "../../model/member.ts";
import type { PathState } from "../../model/path.ts";
import { type DesiredCondition, readConditions } from "../objects/conditions.ts";
import type { ClusterSetMemberObject } from "../objects/types.ts";

const TYPE = "PodsReachable";

const BY_STATE = {
  working: { status: "True", reason: "Working" },
  broken: { status: "False", reason: "Broken" },
  notVerified: { status: "Unknown", reason: "NotVerified" },
  notChecked: { status: "Unknown", reason: "NotChecked" },
} as const satisfies Record<Exclude<PathState, "checking">, Pick<DesiredCondition, "status" | "reason">>;

/** The result of the path check as a condition. Empty until there is a result, so that the one from before a restart stays. */
export function pathConditions({ path, record }: MemberView): readonly DesiredCondition[] {
  if (path === undefined || path.state === "checking" || record === undefined) return [];
  return [{ type: TYPE, ...BY_STATE[path.state], message: path.message }];
}

/** Whether the stored condition shows that the path has worked. A restart therefore does not turn an outage into a warning. */
export function hasPathWorked(member: ClusterSetMemberObject | undefined): boolean {
  return readConditions(member).some(({ type, status }) => type === TYPE && status !== "Unknown");
}
