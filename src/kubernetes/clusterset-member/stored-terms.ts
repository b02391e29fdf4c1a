import { byText, isClusterId, isServiceName, namespaceOf, type ServiceName } from "../../model/names.ts";
import { MAX_TERM, MAX_WITNESSES, type Promotion } from "../../model/term.ts";
import { fields, integer, items, type JsonObject, type JsonValue, text } from "../../text/json.ts";

/** The first limit is also in the CRD. The second keeps one tenant from using up the first. */
export const MAX_STORED_TERMS = 1_000;
export const MAX_STORED_TERMS_PER_NAMESPACE = 100;

export type PromotionsByService = ReadonlyMap<ServiceName, Promotion>;

/** Reads `status.terms` of this cluster's ClusterSetMember. Invalid entries are ignored. */
export function readStoredTerms(value: JsonValue | undefined): PromotionsByService {
  const stored = new Map<ServiceName, Promotion>();
  for (const entry of items(value).slice(0, MAX_STORED_TERMS).map(fields)) {
    const [service, cluster] = [text(entry.service), text(entry.cluster)];
    const term = integer(entry.term, 1, MAX_TERM);
    if (!isServiceName(service) || !isClusterId(cluster) || term === undefined) continue;
    const via = items(entry.via).map(text).filter(isClusterId).slice(0, MAX_WITNESSES);
    stored.set(service, {
      term,
      ...(entry.cleared === true && { isCleared: true }),
      cluster,
      ...(via.length > 0 && { via }),
    });
  }
  return stored;
}

export function storedTermsJson(terms: PromotionsByService): readonly JsonObject[] {
  return [...terms]
    .sort(([a], [b]) => byText(a, b))
    .map(([service, { term, cluster, isCleared, via }]) => {
      return { service, term, cluster, ...(isCleared && { cleared: true }), ...(via && { via }) };
    });
}

/**
 * Selects the terms that fit into the limits. A service that is stored and exported keeps its place. A service that no cluster
 * exports keeps its place until an exported one needs it.
 */
export function selectTermsToStore(
  followed: PromotionsByService,
  stored: PromotionsByService,
  isExported: (service: ServiceName) => boolean,
): PromotionsByService {
  const rankOf = (service: ServiceName) => (isExported(service) ? 0 : 2) + (stored.has(service) ? 0 : 1);
  const ranked = Array.from(followed.keys(), (service) => ({ service, rank: rankOf(service) }));
  const counts = new Map<string, number>();
  const selected = new Map<ServiceName, Promotion>();
  for (const { service } of ranked.sort((a, b) => a.rank - b.rank || byText(a.service, b.service))) {
    const count = counts.get(namespaceOf(service)) ?? 0;
    if (count === MAX_STORED_TERMS_PER_NAMESPACE || selected.size === MAX_STORED_TERMS) continue;
    counts.set(namespaceOf(service), count + 1);
    selected.set(service, followed.get(service)!);
  }
  return selected;
}
