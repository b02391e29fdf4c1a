import { hash } from "node:crypto";
import { LRUCache } from "lru-cache";
import { type ClusterId, nameOf, type ServiceName } from "../../model/names.ts";
import type { IpFamily } from "../../model/record.ts";

const BASE32_HEX = "0123456789abcdefghijklmnopqrstuv";
/** Number of characters of a hash in a name. They encode 50 bits. */
const LENGTH = 10;
/** Caches the hashes in names, about three per service. A failover needs each name twice: to plan an object and to write it. */
const recentDigests = new LRUCache<string, string>({ max: 4_096, memoMethod: digest });

/**
 * Name of the Service whose ClusterIPs are the ClusterSet IPs of an import. The reference controller gives it the same name
 * (kubernetes-sigs/mcs-api controllers/common.go).
 */
export function derivedServiceName(service: ServiceName): string {
  return `derived-${recentDigests.memo(service)}`;
}

/**
 * Value of `kubernetes.io/service-name` on a slice that data planes must ignore. No Service can have this name.
 *
 * CoreDNS builds a reverse name from the label of every slice that has the address (plugin/kubernetes/reverse.go). Without the
 * label that name is malformed, and the lookup gets no reply. An own pod gets the name of the exported Service in capitals: DNS
 * ignores case, so a client that takes the first record always gets the pod's name.
 */
export function nameOfNoService(service: ServiceName, isOwn: boolean): string {
  const name = nameOf(service);
  return isOwn && /[a-z]/.test(name) ? name.toUpperCase() : "imported.causeway";
}

/** Returns the name prefix of the EndpointSlices for one service, cluster and IP family. A full name adds a number. */
export function sliceNamePrefix(service: ServiceName, cluster: ClusterId, family: IpFamily): string {
  return `causeway-${recentDigests.memo(`${service}/${cluster}/${family}`)}-`;
}

/** Returns the number in the name of a slice; undefined if the name is not `prefix` and a number. */
export function sliceNumber(name: string, prefix: string): number | undefined {
  const digits = name.startsWith(prefix) ? name.slice(prefix.length) : "";
  return /^\d{1,9}$/.test(digits) ? Number(digits) : undefined;
}

/** Start of the SHA-256 hash in base32hex (RFC 4648, section 7). */
function digest(text: string): string {
  const bytes = hash("sha256", text, "buffer");
  let out = "";
  for (let bit = 0; bit < LENGTH * 5; bit += 5) {
    const pair = bytes.readUInt16BE(bit >> 3);
    out += BASE32_HEX[(pair >> (11 - (bit & 7))) & 31];
  }
  return out;
}
