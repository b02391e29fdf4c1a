import type { ImportedService } from "../model/imported-service.ts";
import { nameOf, namespaceOf } from "../model/names.ts";
import { hashText } from "../resolve/selection/hash.ts";
import { wireName } from "./message/name.ts";
import { PLAIN_UDP_BYTES } from "./message/protocol.ts";
import type { DnsOptions } from "./options.ts";
import { addressSets, type ServiceAnswers } from "./table/name-answers.ts";

/** Eight IPv6 addresses fit into 512 bytes with any name, so no answer is truncated, and none is much larger than its query. */
const MAX_ADDRESSES_PER_REPLY = 8;
/** Resolvers keep the list of name servers for this time. */
const NS_TTL_SECONDS = 3_600;

interface OutsideZoneSettings {
  readonly zone: string;
  /** One or more. Each server lists all, because a resolver may prefer this list to that of the parent zone. */
  readonly nameServers: readonly string[];
  readonly ttlSeconds: number;
}

/** Options that make the DNS server answer the zone for clients outside the clusters, and no other name. */
export function outsideZoneOptions({ zone, nameServers, ttlSeconds }: OutsideZoneSettings) {
  const ns = { kind: "externalNs", hosts: nameServers, ttlSeconds: NS_TTL_SECONDS } as const;
  return {
    zones: [zone],
    ttlSeconds,
    negativeTtlSeconds: ttlSeconds,
    content: {
      fixedNames: [{ name: "", sets: [{ kind: "soa" }, ns], stale: false }],
      namespaceName: (namespace) => namespace,
      answersOf,
    },
    delegation: { primary: wireName(nameServers[0]!)!, maxAddresses: MAX_ADDRESSES_PER_REPLY },
    limits: { maxUdpBytes: PLAIN_UDP_BYTES },
  } satisfies Partial<DnsOptions>;
}

function answersOf({ service, outside }: ImportedService): ServiceAnswers {
  if (!outside?.exists) return { names: [], omittedCount: 0 };
  // A reply has consecutive addresses. The order by hash mixes the clusters in each reply.
  const addresses = outside.clusters
    .flatMap((cluster) => cluster.addresses)
    .map((address) => ({ address, hash: hashText(address) }))
    .sort((a, b) => a.hash - b.hash)
    .map(({ address }) => address);
  const name = `${nameOf(service)}.${namespaceOf(service)}`;
  return { names: [{ name, sets: addressSets([addresses]), stale: outside.stale }], omittedCount: 0 };
}
