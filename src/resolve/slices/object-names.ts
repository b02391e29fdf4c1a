import { hash } from "node:crypto";
import { LRUCache } from "lru-cache";
import type { ClusterId, ServiceName } from "../../model/names.ts";
import type { IpFamily } from "../../model/record.ts";

const BASE32_HEX = "0123456789abcdefghijklmnopqrstuv";
/** Number of characters of a hash in a name. They encode 50 bits. */
const LENGTH = 10;
/** Caches hashes, because a failover needs each name twice: to resolve a service and to write it. A service has about three. */
const recentDigests = new LRUCache<string, string>({ max: 4_096, memoMethod: digest });

/**
 * Name of the Service whose ClusterIPs are the ClusterSet IPs of an import. The reference controller gives it the same name
 * (kubernetes-sigs/mcs-api controllers/common.go).
 */
export function derivedServiceName(service: ServiceName): string {
  return `derived-${recentDigests.memo(service)}`;
}

/** @returns the start of the names of all slices for these arguments. A number follows in each name. */
export function sliceNamePrefix(service: ServiceName, cluster: ClusterId, family: IpFamily): string {
  return `causeway-${recentDigests.memo(`${service}/${cluster}/${family}`)}-`;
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
