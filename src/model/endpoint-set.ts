import { compareAtAddress, sortEndpoints } from "./address.ts";
import type { Endpoint, EndpointPort } from "./record.ts";

/**
 * Merges endpoints from several EndpointSlices. An address can have several endpoints, because pods in the host network of one
 * node share it.
 */
export class EndpointSet {
  readonly #byAddress = new Map<string, Endpoint[]>();

  add(endpoint: Endpoint): void {
    const others = this.#byAddress.get(endpoint.address);
    if (others === undefined) this.#byAddress.set(endpoint.address, [endpoint]);
    else others.push(endpoint);
  }

  /** @returns the same list for any order in which the endpoints were added */
  sorted(): readonly Endpoint[] {
    return sortEndpoints([...this.#byAddress.values()].flatMap(joinSame));
  }
}

/**
 * Joins duplicates of an endpoint. While the EndpointSlice controller moves an endpoint to another slice, both slices contain
 * it, and the new slice may list more ports.
 * @param endpoints must all have the same address
 */
function joinSame(endpoints: readonly Endpoint[]): readonly Endpoint[] {
  if (endpoints.length === 1) return endpoints;
  const joined: Endpoint[] = [];
  const sorted = endpoints.toSorted((a, b) => b.ports.length - a.ports.length || compareAtAddress(a, b));
  for (const endpoint of sorted) {
    const at = joined.findIndex(
      ({ ports, hostname }) => hostname === endpoint.hostname && isPartOf(endpoint.ports, ports),
    );
    if (at < 0) joined.push(endpoint);
    else joined[at] = joinEndpoints(joined[at]!, endpoint);
  }
  return joined;
}

function isPartOf(part: readonly EndpointPort[], ports: readonly EndpointPort[]): boolean {
  if (part === ports) return true;
  if (part.length === 0) return ports.length === 0;
  return part.every((one) =>
    ports.some(
      ({ name, protocol, port }) => name === one.name && protocol === one.protocol && port === one.port,
    ),
  );
}

function joinEndpoints(a: Endpoint, b: Endpoint): Endpoint {
  return {
    ...b,
    ...a,
    ready: a.ready || b.ready,
    serving: a.serving || b.serving,
    terminating: a.terminating && b.terminating,
  };
}
