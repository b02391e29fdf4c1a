import { MAX_ENDPOINTS_PER_SERVICE, MAX_PORTS_PER_SERVICE } from "../../model/limits.ts";
import type { TrafficRestriction } from "../../model/member.ts";
import { byText, isClusterId, type ServiceName } from "../../model/names.ts";
import { parseAddress } from "../../model/network/address.ts";
import {
  type BackingPorts,
  type EndpointPort,
  type ExternalAddresses,
  type PodCount,
  type Port,
  type RefusedEndpoints,
  type ServiceRecord,
  UNKNOWN_AGE_MS,
  type Version,
} from "../../model/record.ts";
import { MAX_TERM, primaryOf } from "../../model/term.ts";
import { isApplicableKey } from "../../resolve/merge/exportable-metadata.ts";
import type { SlicePlan } from "../../resolve/outputs/plan-slices.ts";
import type { JsonObject, JsonValue, StringMap } from "../../text/json.ts";
import {
  canonicalText,
  fields,
  integer,
  isJsonObject,
  items,
  parseJson,
  stringMap,
  text,
} from "../../text/json.ts";
import { clip, toPrintable } from "../../text/printable.ts";
import { findRecordProblem } from "../../wire/services/service-record.ts";
import { isIpFamily, readEndpointPorts } from "../objects/decode-endpoints.ts";
import type { ServiceImportObject } from "../objects/types.ts";

export type PersistedRecord = NonNullable<SlicePlan["record"]>;

/** Encodes a record as the value of an annotation. A record describes one cluster's export of a service, without endpoints. */
export function recordText({
  record,
  version,
  countsFromMs,
  backingPods,
  backingPorts,
  refused,
  supersededBy,
}: PersistedRecord): string {
  const { externalAddresses: external, drain, claim, followed } = record;
  // Released versions read these keys, so each is named here: renaming a field must not change them. Undefined values are left out.
  return JSON.stringify({
    v: 1,
    type: record.type,
    exportedAtMs: record.exportedAtMs,
    ports: record.ports.map(storedPort),
    sessionAffinity: record.sessionAffinity,
    internalTrafficPolicy: record.internalTrafficPolicy,
    ipFamilies: record.ipFamilies,
    sessionAffinityTimeoutSeconds: record.sessionAffinityTimeoutSeconds,
    trafficDistribution: record.trafficDistribution,
    isOutsidePodNetwork: record.isOutsidePodNetwork,
    publishesNotReady: record.publishesNotReady,
    forbidsHandshakes: record.forbidsHandshakes,
    drain: drain && { kind: drain.kind, endsAtMs: drain.endsAtMs, reason: drain.reason },
    hasForgottenTerms: record.hasForgottenTerms,
    withheldEndpoints: record.withheldEndpoints,
    entrances: external && {
      kind: external.kind,
      addresses: external.addresses.map(({ family, address }) => ({ family, address })),
      ports: external.ports.map(storedPort),
    },
    labels: Object.fromEntries(record.labels),
    annotations: Object.fromEntries(record.annotations),
    countsFromMs,
    behind: backingPods && { ready: backingPods.ready, total: backingPods.total },
    portsBehind: backingPorts && {
      present: backingPorts.present.map(portKey),
      serving: backingPorts.serving.map(portKey),
    },
    refused: refused && { count: refused.count, example: refused.example },
    // Terms are left out: tenants can edit a slice, so a term must not be restored from it. `supersededBy` only takes traffic away.
    supersededBy: supersededBy && { cluster: supersededBy.cluster, term: supersededBy.term },
    // A forged consent gives a tenant no new power: an edited `exportedAtMs` can already make its own export the oldest.
    consents: (claim?.term === 0 && primaryOf(followed) === undefined) || undefined,
    epoch: version?.epoch.toString(),
    seq: version?.seq.toString(),
  });
}

function storedPort({ name, protocol, port, appProtocol }: Port): object {
  return { name, protocol, port, appProtocol };
}

/** The key omits the port's name, because an import can rename a port. */
function portKey({ protocol, port }: EndpointPort): string {
  return `${protocol}/${port}`;
}

/** Whether an annotation has the planned record. Versions are not compared. */
export function isSameRecord(observed: string | undefined, planned: PersistedRecord | undefined): boolean {
  if (observed === undefined || planned === undefined) return observed === planned;
  const wanted = recordText(planned);
  return observed === wanted || withoutVersion(observed) === withoutVersion(wanted);
}

