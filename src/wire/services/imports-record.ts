import { create, toBinary } from "@bufbuild/protobuf";
import {
  type ImportException,
  type ImportExceptionReason,
  type ImportReport,
  MAX_DETAIL_LENGTH,
  type ReceivedReport,
} from "../../model/import-report.ts";
import type { ClusterId } from "../../model/names.ts";
import { toPrintable } from "../../text/printable.ts";
import { sha256, toBytes } from "../binary.ts";
import { fieldError } from "../checks.ts";
import { ImportsPayloadSchema, ImportExceptionReason as WireReason } from "../gen/gossip_pb.js";
import { inverse, PAYLOAD_MAX_BYTES, parseMessage } from "../payload.ts";

const REASON_TO_WIRE: Record<ImportExceptionReason, WireReason> = {
  NotImported: WireReason.UNSPECIFIED,
  NamespaceMissing: WireReason.NAMESPACE_MISSING,
  NamespaceNotGranted: WireReason.NAMESPACE_NOT_GRANTED,
  TooManyServices: WireReason.TOO_MANY_SERVICES,
  ImportNotReady: WireReason.IMPORT_NOT_READY,
  EndpointsRefused: WireReason.ENDPOINTS_REFUSED,
  SomeEndpointsRefused: WireReason.SOME_ENDPOINTS_REFUSED,
  RecordsRefused: WireReason.RECORDS_REFUSED,
  TooManyExceptions: WireReason.TOO_MANY_EXCEPTIONS,
  ImportsQueued: WireReason.IMPORTS_QUEUED,
};
const REASON_FROM_WIRE = inverse(REASON_TO_WIRE);

/** Exporters are listed by the start of a hash, because the ids of 2,000 clusters would not fit into a record. */
const EXPORTER_BYTES = 4;

export function encodeImports({ exporters, exceptions }: ImportReport): Uint8Array {
  const payload = create(ImportsPayloadSchema, {
    exporters: Buffer.concat(exporters.map(hashOf).sort((a, b) => a.compare(b))),
    exceptions: exceptions.map((exception) => ({ ...exception, reason: REASON_TO_WIRE[exception.reason] })),
  });
  return toBinary(ImportsPayloadSchema, payload);
}

/**
 * Decodes the part of a report that concerns one exporting cluster.
 * @throws DaemonError RECORD_INVALID
 */
export function decodeImports(payload: Uint8Array, exporter: ClusterId): ReceivedReport {
  const invalid = fieldError("RECORD_INVALID", "Import report");
  const wire = parseMessage(invalid, ImportsPayloadSchema, payload, PAYLOAD_MAX_BYTES);
  if (wire.exporters.length % EXPORTER_BYTES !== 0)
    throw invalid("exporters", `${EXPORTER_BYTES} bytes each`, wire.exporters);
  const exceptions = wire.exceptions
    .filter((exception) => exception.exporter === "" || exception.exporter === exporter)
    .map(
      ({ exporter: matched, namespace, name, reason, detail }): ImportException => ({
        exporter: matched,
        namespace,
        name,
        reason: REASON_FROM_WIRE.get(reason) ?? "NotImported",
        detail: toPrintable(detail, MAX_DETAIL_LENGTH),
      }),
    );
  return { isComplete: includes(wire.exporters, hashOf(exporter)), exceptions };
}

function hashOf(cluster: ClusterId): Buffer {
  return Buffer.from(toBytes(sha256(Buffer.from(cluster))).subarray(0, EXPORTER_BYTES));
}

function includes(hashes: Uint8Array, hash: Buffer): boolean {
  for (let at = 0; at < hashes.length; at += EXPORTER_BYTES)
    if (hash.compare(hashes, at, at + EXPORTER_BYTES) === 0) return true;
  return false;
}
