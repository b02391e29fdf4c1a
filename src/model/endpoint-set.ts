import { type FittingEndpoints, fittingEndpoints } from "./endpoint-limits.ts";
import { MAX_ENDPOINTS_PER_ADDRESS } from "./limits.ts";
import { byText } from "./names.ts";
import { sortEndpoints } from "./network/address.ts";
import { byPort, comparePortLists, type Endpoint, type EndpointPort } from "./record.ts";

/** A list of ports in a form that is compared quickly. */
interface PortList {
  /** Position in the order of {@link comparePortLists}. Equal lists have the same rank. */
  readonly rank: number;
  readonly keys: ReadonlySet<string>;
}

type PortLists = ReadonlyMap<readonly EndpointPort[], PortList>;

interface Candidate {
  endpoint: Endpoint;
  readonly ports: PortList;
}

/**
 * Merges endpoints from several EndpointSlices, and applies the limits of one service. An address can have several endpoints,
 * because pods in the host network of one node share it. A tenant can write any slices, so no step compares all pairs of endpoints.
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
    return this.fitting().endpoints;
  }

  /** Returns the list of {@link sorted}, and what the limits have left out. */
  fitting(): FittingEndpoints {
    const groups = [...this.#byAddress.values()];
    const portLists = rankPortLists(groups.filter((same) => same.length > 1).flat());
    const addresses = sortEndpoints(groups.map(([first]) => first!));
    return fittingEndpoints(
      addresses.flatMap(({ address }) => joinSame(this.#byAddress.get(address)!, portLists)),
    );
  }
}

/** Reads each list of ports once. The endpoints of one EndpointSlice share one list. */
function rankPortLists(endpoints: readonly Endpoint[]): PortLists {
  const lists = [...new Set(endpoints.map(({ ports }) => ports))]
    .map((ports) => ({ ports, sorted: ports.toSorted(byPort) }))
    .sort((a, b) => comparePortLists(a.sorted, b.sorted));
  const ranked = new Map<readonly EndpointPort[], PortList>();
  for (const [rank, { ports, sorted }] of lists.entries()) {
    const before = lists[rank - 1];
    if (before !== undefined && comparePortLists(before.sorted, sorted) === 0)
      ranked.set(ports, ranked.get(before.ports)!);
    else
      ranked.set(ports, {
        rank,
        keys: new Set(ports.map(({ name, protocol, port }) => `${name}/${protocol}/${port}`)),
      });
  }
  return ranked;
}

/**
 * Joins duplicates of an endpoint. While the EndpointSlice controller moves an endpoint to another slice, both slices contain
 * it, and the new slice may list more ports.
 * @param endpoints must all have the same address
 * @returns sorted by ports, then by host name
 */
function joinSame(endpoints: readonly Endpoint[], portLists: PortLists): readonly Endpoint[] {
  if (endpoints.length === 1) return endpoints;
  const candidates = endpoints.map((endpoint) => ({ endpoint, ports: portLists.get(endpoint.ports)! }));
  return [...Map.groupBy(candidates, ({ endpoint }) => endpoint.hostname).values()]
    .flatMap(joinOfHost)
    .sort(
      (a, b) => a.ports.rank - b.ports.rank || byText(a.endpoint.hostname ?? "", b.endpoint.hostname ?? ""),
    )
    .map(({ endpoint }) => endpoint);
}

/** Searches for a longer list of ports only among as many endpoints as an address may have. Equal lists are always joined. */
function joinOfHost(candidates: Candidate[]): readonly Candidate[] {
  const searched: Candidate[] = [];
  const others: Candidate[] = [];
  let target: Candidate | undefined;
  candidates.sort((a, b) => b.ports.keys.size - a.ports.keys.size || a.ports.rank - b.ports.rank);
  for (const [at, candidate] of candidates.entries()) {
    if (candidate.ports !== candidates[at - 1]?.ports)
      target = searched.find(({ ports }) => isPartOf(candidate.ports, ports));
    if (target !== undefined) {
      target.endpoint = joinEndpoints(target.endpoint, candidate.endpoint);
      continue;
    }
    target = candidate;
    (searched.length < MAX_ENDPOINTS_PER_ADDRESS ? searched : others).push(candidate);
  }
  return [...searched, ...others];
}

function isPartOf({ keys: part }: PortList, { keys }: PortList): boolean {
  return part.size === 0 ? keys.size === 0 : part.isSubsetOf(keys);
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
