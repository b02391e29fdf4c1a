import { EndpointSet } from "../../src/model/endpoint-set.ts";
import { DEFAULT_RULES, type FailoverPolicy, type FailoverRules } from "../../src/model/failover.ts";
import type { ProbeResult } from "../../src/model/health.ts";
import type { ImportedService } from "../../src/model/imported-service.ts";
import type { PeerState } from "../../src/model/member.ts";
import { type ClusterId, parseClusterId, parseServiceName } from "../../src/model/names.ts";
import { sortEndpoints } from "../../src/model/network/address.ts";
import { formatHostPort } from "../../src/model/network/host-port.ts";
import type {
  Endpoint,
  EndpointPort,
  IpFamily,
  Port,
  ServiceExportState,
  ServiceRecord,
} from "../../src/model/record.ts";
import type { Present } from "../../src/resolve/forecast/assumed-inputs.ts";
import type { SliceContext } from "../../src/resolve/outputs/plan-slices.ts";
import { type FailoverInput, type ResolveInput, resolveService } from "../../src/resolve/resolve.ts";
import type { ClusterFacts } from "../../src/resolve/selection/cluster-facts.ts";
import * as fc from "../support/fast-check.ts";

export const CART = parseServiceName("shop/cart");
export const EAST = parseClusterId("east");
export const WEST = parseClusterId("west");
export const NORTH = parseClusterId("north");
export const HTTP: Port = { name: "http", protocol: "TCP", port: 80 };

export const MINUTE_MS = 60_000;
export const NOW_MS = Date.UTC(2026, 10, 1);

export function makeRecord(fields: Partial<ServiceRecord> = {}): ServiceRecord {
  return {
    service: CART,
    type: "ClusterSetIP",
    exportedAtMs: Date.UTC(2026, 4, 1),
    ports: [HTTP],
    sessionAffinity: "None",
    internalTrafficPolicy: "Cluster",
    ipFamilies: ["IPv4"],
    labels: [],
    annotations: [],
    ...fields,
  };
}

/** Creates an endpoint. Default: ready, with port 8080 for "http". */
export function makeEndpoint(address: string, fields: Partial<Endpoint> = {}): Endpoint {
  return {
    family: address.includes(":") ? "IPv6" : "IPv4",
    address,
    ready: true,
    serving: true,
    terminating: false,
    ports: [{ name: "http", protocol: "TCP", port: 8080 }],
    ...fields,
  };
}

export function makeState(
  cluster: ClusterId,
  record: Partial<ServiceRecord> = {},
  endpoints: readonly Endpoint[] = [],
): ServiceExportState {
  return { cluster, record: makeRecord(record), endpoints: sortEndpoints(endpoints) };
}

export function makeFacts(cluster: ClusterId, fields: Partial<ClusterFacts> = {}): ClusterFacts {
  return { cluster, region: "", zone: "", network: "", verdict: "connected", sinceMs: 0, ...fields };
}

export interface Setting extends Partial<Omit<ResolveInput, "states" | "factsOf" | "self">> {
  readonly self?: ClusterId;
  readonly facts?: readonly ClusterFacts[];
}

/** Creates an input. Default: east resolves, all clusters are connected, and there is an IPv4 ClusterSet IP. */
export function makeInput(states: readonly ServiceExportState[], setting: Setting = {}): ResolveInput {
  const { self = EAST, facts = [], ...rest } = setting;
  const factsOf = (cluster: ClusterId): ClusterFacts =>
    facts.find((known) => known.cluster === cluster) ?? makeFacts(cluster);
  return {
    service: CART,
    states,
    self: factsOf(self),
    factsOf,
    admittedAtMsOf: () => undefined,
    clusterIps: ["10.96.0.7"],
    namespaceExists: true,
    nowMs: NOW_MS,
    expireAfterMs: 15 * MINUTE_MS,
    isolatedMsSince: () => 0,
    ...rest,
  };
}

export function resolve(states: readonly ServiceExportState[], setting: Setting = {}): ImportedService {
  const imported = resolveService(makeInput(states, setting));
  if (imported === undefined) throw new Error("no cluster exports the service");
  return imported;
}

