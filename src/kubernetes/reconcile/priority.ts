/**
 * - `failover`: traffic leaves a cluster, or endpoints that a check has found.
 * - `urgent`: other endpoints must get no more traffic, such as a deleted pod.
 * - `failoverInUse`, `urgentInUse`: the same for a service whose name clients have recently queried, or an attached Service.
 * - `default`: other changes.
 * - `background`: resyncs and statistics.
 */
export type Priority = (typeof PRIORITIES)[number];

export const URGENT_PRIORITIES: readonly Priority[] = ["failoverInUse", "failover", "urgentInUse", "urgent"];
/** The highest priority is first. */
export const PRIORITIES = [
  "failoverInUse",
  "failover",
  "urgentInUse",
  "urgent",
  "default",
  "background",
] as const;

export function moreUrgent(a: Priority, b: Priority): Priority {
  return PRIORITIES.find((priority) => priority === a || priority === b) ?? a;
}