function withoutVersion(text: string): string {
  const { epoch: _epoch, seq: _seq, ...rest } = fields(parseJson(text));
  return canonicalText(rest);
}

const MAX_EXAMPLE_LENGTH = 1_024;

type ReadRecord =
  | { readonly kind: "valid"; readonly record: PersistedRecord }
  | { readonly kind: "invalid"; readonly problem: string };

/** Checks every field: the annotation may have been edited. */
export function readRecord(text: string, service: ServiceName): ReadRecord {
  const parsed = parseJson(text);
  if (!isJsonObject(parsed)) return { kind: "invalid", problem: "it must be a JSON object" };
  if (parsed.v !== 1) return { kind: "invalid", problem: `its version v must be 1: got ${show(parsed.v)}` };
  const record = readFields(parsed, service);
  if (typeof record === "string") return { kind: "invalid", problem: record };
  // The protocol has no value for an unknown age.
  const problem = findRecordProblem(
    record.exportedAtMs === UNKNOWN_AGE_MS ? { ...record, exportedAtMs: 0 } : record,
  );
  if (problem !== undefined) return { kind: "invalid", problem };
  const [version, backingPods, refused] = [readVersion(parsed), readBackingPods(parsed), readRefused(parsed)];
  const backingPorts = readBackingPorts(parsed, record);
  const countsFromMs = integer(parsed.countsFromMs, 0, Number.MAX_SAFE_INTEGER);
  const more = {
    ...(version && { version }),
    ...(backingPods && { backingPods }),
    ...(backingPorts && { backingPorts }),
    ...(refused && { refused }),
  };
  const age = countsFromMs === undefined ? {} : { countsFromMs };
  return { kind: "valid", record: { record: { ...record, ...readSuperseding(parsed) }, ...more, ...age } };
}

/** The export is restored as one that calls itself superseded. So it stays unused if the stored terms were lost with their CRD. */
function readSuperseding({ supersededBy }: JsonObject): Pick<ServiceRecord, "followed"> {
  const [cluster, term] = [
    text(fields(supersededBy).cluster),
    integer(fields(supersededBy).term, 1, MAX_TERM),
  ];
  return isClusterId(cluster) && term !== undefined ? { followed: { term, cluster } } : {};
}

/**
 * Builds a record from a ServiceImport, as a substitute for an annotation that cannot be read. The age of the export is then
 * unknown, so this record loses conflicts against every export whose age is known.
 * @returns undefined if the ServiceImport has no valid type
 */
export function recordOfImport(
  { meta, spec }: ServiceImportObject,
  service: ServiceName,
): ServiceRecord | undefined {
  const clientIp = fields(fields(spec.sessionAffinityConfig).clientIP);
  const values = {
    ...spec,
    exportedAtMs: UNKNOWN_AGE_MS,
    ports: items(spec.ports).slice(0, MAX_PORTS_PER_SERVICE) as readonly JsonValue[],
    sessionAffinity: spec.sessionAffinity ?? "None",
    sessionAffinityTimeoutSeconds: clientIp.timeoutSeconds ?? null,
    internalTrafficPolicy: spec.internalTrafficPolicy ?? "Cluster",
    labels: exportedOf(meta.labels),
    annotations: exportedOf(meta.annotations),
  };
  const record = readFields(values, service);
  return typeof record === "string" ? undefined : record;
}

function exportedOf(map: StringMap): StringMap {
  return Object.fromEntries(Object.entries(map).filter(([key]) => isApplicableKey(key)));
}

