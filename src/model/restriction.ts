import type { Eligibility } from "./imported-service.ts";

/** Whether a drain or maintenance is the reason why the endpoints are not used. It is false once the cluster has also failed. */
export function isDrained(eligibility: Eligibility | undefined): boolean {
  return eligibility?.kind === "draining" || eligibility?.kind === "maintenance";
}

/** Whether the cluster or its export is drained or in maintenance, also if the cluster has failed since. */
export function isRestricted(eligibility: Eligibility | undefined): boolean {
  return isDrained(eligibility) || (eligibility !== undefined && "isRestricted" in eligibility);
}
