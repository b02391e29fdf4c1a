/** Reads the EndpointSlices of a headless Service as CoreDNS does: every ready endpoint is a record, whatever its ports. */
import { byText } from "../../src/model/names.ts";
import { fields, items, text } from "../../src/text/json.ts";
import type { MemoryApi } from "./memory-api.ts";
import { labelsOf, SLICES } from "./world.ts";

export interface DnsRecord {
  /** Empty if the endpoint has none. */
  readonly hostname: string;
  readonly address: string;
  /** Empty unless Causeway has added the endpoint. */
  readonly cluster: string;
  readonly slice: string;
}

/** @returns sorted by host name and address */
export function readDnsRecords(api: MemoryApi, service: string): readonly DnsRecord[] {
  return api
    .keys(SLICES)
    .map((key) => api.get(SLICES, key) ?? {})
    .filter((slice) => labelsOf(slice)["kubernetes.io/service-name"] === service)
    .flatMap((slice) =>
      items(slice.endpoints)
        .map(fields)
        .filter(({ conditions }) => fields(conditions).ready !== false)
        .map(({ addresses, hostname }) => ({
          hostname: text(hostname),
          address: text(items(addresses)[0]),
          cluster: text(labelsOf(slice)["causeway.dev/attached-cluster"]),
          slice: text(fields(slice.metadata).name),
        })),
    )
    .sort((a, b) => byText(a.hostname, b.hostname) || byText(a.address, b.address));
}
