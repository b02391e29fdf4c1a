import { formatHostPort } from "../../model/network/host-port.ts";
import type { EndpointSliceObject } from "../objects/types.ts";

/** Name of the gossip port in the replicas' Service. If no port has this name, the first one is used. */
const PORT_NAME = "gossip";

/**
 * Returns the gossip addresses of the daemon's replicas, from the slices of their headless Service. Pods that are not ready are
 * included, because a replica connects to the others while it starts.
 * @returns `host:port`, sorted
 */
export function addressesIn(slices: Iterable<EndpointSliceObject>): readonly string[] {
  const found = new Set<string>();
  for (const { ports, endpoints } of slices) {
    const port = (ports.find(({ name }) => name === PORT_NAME) ?? ports[0])?.port;
    if (port === undefined) continue;
    for (const { address } of endpoints) found.add(formatHostPort({ host: address, port }));
  }
  return [...found].sort();
}

/**
 * Returns the IP addresses of the replicas that are neither starting nor stopping, or of all replicas if there are no such ones.
 * `ready` cannot be used: the Service sets `publishNotReadyAddresses`.
 */
export function servingAddressesIn(slices: readonly EndpointSliceObject[]): readonly string[] {
  const all = slices.flatMap(({ endpoints }) => endpoints);
  const serving = all.filter((endpoint) => endpoint.serving && !endpoint.terminating);
  return (serving.length > 0 ? serving : all).map(({ address }) => address).sort();
}
