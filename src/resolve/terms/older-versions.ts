/** Version 0.3.0 stores and reports promotions without a time (`sinceMs`). These functions fill in the missing time. */
import type { Promotion } from "../../model/term.ts";
import type { TermView } from "./term-view.ts";

/**
 * Gives a stored promotion without a time the creation time of the primary's export. The earlier of two equal terms wins, so this promotion
 * beats a copy of its annotation in a newer cluster.
 */
export function dateStored(promotion: Promotion, { records, input }: TermView): Promotion {
  const exportedAtMs = records.get(promotion.cluster)?.exportedAtMs ?? input.nowMs;
  return { sinceMs: Math.min(exportedAtMs, input.nowMs), ...promotion };
}

/**
 * Gives a reported promotion without a time the time of this cluster's own promotion, if both of these are true:
 * - The two promotions have the same term.
 * - This cluster promoted itself before it saw the oldest export, so its annotation may be only a copy.
 * The promotions then tie, and the smaller cluster id wins, as in 0.3.0. Without a time, the reported promotion would always lose.
 */
export function dateReported(promotion: Promotion, view: TermView): Promotion {
  const { followed: own, consent } = view.input.known ?? {};
  const mayBeCopy = own?.cluster === view.input.self && consent !== undefined && !view.isOfOldest(consent);
  if (!mayBeCopy || own.term !== promotion.term || own.sinceMs === undefined) return promotion;
  return { sinceMs: own.sinceMs, ...promotion };
}
