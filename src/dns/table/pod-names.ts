import { isReachable } from "../../model/member.ts";
import { isDnsLabel } from "../../model/names.ts";
import { addressLabel, readIpv4 } from "../../model/network/address.ts";
import type { Endpoint } from "../../model/record.ts";
import type { DnsCandidate } from "../../resolve/outputs/dns-cap.ts";
import { addressSets, type Host, type NameTable, parentOf } from "./name-answers.ts";

/** An endpoint of a headless service, as far as its name depends on it. */
type Named = Pick<DnsCandidate, "cluster" | "endpoint">;

const MAX_COMPARED = 8;
/** Matches the label of every IPv6 address, and few hostnames. */
const LIKE_IPV6_LABEL = /^[\da-f]+(-[\da-f]*){2,}$/;

/** The names `<hostname>.<cluster id>` of the ready endpoints of a headless service. Endpoints may share a name. */
export class PodNames {
  readonly ready: readonly DnsCandidate[];
  readonly clusters: readonly string[];
  readonly #base: string;
  readonly #maxAddresses: number;

  constructor(ready: readonly DnsCandidate[], base: string, maxAddresses: number) {
    this.ready = ready;
    this.clusters = clustersOf(ready);
    this.#base = base;
    this.#maxAddresses = maxAddresses;
  }

  nameOf({ cluster, endpoint }: Named): string {
    return `${labelOf(endpoint)}.${cluster.cluster}.${this.#base}`;
  }

  /**
   * Adds the names of the endpoints. Also adds each `<cluster id>`, without records: an NXDOMAIN for this name would also deny the
   * names below it (RFC 8020).
   * @param labels adds only the names of endpoints that begin with one of these. Default: all
   * @returns the addresses of each added name
   */
  addTo(table: NameTable, labels?: ReadonlySet<string>): ReadonlyMap<string, readonly string[]> {
    for (const cluster of this.clusters) {
      for (let name = `${cluster}.${this.#base}`; name !== this.#base; name = parentOf(name))
        table.add(name, []);
    }
    const hosts = new Map<string, readonly string[]>();
    for (const [name, endpoints] of this.#group(labels)) {
      const addresses = this.#addressesOf(endpoints);
      if (addresses.length === this.#maxAddresses) {
        const kept = new Set(addresses);
        table.omittedCount += endpoints.filter(({ endpoint }) => !kept.has(endpoint.address)).length;
      }
      table.add(name, addressSets([addresses]), !isReachable(endpoints[0]!.cluster.verdict));
      hosts.set(name, addresses);
    }
    return hosts;
  }

  /** Returns these names of endpoints with their addresses. */
  lookUp(names: readonly string[]): readonly Host[] {
    const endpointsOf = this.#group(new Set(names.map(firstLabelOf)));
    return names.map((name) => ({ name, addresses: this.#addressesOf(endpointsOf.get(name)!) }));
  }

  #group(labels: ReadonlySet<string> | undefined): ReadonlyMap<string, readonly DnsCandidate[]> {
    return Map.groupBy(labels ? withLabels(this.ready, labels) : this.ready, (each) => this.nameOf(each));
  }

  /** @param endpoints all that have one name */
  #addressesOf(endpoints: readonly DnsCandidate[]): readonly string[] {
    return [...new Set(endpoints.map(({ endpoint }) => endpoint.address))].slice(0, this.#maxAddresses);
  }
}

/** Making the label of each endpoint would be slow, so most are ruled out by their hostname and address. */
function withLabels(
  endpoints: readonly DnsCandidate[],
  labels: ReadonlySet<string>,
): readonly DnsCandidate[] {
  const ipv4 = new Set(
    Array.from(labels, (label) => label.replaceAll("-", ".")).filter((text) => readIpv4(text) >= 0),
  );
  const hasIpv6 = labels.values().some((label) => LIKE_IPV6_LABEL.test(label));
  // Comparing with a few texts is cheaper than hashing each address.
  const few = ipv4.size <= MAX_COMPARED ? [...ipv4] : undefined;
  const hasIpv4 = (address: string) => few?.includes(address) ?? ipv4.has(address);
  const mayMatch = ({ hostname, family, address }: Endpoint) =>
    (hostname !== undefined && labels.has(hostname)) || (family === "IPv6" ? hasIpv6 : hasIpv4(address));
  return endpoints.filter(({ endpoint }) => mayMatch(endpoint) && labels.has(labelOf(endpoint)));
}

function firstLabelOf(name: string): string {
  return name.slice(0, name.indexOf("."));
}

/** The first label of an endpoint's name: its hostname, or else its address with dashes. */
function labelOf({ hostname, address }: Endpoint): string {
  return hostname !== undefined && isDnsLabel(hostname) ? hostname : addressLabel(address);
}

/** Compares two versions of a service. @returns the first labels of all names that may differ */
export function findChangedLabels(podsBefore: PodNames, podsAfter: PodNames): ReadonlySet<string> {
  const [before, after] = [podsBefore.ready, podsAfter.ready];
  let start = 0;
  while (isSame(before[start], after[start])) start += 1;
  let end = 0;
  const maxEnd = Math.min(before.length, after.length) - start;
  while (end < maxEnd && isSame(before.at(-1 - end), after.at(-1 - end))) end += 1;
  // Between the common start and end, the endpoints outside a common subsequence count as changed.
  const old = before.slice(start, before.length - end);
  const indexes = new Map(old.map(({ endpoint }, at) => [endpoint.address, at]));
  const changed: Named[] = [];
  let next = 0;
  for (const each of after.slice(start, after.length - end)) {
    const at = isSame(old[next], each) ? next : (indexes.get(each.endpoint.address) ?? -1);
    if (at < next || !isSame(old[at], each)) changed.push(each);
    else {
      for (; next < at; next += 1) changed.push(old[next]!);
      next += 1;
    }
  }
  // The name of the cluster `a.b` is also that of a pod `a` in the cluster `b`, and must not lose that pod's records.
  const ids = new Set([...podsBefore.clusters, ...podsAfter.clusters]);
  const shared = [...ids].filter((id) => id.includes(".") && ids.has(parentOf(id))).map(firstLabelOf);
  return new Set([...changed.concat(old.slice(next)).map(({ endpoint }) => labelOf(endpoint)), ...shared]);
}

function clustersOf(endpoints: readonly Named[]): readonly string[] {
  const firsts = endpoints.filter(({ cluster }, at) => at === 0 || cluster !== endpoints[at - 1]!.cluster);
  return firsts.map(({ cluster }) => cluster.cluster);
}

function isSame(a: Named | undefined, b: Named | undefined): boolean {
  return (
    a !== undefined &&
    a.endpoint.address === b?.endpoint.address &&
    a.endpoint.hostname === b.endpoint.hostname &&
    a.cluster.cluster === b.cluster.cluster &&
    isReachable(a.cluster.verdict) === isReachable(b.cluster.verdict)
  );
}
