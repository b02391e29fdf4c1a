import { BlockList, isIPv6 } from "node:net";

import ipaddr from "ipaddr.js";
import { LRUCache } from "lru-cache";

const MAX_CACHED_CLIENTS = 4_096;

export class ClientFilter {
  readonly #ranges = new BlockList();
  readonly #cache = new LRUCache<string, boolean>({ max: MAX_CACHED_CLIENTS });

  /** @param cidrs such as `10.0.0.0/8` and `fd00::/8` */
  constructor(cidrs: readonly string[]) {
    for (const cidr of cidrs) {
      const [network, bits] = ipaddr.parseCIDR(cidr);
      this.#ranges.addSubnet(network.toString(), bits, network.kind());
    }
  }

  /** @param client IP address, as the socket reports it */
  has(client: string): boolean {
    const cached = this.#cache.get(client);
    if (cached !== undefined) return cached;
    const address = withoutZone(client);
    // An IPv6 socket reports an IPv4 client as `::ffff:10.0.0.1`. BlockList checks such an address against the IPv4 ranges.
    const found = this.#ranges.check(address, isIPv6(address) ? "ipv6" : "ipv4");
    this.#cache.set(client, found);
    return found;
  }
}

/** Removes the interface from a link-local address such as `fe80::1%br-lan` (RFC 4007, section 11). */
export function withoutZone(client: string): string {
  const end = client.indexOf("%");
  return end < 0 ? client : client.slice(0, end);
}
