import { planPromotion } from "../../../../src/cli/move-traffic/promotion-plan.ts";
import type { ClusterId, ServiceName } from "../../../../src/model/names.ts";
import type { Explanation } from "../../../../src/resolve/report/explain/explain.ts";

/** What `promote --force` would do to the exports. The value undefined removes the annotation. */
export interface Annotations {
  readonly term: number;
  readonly holder: string;
  readonly value: string | undefined;
  readonly consenting: string | undefined;
  readonly standbys: readonly string[];
}

/** @throws DaemonError if the command refuses to run with these contexts */
export function planAnnotations(
  service: ServiceName,
  to: ClusterId | undefined,
  contexts: ReadonlyMap<ClusterId, Explanation | undefined>,
): Annotations {
  const common = { peers: [], forecast: undefined };
  const sites = Array.from(contexts, ([id, explanation]) => ({ ...common, context: id, id, explanation }));
  const { term, holder, annotation, consenting, standbys } = planPromotion(service, to, sites);
  return {
    term,
    holder: holder.id,
    value: annotation,
    consenting: consenting?.id,
    standbys: standbys.map(({ id }) => id),
  };
}
