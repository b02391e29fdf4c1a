import type { GenMessage } from "@bufbuild/protobuf/codegenv2";
import {
  MAX_CHECK_ADDRESSES,
  MAX_EXPORTED_ENTRIES,
  MAX_PORTS_PER_SERVICE,
  MAX_WITHDRAWN_IMPORTS,
} from "../model/limits.ts";
import { MAX_MIXED_REGIONS } from "../model/location.ts";
import { MAX_VIA } from "../model/term.ts";
import type * as Wire from "./gen/gossip_pb.js";

/** Maximum length of a list with one entry per log (the records of one cluster). It is higher than the number of clusters. */
const MAX_LOGS = 4_096;
const MAX_RECORDS = 8_192;
/** Maximum number of endpoints in one record. If one of them changes, the whole record is sent. */
export const SHARD_MAX_ENDPOINTS = 32;

type Schemas = typeof Wire;
type ListFieldOf<Name extends string, Message> = {
  [Field in keyof Message]-?: Message[Field] extends readonly unknown[] ? `${Name}.${Field & string}` : never;
}[keyof Message];
/** All repeated fields of the protocol, as `Message.field`. The compiler reports a missing limit. */
type ListField = {
  [Schema in keyof Schemas]: Schemas[Schema] extends GenMessage<infer Message>
    ? ListFieldOf<Schema extends `${infer Name}Schema` ? Name : never, Message>
    : never;
}[keyof Schemas];

export const LIST_LIMITS: Readonly<Record<string, number>> = {
  "Hello.features": 64,
  "Hello.held": MAX_LOGS,
  "HelloAck.features": 64,
  "Certificate.intermediates": 1,
  "Trust.certificates": 128,
  "Heads.heads": MAX_LOGS,
  "Heads.forwardTo": MAX_LOGS,
  "Beacons.beacons": MAX_LOGS,
  "RecordBatch.records": MAX_RECORDS,
  "RecordBatch.dropped": MAX_RECORDS,
  "Ack.held": MAX_LOGS,
  "Want.buckets": 256,
  "Want.heads": MAX_LOGS,
  "BucketHashes.nodes": 17,
  "Losses.losses": 256,
  "Heard.clusters": MAX_LOGS,
  "Heard.restarting": MAX_LOGS,
  "Heard.apiDown": MAX_LOGS,
  "Heard.missedServices": MAX_WITHDRAWN_IMPORTS,
  "MemberPayload.addresses": 8,
  "MemberPayload.mixedRegions": MAX_MIXED_REGIONS,
  "MemberPayload.checkAddresses": MAX_CHECK_ADDRESSES,
  "ServicePayload.ports": MAX_PORTS_PER_SERVICE,
  "ServicePayload.ipFamilies": 2,
  "ServicePayload.labels": MAX_EXPORTED_ENTRIES,
  "ServicePayload.annotations": MAX_EXPORTED_ENTRIES,
  "Promotion.via": MAX_VIA,
  "Entrances.ports": MAX_PORTS_PER_SERVICE,
  "EndpointsPayload.portSets": SHARD_MAX_ENDPOINTS,
  "EndpointsPayload.zones": SHARD_MAX_ENDPOINTS,
  "EndpointsPayload.nodes": SHARD_MAX_ENDPOINTS,
  "EndpointsPayload.hostnames": SHARD_MAX_ENDPOINTS,
  "EndpointsPayload.sharing": SHARD_MAX_ENDPOINTS,
  "SharingEndpoint.ports": MAX_PORTS_PER_SERVICE,
  "PortSet.ports": MAX_PORTS_PER_SERVICE,
  "ImportsPayload.exceptions": 4_096,
  "TermsPayload.terms": 4_096,
} satisfies Readonly<Record<ListField, number>>;
