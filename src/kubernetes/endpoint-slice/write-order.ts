import type { SlicePlan } from "../../resolve/outputs/plan-slices.ts";
import type { EndpointSliceObject } from "../objects/types.ts";
import type { EndpointMoves } from "./endpoint-moves.ts";
import type { PortHandover } from "./port-handover.ts";

/**
 * Sorts the slices by {@link usability}. Among slices of equal usability, new slices come first, and slices that lose ports or
 * endpoints to another slice come last.
 */
export function inWriteOrder(
  plans: readonly SlicePlan[],
  observedOf: (plan: SlicePlan) => EndpointSliceObject | undefined,
  { handover, moves }: { readonly handover: PortHandover; readonly moves: EndpointMoves },
): readonly SlicePlan[] {
  const ranked = plans.map((plan) => {
    const observed = observedOf(plan);
    const isGiving =
      observed !== undefined && (moves.isLosing(plan.name) || handover.portsToKeep(observed).length > 0);
    const change = observed === undefined ? 0 : isGiving ? 2 : 1;
    return { plan, rank: 3 * usability(plan) + change };
  });
  return ranked.sort((a, b) => a.rank - b.rank).map(({ plan }) => plan);
}

export const UNUSABLE = 2;

/** 0 if an endpoint is ready, 1 if none is ready but one is serving, else {@link UNUSABLE}. */
export function usability({ endpoints }: SlicePlan): number {
  if (endpoints.some(({ ready }) => ready)) return 0;
  return endpoints.some(({ serving }) => serving) ? 1 : UNUSABLE;
}

/** Whether the plan marks an endpoint as not ready although the exporting cluster reports it as ready. */
export function isDemoting({ endpoints }: SlicePlan): boolean {
  return endpoints.some(({ endpoint, ready }) => endpoint.ready && !ready);
}
