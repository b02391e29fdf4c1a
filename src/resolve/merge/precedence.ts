import { byText } from "../../model/names.ts";
import type { ServiceExportState } from "../../model/record.ts";

/** An export, with the creation time that this cluster uses to resolve conflicts. */
export interface Exporter {
  readonly state: ServiceExportState;
  /** Wall clock, ms. */
  readonly exportedAtMs: number;
}

/** The oldest export wins conflicts (KEP-1645, Constraints and Conflict Resolution). For equal ages the cluster id decides. */
export function byPrecedence(a: Exporter, b: Exporter): number {
  return a.exportedAtMs - b.exportedAtMs || byText(a.state.cluster, b.state.cluster);
}

/**
 * Corrects the creation time of an export, so that a cluster cannot win every conflict by reporting a false time. The lower
 * limits are `countsFromMs` (set if the reported time is not plausible) and `spec.admittedAt` of the ClusterSetMember.
 */
export function toExporter(state: ServiceExportState, admittedAtMs = Number.NEGATIVE_INFINITY): Exporter {
  const { countsFromMs = Number.NEGATIVE_INFINITY, record } = state;
  return { state, exportedAtMs: Math.max(record.exportedAtMs, countsFromMs, admittedAtMs) };
}
