import { networkInterfaces } from "node:os";

/** With IPVS, kube-proxy and kube-router assign the addresses of all Services to these devices. */
const SERVICE_DEVICES: ReadonlySet<string> = new Set(["kube-ipvs0", "kube-dummy-if"]);

/** Reads the addresses at which this node has node ports. Link-local IPv6 addresses are left out, because each pod adds one. */
export function readOwnAddresses(): readonly string[] {
  const addresses = Object.entries(networkInterfaces())
    .flatMap(([device, assigned = []]) => (SERVICE_DEVICES.has(device) ? [] : assigned))
    .filter(({ scopeid }) => !scopeid)
    .map(({ address }) => address);
  return [...new Set(addresses)];
}
