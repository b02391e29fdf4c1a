import { byText, type ClusterId, namespaceOf, type ServiceName } from "../../model/names.ts";
import { MAX_STORED_TERMS } from "../../model/term.ts";

/** A term up to this size always fits. One with two uids, a consent and names of usual lengths takes about 270 bytes. */
export const GUARANTEED_TERM_BYTES = 320;
/** etcd refuses an object above 1.5 MiB by default. The rest is for the other fields, of which `recovery` can take 300 kB. */
export const MAX_TERMS_BYTES = MAX_STORED_TERMS * GUARANTEED_TERM_BYTES;

export interface TermSize {
  readonly service: ServiceName;
  /** The member that the term counts against. */
  readonly member: ClusterId;
  /** As JSON, together with the ignored claim of the service. */
  readonly sizeBytes: number;
}

/**
 * Finds the terms to leave out so that the others fit into {@link MAX_TERMS_BYTES}. They are the largest ones of the member, and of
 * its namespace, whose terms exceed the guaranteed size by most. The result depends only on the sizes, so replicas agree.
 * @param terms at most {@link MAX_STORED_TERMS}
 */
export function findOversizedTerms(terms: readonly TermSize[]): ReadonlySet<ServiceName> {
  let totalBytes = terms.reduce((sum, { sizeBytes }) => sum + sizeBytes, 0);
  const oversized = new Set<ServiceName>();
  if (totalBytes <= MAX_TERMS_BYTES) return oversized;
  const bySize = terms.toSorted((a, b) => a.sizeBytes - b.sizeBytes || byText(a.service, b.service));
  const byNamespace = sortByExcess(bySize, ({ member, service }) => `${member}/${namespaceOf(service)}`);
  for (const { service, sizeBytes } of sortByExcess(byNamespace, ({ member }) => member).toReversed()) {
    if (totalBytes <= MAX_TERMS_BYTES) break;
    oversized.add(service);
    totalBytes -= sizeBytes;
  }
  return oversized;
}

/** Sorts by the bytes beyond the guaranteed size that a term and the earlier ones of its group take together. */
function sortByExcess(terms: readonly TermSize[], groupOf: (term: TermSize) => string): readonly TermSize[] {
  const sums = new Map<string, number>();
  const ranked = terms.map((term) => {
    const group = groupOf(term);
    const excessBytes = (sums.get(group) ?? 0) + Math.max(term.sizeBytes - GUARANTEED_TERM_BYTES, 0);
    sums.set(group, excessBytes);
    return { term, excessBytes };
  });
  return ranked.sort((a, b) => a.excessBytes - b.excessBytes).map(({ term }) => term);
}