/** A total outage in which these clusters were lost. */
export function cutOff(...clusters: readonly ClusterId[]): FailoverInput["totalOutage"] {
  return { cutOff: new Set(clusters), isEnding: false };
}

export interface Wishes extends Partial<FailoverInput> {
  readonly rules?: Partial<FailoverRules>;
  readonly probeResultOf?: (cluster: ClusterId) => ProbeResult | undefined;
  /** `IP:port` of the endpoints that fail their probes. */
  readonly unresponsiveEndpoints?: (cluster: ClusterId) => ReadonlySet<string>;
}

/** Creates an input. If `rules` is given, the input has a policy, in which they override the default rules. */
export function wishes({ rules, probeResultOf, unresponsiveEndpoints, ...more }: Wishes = {}): FailoverInput {
  const policy: FailoverPolicy = {
    namespace: "shop",
    name: "cart",
    createdAtMs: 0,
    target: { kind: "import", service: CART },
    rules: { ...DEFAULT_RULES, ...rules },
  };
  return {
    policies: rules === undefined ? [] : [policy],
    labels: {},
    flapsOf: () => [],
    totalOutage: cutOff(),
    healthIn: (cluster) => ({
      probeResult: probeResultOf?.(cluster),
      findingsOf:
        unresponsiveEndpoints &&
        (({ address: host }, ports) =>
          ports.some(({ port }) => unresponsiveEndpoints(cluster).has(formatHostPort({ host, port })))
            ? [{ cause: "probeFailed" }]
            : []),
    }),
    ...more,
  };
}

/** Names endpoints that have the default port, as `Wishes.unresponsiveEndpoints` does. */
export function atDefaultPort(addresses: readonly string[]): ReadonlySet<string> {
  return new Set(addresses.map((host) => formatHostPort({ host, port: 8080 })));
}

export function silentFor(cluster: ClusterId, ms: number): ClusterFacts {
  return makeFacts(cluster, { verdict: "unreachable", sinceMs: NOW_MS - ms });
}

export function makeContext(fields: Partial<SliceContext> = {}): SliceContext {
  return { existing: new Set(), ...fields };
}

const PORT_NAMES = ["http", "web", "dns", "grpc"];
const PORT_NUMBERS = [53, 80, 443];

/** Port lists that the API server accepts for one Service. */
export const servicePorts: fc.Arbitrary<readonly Port[]> = fc.oneof(
  fc
    .record(
      { name: fc.constant(""), protocol: protocol(), port: fc.constantFrom(...PORT_NUMBERS) },
      { noNullPrototype: true },
    )
    .map((port) => [port]),
  fc
    .uniqueArray(
      fc.record(
        {
          name: fc.constantFrom(...PORT_NAMES),
          protocol: protocol(),
          port: fc.constantFrom(...PORT_NUMBERS),
        },
        { noNullPrototype: true },
      ),
      { minLength: 1, maxLength: 4, selector: ({ name }) => name },
    )
    .map(uniqueNumbers),
);

function protocol(): fc.Arbitrary<"TCP" | "UDP"> {
  return fc.constantFrom("TCP", "UDP");
}

function uniqueNumbers(ports: readonly Port[]): readonly Port[] {
  return ports.filter(
    (port, at) =>
      ports.findIndex((other) => other.protocol === port.protocol && other.port === port.port) === at,
  );
}

/** Generates the ports of an endpoint: those of the Service with other numbers. Sometimes one port is missing. */
function endpointPorts(ports: readonly Port[]): fc.Arbitrary<readonly EndpointPort[]> {
  return fc
    .record({ offset: fc.constantFrom(0, 8000), dropped: fc.nat({ max: 12 }) })
    .map(({ offset, dropped }) =>
      ports.filter((_, at) => at !== dropped).map((port) => ({ ...port, port: port.port + offset })),
    );
}

function endpointOf(family: IpFamily, cluster: number, ports: readonly Port[]): fc.Arbitrary<Endpoint> {
  const address = fc
    .integer({ min: 1, max: 12 })
    .map((host) =>
      family === "IPv4" ? `10.${cluster}.0.${host}` : `fd00:${cluster + 1}::${host.toString(16)}`,
    );
  return fc.record(
    {
      family: fc.constant(family),
      address,
      zone: fc.constantFrom("eu-a", "eu-b", "us-a"),
      node: fc.constantFrom("node-1", "node-2"),
      ready: fc.boolean(),
      serving: fc.boolean(),
      terminating: fc.boolean(),
      ports: endpointPorts(ports),
    },
    {
      requiredKeys: ["family", "address", "ready", "serving", "terminating", "ports"],
      noNullPrototype: true,
    },
  );
}

