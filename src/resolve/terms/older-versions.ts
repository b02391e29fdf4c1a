/** Version 0.3.0 stores and reports promotions without their time. These functions choose one. */
import type { Promotion } from "../../model/term.ts";
import type { TermView } from "./term-view.ts";

/** Dates a stored promotion by the creation of the primary's export, so that it wins against a copied annotation in a new cluster. */
export function dateStored(promotion: Promotion, { records, input }: TermView): Promotion {
  const exportedAtMs = records.get(promotion.cluster)?.exportedAtMs ?? input.nowMs;
  return { sinceMs: Math.min(exportedAtMs, input.nowMs), ...promotion };
}

/**
 * Dates a reported promotion that has no time. It gets the time of this cluster's own promotion if both have the same term, and this
 * cluster promoted itself before it saw the oldest export. The two then tie, and the smaller cluster id wins, as in 0.3.0.
 * Without a time, the report would always lose, although the local annotation may be only a copy.
 */
export function dateReported(promotion: Promotion, view: TermView): Promotion {
  const { followed: own, consent } = view.input.known ?? {};
  const mayBeCopy = own?.cluster === view.input.self && consent !== undefined && !view.isOfOldest(consent);
  if (!mayBeCopy || own.term !== promotion.term || own.sinceMs === undefined) return promotion;
  return { sinceMs: own.sinceMs, ...promotion };
}
