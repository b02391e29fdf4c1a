import { byText } from "../../model/names.ts";
import { MAX_SHORT_TERM, type Promotion } from "../../model/term.ts";

/** Maximum difference between a new term and the term that a cluster follows. A larger jump is accepted only if two members report it. */
export const MAX_TERM_JUMP = 1_000;
/** How much two clocks may differ when their times are compared. */
export const CLOCK_SKEW_MS = 5_000;

/** Returns the highest term that a cluster accepts. The limit rises with the wall clock, so that a higher term is always possible later. */
export function highestTermAt(nowMs: number): number {
  return MAX_SHORT_TERM + nowMs;
}

/**
 * Compares two promotions; the greater one wins. The higher term wins first. For equal terms, a promotion with a primary beats a cleared
 * promotion. Next, the earlier promotion wins, because the later promotion may come from a copied manifest.
 */
export function comparePromotions(a: Promotion, b: Promotion): number {
  return (
    a.term - b.term ||
    Number(b.isCleared ?? 0) - Number(a.isCleared ?? 0) ||
    (b.sinceMs ?? Number.MAX_VALUE) - (a.sinceMs ?? Number.MAX_VALUE) ||
    byText(b.cluster, a.cluster) ||
    Number(a.instanceUid !== undefined) - Number(b.instanceUid !== undefined) ||
    byText(b.instanceUid ?? "", a.instanceUid ?? "")
  );
}
