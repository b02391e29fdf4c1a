import type { Endpoint, EndpointPort } from "./record.ts";

const NO_DUPLICATES: ReadonlyMap<Endpoint, Endpoint> = new Map();

/**
 * Finds endpoints that repeat the address and ports of another one under another host name, or under none. They are the same
 * pod, which two EndpointSlices list. An export has them all, because each has its own DNS name.
 * @returns for each duplicate, the endpoint that stands for the pod. It has all ports of the duplicate, and no worse conditions
 */
export function findDuplicates(endpoints: readonly Endpoint[]): ReadonlyMap<Endpoint, Endpoint> {
  // `EndpointSet` has already joined the duplicates whose host names do not differ.
  if (endpoints.every(({ hostname }) => hostname === undefined)) return NO_DUPLICATES;
  const duplicates = new Map<Endpoint, Endpoint>();
  const portKeys = new Map<readonly EndpointPort[], ReadonlySet<string>>();
  const keysOf = ({ ports }: Endpoint) =>
    portKeys.getOrInsertComputed(
      ports,
      () => new Set(ports.map(({ name, protocol, port }) => `${name}/${protocol}/${port}`)),
    );
  const isRepeatedBy = (pod: Endpoint, other: Endpoint) =>
    other.ports.length === 0 ? pod.ports.length === 0 : keysOf(other).isSubsetOf(keysOf(pod));
  for (const atAddress of Map.groupBy(endpoints, ({ address }) => address).values()) {
    const pods: Endpoint[] = [];
    for (const endpoint of atAddress.sort(byPreference)) {
      const pod = pods.find((each) => isRepeatedBy(each, endpoint));
      if (pod === undefined) pods.push(endpoint);
      else duplicates.set(endpoint, pod);
    }
  }
  return duplicates;
}

/** Keeps one endpoint for each pod and IP family. */
export function withoutDuplicates(endpoints: readonly Endpoint[]): readonly Endpoint[] {
  const duplicates = findDuplicates(endpoints);
  return duplicates.size === 0 ? endpoints : endpoints.filter((each) => !duplicates.has(each));
}

/** The best conditions come first, then the most ports, then the entry that says most about the pod. */
function byPreference(a: Endpoint, b: Endpoint): number {
  const first = (isPreferred: (endpoint: Endpoint) => boolean) =>
    Number(isPreferred(b)) - Number(isPreferred(a));
  return (
    first(({ ready }) => ready) ||
    first(({ serving }) => serving) ||
    b.ports.length - a.ports.length ||
    first(({ isNodeDown }) => isNodeDown === true) ||
    first(({ hostname }) => hostname !== undefined)
  );
}