/** @returns the record, or a message about the first invalid field */
function readFields(values: JsonObject, service: ServiceName): ServiceRecord | string {
  const { type, sessionAffinity, internalTrafficPolicy, trafficDistribution } = values;
  if (type !== "ClusterSetIP" && type !== "Headless")
    return `type must be ClusterSetIP or Headless: got ${show(type)}`;
  const exportedAtMs = integer(values.exportedAtMs, Number.MIN_SAFE_INTEGER, Number.MAX_SAFE_INTEGER);
  if (exportedAtMs === undefined)
    return `exportedAtMs must be a whole number: got ${show(values.exportedAtMs)}`;
  if (sessionAffinity !== "None" && sessionAffinity !== "ClientIP") {
    return `sessionAffinity must be None or ClientIP: got ${show(sessionAffinity)}`;
  }
  if (internalTrafficPolicy !== "Cluster" && internalTrafficPolicy !== "Local") {
    return `internalTrafficPolicy must be Cluster or Local: got ${show(internalTrafficPolicy)}`;
  }
  const timeoutSeconds = integer(values.sessionAffinityTimeoutSeconds, 1, 86_400);
  const withheldEndpoints = integer(values.withheldEndpoints, 0, MAX_ENDPOINTS_PER_SERVICE);
  const distribution = text(trafficDistribution);
  const externalAddresses = readExternalAddresses(values.entrances);
  return {
    service,
    type,
    exportedAtMs,
    ports: readEndpointPorts(values.ports),
    sessionAffinity,
    ...(sessionAffinity === "None" || timeoutSeconds === undefined
      ? {}
      : { sessionAffinityTimeoutSeconds: timeoutSeconds }),
    internalTrafficPolicy,
    ...(distribution === "" ? {} : { trafficDistribution: distribution }),
    ipFamilies: [...new Set(items(values.ipFamilies).filter(isIpFamily))],
    labels: sortedEntries(values.labels),
    annotations: sortedEntries(values.annotations),
    ...(externalAddresses === undefined ? {} : { externalAddresses }),
    ...(values.isOutsidePodNetwork === true && { isOutsidePodNetwork: true }),
    ...(values.publishesNotReady === true && { publishesNotReady: true }),
    ...(values.consents === true && { claim: { term: 0 } }),
    ...(values.hasForgottenTerms === true && { hasForgottenTerms: true }),
    ...(withheldEndpoints !== undefined && { withheldEndpoints }),
    ...(values.forbidsHandshakes === true && { forbidsHandshakes: true }),
    ...(isJsonObject(values.drain) && { drain: readDrain(values.drain) }),
  };
}

function readDrain(drain: JsonObject): TrafficRestriction {
  const endsAtMs = integer(drain.endsAtMs, 1, Number.MAX_SAFE_INTEGER);
  return { kind: "draining", ...(endsAtMs && { endsAtMs }), reason: toPrintable(text(drain.reason)) };
}

/** @returns undefined if the addresses are missing or invalid */
function readExternalAddresses(value: JsonValue | undefined): ExternalAddresses | undefined {
  const { kind, addresses, ports } = fields(value);
  const read = items(addresses).flatMap((item) => parseAddress(text(fields(item).address)) ?? []);
  if (read.length === 0 || (kind !== "LoadBalancer" && kind !== "NodePort")) return undefined;
  return { kind, addresses: read, ports: readEndpointPorts(ports) };
}

function readBackingPods({ behind }: JsonObject): PodCount | undefined {
  const count = (value: unknown) => integer(value, 0, MAX_ENDPOINTS_PER_SERVICE);
  const [ready, total] = [count(fields(behind).ready), count(fields(behind).total)];
  return ready === undefined || total === undefined ? undefined : { ready, total };
}

function readBackingPorts(
  { portsBehind }: JsonObject,
  { externalAddresses }: ServiceRecord,
): BackingPorts | undefined {
  const { present, serving } = fields(portsBehind);
  if (!Array.isArray(present) || !Array.isArray(serving) || externalAddresses === undefined) return undefined;
  const portsIn = (keys: readonly unknown[]) =>
    externalAddresses.ports.filter((port) => keys.includes(portKey(port)));
  return { present: portsIn(present), serving: portsIn(serving) };
}

function readRefused({ refused }: JsonObject): RefusedEndpoints | undefined {
  const { count, example } = fields(refused);
  const number = integer(count, 1, MAX_ENDPOINTS_PER_SERVICE);
  return number === undefined
    ? undefined
    : { count: number, example: clip(text(example), MAX_EXAMPLE_LENGTH) };
}

function sortedEntries(value: unknown): ServiceRecord["labels"] {
  return Object.entries(stringMap(value)).sort(([a], [b]) => byText(a, b));
}

/** 64-bit numbers are decimal text: JSON numbers are exact only up to 2^53. */
function readVersion({ epoch, seq }: JsonObject): Version | undefined {
  const isNumber = (value: unknown): value is string => typeof value === "string" && /^\d{1,20}$/.test(value);
  return isNumber(epoch) && isNumber(seq) ? { epoch: BigInt(epoch), seq: BigInt(seq) } : undefined;
}

function show(value: unknown): string {
  return clip(JSON.stringify(value) ?? "nothing");
}