/** Sorts endpoints as in a record. Endpoints can share an address. */
function collect(endpoints: readonly Endpoint[]): readonly Endpoint[] {
  const set = new EndpointSet();
  for (const endpoint of endpoints) set.add(endpoint);
  return set.sorted();
}

const CLUSTERS = [EAST, WEST, NORTH, parseClusterId("south.asia")];
const FAMILIES: readonly (readonly IpFamily[])[] = [["IPv4"], ["IPv6"], ["IPv4", "IPv6"], ["IPv6", "IPv4"]];

function exportState(cluster: ClusterId, index: number): fc.Arbitrary<ServiceExportState> {
  return fc
    .record({
      type: fc.constantFrom("ClusterSetIP" as const, "Headless" as const),
      exportedAtMs: fc.integer({ min: 1, max: 3 }),
      ports: servicePorts,
      sessionAffinity: fc.constantFrom("None" as const, "ClientIP" as const),
      internalTrafficPolicy: fc.constantFrom("Cluster" as const, "Local" as const),
      trafficDistribution: fc.constantFrom(undefined, "PreferClose", "PreferSameNode", "Novel"),
      ipFamilies: fc.constantFrom(...FAMILIES),
      labels: fc.constantFrom([], [["team", "a"]] as const, [["team", "b"]] as const),
    })
    .chain(({ trafficDistribution, ...fields }) => {
      const record = makeRecord({
        ...fields,
        ...(trafficDistribution === undefined ? {} : { trafficDistribution }),
      });
      const endpoint = fc
        .constantFrom(...record.ipFamilies)
        .chain((family) => endpointOf(family, index, record.ports));
      return fc
        .array(endpoint, { maxLength: 6 })
        .map((endpoints) => ({ cluster, record, endpoints: collect(endpoints) }));
    });
}

/** Exports of one service by one to four clusters. */
export const exportStates: fc.Arbitrary<readonly ServiceExportState[]> = fc
  .subarray([...CLUSTERS.keys()], { minLength: 1 })
  .chain((indexes) => fc.tuple(...indexes.map((index) => exportState(CLUSTERS[index]!, index))));

const VERDICTS: readonly PeerState[] = [
  "connected",
  "relayed",
  "restarting",
  "suspect",
  "unreachable",
  "left",
  "unknown",
];

/** Random states of all clusters; east is this cluster. */
export const clusterFacts: fc.Arbitrary<readonly ClusterFacts[]> = fc.tuple(
  fc.constant(makeFacts(EAST, { region: "eu", zone: "eu-a" })),
  ...CLUSTERS.slice(1).map((cluster) =>
    fc
      .record({
        verdict: fc.constantFrom(...VERDICTS),
        restoredVerdict: fc.constantFrom<PeerState>("connected", "unreachable"),
        region: fc.constantFrom("eu", "us", ""),
        silentMs: fc.constantFrom(MINUTE_MS, 20 * MINUTE_MS),
      })
      .map(({ silentMs, ...fields }) => makeFacts(cluster, { ...fields, sinceMs: NOW_MS - silentMs })),
  ),
);

/** ClusterIPs of the derived Service. */
export const clusterIps: fc.Arbitrary<readonly string[]> = fc.constantFrom(
  [],
  ["10.96.0.7"],
  ["fd96::7"],
  ["10.96.0.7", "fd96::7"],
  ["fd96::7", "10.96.0.7"],
);

/** The present state for a forecast. The members are east, west, north and the exporters. */
export function presentOf(input: ResolveInput): Present {
  const ids = new Set([EAST, WEST, NORTH, ...input.states.map(({ cluster }) => cluster)]);
  return {
    self: input.self.cluster,
    members: Array.from(ids, input.factsOf),
    inputWith: (change = (state) => state) => ({ ...input, states: input.states.map(change) }),
  };
}
