import type { ImportedService } from "../../../src/model/imported-service.ts";
import type { EndpointPort } from "../../../src/model/record.ts";
import * as fc from "../../support/fast-check.ts";
import { type ClusterSketch, type EndpointSketch, headless } from "../services.ts";

// Generates versions of a headless service, each of which differs a little from the one before.

const tcp = (name: string, port: number): EndpointPort => ({ name, protocol: "TCP", port });
const MANY_PORTS = Array.from({ length: 100 }, (_, at) => tcp(`p${at}`, 8_000 + at));
const PORT_LISTS: readonly (readonly EndpointPort[])[] = [
  [tcp("sql", 1), tcp("http", 2)],
  [tcp("sql", 1), tcp("http", 3)],
  [tcp("http", 1)],
  [tcp("sql", 1), { name: "dns", protocol: "UDP", port: 1 }],
  [tcp("", 1)],
  [tcp("p".repeat(63), 4), tcp("sql", 1)],
  [],
  MANY_PORTS,
];
/** With these, pods share a name with each other, with a pod that has no hostname, and with the cluster `a.east`. */
const HOSTNAMES = ["a", "b", "10-0-0-1", "fd00--2", "not.valid", "h".repeat(63)];
const CLUSTERS = ["east", "a.east", "west"];
const SERVICES = ["shop/db", `${"n".repeat(63)}/${"s".repeat(63)}`];

interface Pod extends EndpointSketch {
  readonly zone: string;
  readonly hasRank: boolean;
  readonly duplicate: string | undefined;
}

interface Cluster extends ClusterSketch {
  readonly endpoints: readonly Pod[];
}

const rarely = <T>(usual: T, other: fc.Arbitrary<T>) =>
  fc.oneof({ weight: 4, arbitrary: fc.constant(usual) }, { weight: 1, arbitrary: other });

function pods(usualPorts: readonly EndpointPort[]): fc.Arbitrary<Pod> {
  const address = fc.tuple(fc.constantFrom("10.0.0.", "10.0.0.", "fd00::"), fc.integer({ min: 1, max: 30 }));
  return fc
    .record({
      address: address.map((parts) => parts.join("")),
      hostname: fc.option(fc.constantFrom(...HOSTNAMES), { freq: 2 }),
      ports: rarely(usualPorts, fc.constantFrom(...PORT_LISTS)),
      ready: rarely(true, fc.boolean()),
      listed: rarely(true, fc.boolean()),
      zone: fc.constantFrom("eu-a", "eu-b"),
      hasRank: rarely(false, fc.boolean()),
      duplicate: rarely<string | undefined>(undefined, fc.constantFrom(...HOSTNAMES)),
    })
    .map(({ hostname, ...pod }) => ({ ...pod, ...(hostname && { hostname }) }));
}

function versionsWith(usualPorts: readonly EndpointPort[]): fc.Arbitrary<readonly (readonly Cluster[])[]> {
  const state = fc.record({
    tier: fc.constantFrom(0, 1),
    verdict: rarely<"connected" | "unreachable">("connected", fc.constant("unreachable")),
  });
  const first = fc.array(fc.tuple(state, fc.array(pods(usualPorts), { maxLength: 20, size: "max" })), {
    minLength: 1,
    maxLength: CLUSTERS.length,
  });
  const change = fc.record({
    cluster: fc.nat(),
    state: rarely<Partial<Cluster>>({}, state),
    at: fc.nat(20),
    removed: rarely(1, fc.constantFrom(0, 3, 20)),
    added: fc.array(pods(usualPorts), { maxLength: 2 }),
  });
  const steps = fc.array(fc.array(change, { minLength: 1, maxLength: 3 }), { minLength: 1, maxLength: 5 });
  return fc.tuple(first, steps).map(([clusters, changes]) => {
    let last: readonly Cluster[] = clusters.map(([each, endpoints], at) => ({
      ...each,
      cluster: CLUSTERS[at]!,
      endpoints,
    }));
    const versions = [last];
    for (const step of changes) {
      for (const { cluster, state: next, at, removed, added } of step) {
        const old = last[cluster % last.length]!;
        const endpoints = old.endpoints.toSpliced(at % (old.endpoints.length + 1), removed, ...added);
        last = last.with(cluster % last.length, { ...old, ...next, endpoints });
      }
      versions.push(last);
    }
    return versions;
  });
}

function toService(name: string, sketches: readonly Cluster[], hasPortViews: boolean): ImportedService {
  const ports = hasPortViews ? [tcp("sql", 1), tcp("http", 2), tcp("dns", 1)] : [];
  const service = headless(name, sketches, { ports, trafficDistribution: "PreferClose" });
  const clusters = service.clusters.map((cluster, at) => ({
    ...cluster,
    endpoints: cluster.endpoints.map((each, pod) => {
      const { zone, hasRank, duplicate } = sketches[at]!.endpoints[pod]!;
      return {
        ...each,
        endpoint: { ...each.endpoint, zone },
        ...(hasRank && { srv: { priority: at, weight: 1 + pod } }),
        ...(duplicate && {
          duplicates: [{ endpoint: { ...each.endpoint, hostname: duplicate }, ports: each.ports }],
        }),
      };
    }),
  }));
  return { ...service, clusters };
}

export const serviceVersions: fc.Arbitrary<readonly ImportedService[]> = fc
  .tuple(
    fc.constantFrom(...SERVICES),
    fc.constantFrom(PORT_LISTS[0]!, MANY_PORTS).chain(versionsWith),
    fc.boolean(),
  )
  .map(([name, versions, hasPortViews]) => versions.map((each) => toService(name, each, hasPortViews)));
