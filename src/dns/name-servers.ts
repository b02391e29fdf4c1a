import { isIP } from "node:net";
import { networkInterfaces } from "node:os";
import type { HostPort } from "../model/network/host-port.ts";

/**
 * Returns the address of the Service causeway-dns, for the zone's NS record. Kubernetes sets the variable only in pods that
 * start after the Service was created.
 */
export function serviceNameServers({
  CAUSEWAY_DNS_SERVICE_HOST: address = "",
}: NodeJS.ProcessEnv): readonly string[] | undefined {
  return isIP(address) === 0 ? undefined : [address];
}

/**
 * Returns the addresses in `listen`, with a wildcard replaced by addresses of this host. The zone's NS record uses them if the
 * address of the Service causeway-dns is unknown.
 */
export function defaultNameServers(listen: readonly HostPort[]): readonly string[] {
  const hosts = listen.flatMap(({ host }) => {
    if (host === "::") return firstHostAddresses("IPv4", "IPv6");
    return host === "0.0.0.0" ? firstHostAddresses("IPv4") : [host];
  });
  return [...new Set(hosts)];
}

function firstHostAddresses(...families: readonly string[]): readonly string[] {
  const all = Object.values(networkInterfaces()).flatMap((addresses) => addresses ?? []);
  const others = all.filter(({ internal, address }) => !internal && !address.startsWith("fe80:"));
  return families.flatMap((family) => others.find((each) => each.family === family)?.address ?? []);
}
