/** The fields `status.terms` and `status.ignoredTerms` of this cluster's ClusterSetMember. */

import { byText, isClusterId, isServiceName, type ServiceName } from "../../model/names.ts";
import {
  type IgnoredClaim,
  type KnownTerms,
  MAX_STORED_TERMS,
  MAX_TERM,
  MAX_VIA,
  type TermClaim,
  type TermReport,
} from "../../model/term.ts";
import { comparePromotions } from "../../resolve/terms/order.ts";
import {
  fields,
  integer,
  isSameJson,
  items,
  type JsonObject,
  type JsonValue,
  text,
} from "../../text/json.ts";
import { INSTANCE_UID } from "../../wire/member-record.ts";

const HOUR_MS = 3_600_000;

export interface TermEntry {
  readonly known: KnownTerms;
  /** How long the service has been without any export while all members were connected. It is stored in whole hours. */
  readonly unusedMs: number;
}

export type TermEntries = ReadonlyMap<ServiceName, TermEntry>;

/** Invalid items are ignored. If a service has several promotions, the highest counts: `promote --force` appends one. */
export function readStoredTerms({ terms, ignoredTerms }: JsonObject): TermEntries {
  const stored = new Map<ServiceName, TermEntry>();
  const add = (service: ServiceName, item: JsonObject, known: KnownTerms) => {
    const unusedMs = (count(item.unusedHours) ?? 0) * HOUR_MS;
    stored.set(service, { known: { ...stored.get(service)?.known, ...known }, unusedMs });
  };
  for (const { service, item, claim } of readItems(terms)) {
    const report = readReport(item, claim);
    const other = stored.get(service)?.known.followed;
    if (report && (other === undefined || comparePromotions(report.followed, other) > 0))
      add(service, item, report);
  }
  for (const { service, item, claim } of readItems(ignoredTerms))
    add(service, item, { ignored: readIgnored(item, claim) });
  return stored;
}

export function hasSameTerms(a: JsonObject = {}, b: JsonObject = {}): boolean {
  return isSameJson(a.terms, b.terms) && isSameJson(a.ignoredTerms, b.ignoredTerms);
}

export function storedTermsJson(
  entries: TermEntries,
): Record<"terms" | "ignoredTerms", readonly JsonObject[]> {
  const [terms, ignoredTerms]: [JsonObject[], JsonObject[]] = [[], []];
  for (const [service, entry] of [...entries].sort(([a], [b]) => byText(a, b))) {
    const [followed, ignored] = itemsOf(service, entry);
    if (followed) terms.push(followed);
    if (ignored) ignoredTerms.push(ignored);
  }
  return { terms, ignoredTerms };
}

/** The bytes that a service takes in both lists, with commas. All its texts are ASCII. */
export function storedSizeBytes(service: ServiceName, entry: TermEntry): number {
  return itemsOf(service, entry).reduce((sum, item) => sum + (item ? JSON.stringify(item).length + 1 : 0), 0);
}

function itemsOf(
  service: ServiceName,
  { known: { followed, consent, ignored }, unusedMs }: TermEntry,
): readonly [followed: JsonObject | undefined, ignored: JsonObject | undefined] {
  const unusedHours = Math.floor(unusedMs / HOUR_MS);
  const toItem = ({ isCleared, ...rest }: TermClaim): JsonObject => {
    return {
      service,
      ...rest,
      ...(isCleared && { cleared: true }),
      ...(unusedHours > 0 && { unusedHours }),
    };
  };
  return [
    followed && { ...toItem(followed), ...(consent && { consent: { ...consent } }) },
    ignored?.term ? toItem(ignored) : undefined,
  ];
}

function readItems(
  list: JsonValue | undefined,
): readonly { service: ServiceName; item: JsonObject; claim: TermClaim }[] {
  return items(list)
    .slice(0, MAX_STORED_TERMS)
    .map(fields)
    .flatMap((item) => {
      const [service, term] = [text(item.service), integer(item.term, 1, MAX_TERM)];
      if (!isServiceName(service) || term === undefined) return [];
      return { service, item, claim: item.cleared === true ? { term, isCleared: true } : { term } };
    });
}

function readReport(item: JsonObject, claim: TermClaim): TermReport | undefined {
  const [cluster, instanceUid, sinceMs] = [text(item.cluster), text(item.instanceUid), count(item.sinceMs)];
  if (!isClusterId(cluster)) return undefined;
  const namespaceUid = text(item.namespaceUid);
  const via = items(item.via).map(text).filter(isClusterId).slice(0, MAX_VIA);
  const followed = {
    ...claim,
    cluster,
    ...(INSTANCE_UID.test(instanceUid) && { instanceUid }),
    ...(INSTANCE_UID.test(namespaceUid) && { namespaceUid }),
    ...(sinceMs !== undefined && { sinceMs }),
    ...(via.length > 0 && { via }),
  };
  const [oldest, exportedAtMs] = [
    text(fields(item.consent).cluster),
    count(fields(item.consent).exportedAtMs),
  ];
  return isClusterId(oldest) && exportedAtMs !== undefined
    ? { followed, consent: { cluster: oldest, exportedAtMs } }
    : { followed };
}

function readIgnored(item: JsonObject, claim: TermClaim): IgnoredClaim {
  const awaits = text(item.awaits);
  return { ...claim, sinceMs: count(item.sinceMs) ?? 0, ...(isClusterId(awaits) && { awaits }) };
}

function count(value: JsonValue | undefined): number | undefined {
  return integer(value, 0, Number.MAX_SAFE_INTEGER);
}
