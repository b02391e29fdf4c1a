import { networkInterfaces } from "node:os";
import type { HostPort } from "../../model/network/host-port.ts";

/** Current addresses of this host's interfaces, without link-local ones. */
export function hostsOfInterfaces(): readonly string[] {
  return Object.values(networkInterfaces())
    .flatMap((addresses) => addresses ?? [])
    .filter((each) => each.family === "IPv4" || each.scopeid === 0)
    .map(({ address }) => address);
}

export function isWildcard({ host }: HostPort): boolean {
  return host === "0.0.0.0" || host === "::";
}

/**
 * Whether a wildcard socket needs an additional socket for each address of the host. These sockets send each reply from the
 * address that was queried. This works only on Linux, which delivers a packet to the socket with the most specific address.
 */
export function needsHosts(address: HostPort): boolean {
  return process.platform === "linux" && isWildcard(address);
}
