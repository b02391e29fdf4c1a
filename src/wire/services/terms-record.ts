import { create, toBinary } from "@bufbuild/protobuf";
import { byText, isClusterId, isServiceName, type ServiceName } from "../../model/names.ts";
import type { TermReport } from "../../model/term.ts";
import { checkInteger, type FieldError, fieldError } from "../checks.ts";
import { type ReportedTerm, ReportedTermSchema, TermsPayloadSchema } from "../gen/gossip_pb.js";
import { TERMS_KEYS } from "../keys.ts";
import { PAYLOAD_MAX_BYTES, parseMessage } from "../payload.ts";
import { checkTerms, promotionFromWire, promotionToWire } from "./terms.ts";

/** The tag and the length before each item of the list. */
const ITEM_OVERHEAD_BYTES = 3;

/**
 * Encodes a report into at most one payload for each of {@link TERMS_KEYS}. They hold all terms of a cluster, unless a member has
 * made up long names. The longest items are therefore the last, and are left out first.
 */
export function encodeTerms(reports: ReadonlyMap<ServiceName, TermReport>): readonly Uint8Array[] {
  const items = Array.from(reports, ([service, { followed, consent }]) => {
    const item = create(ReportedTermSchema, {
      service,
      followed: promotionToWire(followed),
      ...(consent && { consentCluster: consent.cluster, consentExportedAtMs: BigInt(consent.exportedAtMs) }),
    });
    return { item, sizeBytes: toBinary(ReportedTermSchema, item).length + ITEM_OVERHEAD_BYTES };
  });
  const pages: ReportedTerm[][] = [];
  let freeBytes = 0;
  for (const { item, sizeBytes } of items.sort(
    (a, b) => a.sizeBytes - b.sizeBytes || byText(a.item.service, b.item.service),
  )) {
    if (sizeBytes > freeBytes) {
      pages.push([]);
      freeBytes = PAYLOAD_MAX_BYTES;
    }
    pages.at(-1)!.push(item);
    freeBytes -= sizeBytes;
  }
  return pages
    .slice(0, TERMS_KEYS.length)
    .map((terms) => toBinary(TermsPayloadSchema, create(TermsPayloadSchema, { terms })));
}

/** @throws DaemonError RECORD_INVALID */
export function decodeTerms(payload: Uint8Array): readonly (readonly [ServiceName, TermReport])[] {
  const invalid = fieldError("RECORD_INVALID", "Term report");
  return parseMessage(invalid, TermsPayloadSchema, payload, PAYLOAD_MAX_BYTES).terms.map((item) =>
    decodeItem(invalid, item),
  );
}

function decodeItem(invalid: FieldError, item: ReportedTerm): readonly [ServiceName, TermReport] {
  const { service, consentCluster: cluster } = item;
  if (!isServiceName(service)) throw invalid("service", "NAMESPACE/NAME", service);
  if (item.followed === undefined) throw invalid("followed", "present", service);
  const followed = promotionFromWire(item.followed);
  checkTerms(invalid, { followed });
  if (cluster === "") return [service, { followed }];
  const exportedAtMs = Number(item.consentExportedAtMs);
  if (!isClusterId(cluster)) throw invalid("consent_cluster", "a cluster id", cluster);
  checkInteger(invalid, "consent_exported_at_ms", exportedAtMs, 0, Number.MAX_SAFE_INTEGER);
  return [service, { followed, consent: { cluster, exportedAtMs } }];
}
