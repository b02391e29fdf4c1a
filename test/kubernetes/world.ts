import { readFileSync } from "node:fs";
import { parse } from "yaml";
import type { HeadMark, MemberView } from "../../src/model/member.ts";
import { byText, type ClusterId, nameOf, namespaceOf, type ServiceName } from "../../src/model/names.ts";
import { SOURCE_CLUSTER_LABEL, SOURCE_SERVICE_LABEL } from "../../src/model/well-known-labels.ts";
import { derivedServiceName } from "../../src/resolve/outputs/object-names.ts";
import type { JsonObject } from "../../src/text/json.ts";
import { fields, items, text } from "../../src/text/json.ts";
import { CART, EAST } from "../resolve/builders.ts";
import { VirtualClock } from "../support/virtual-clock.ts";
import { Clusterset } from "./clusterset.ts";
import { type Json, MemoryApi } from "./memory-api.ts";

export const EXPORTS = "serviceexports.multicluster.x-k8s.io";
export const IMPORTS = "serviceimports.multicluster.x-k8s.io";
export const SLICES = "endpointslices.discovery.k8s.io";
export const MEMBERS = "clustersetmembers.causeway.dev";
export const POLICIES = "failoverpolicies.causeway.dev";
export const CRDS = "customresourcedefinitions.apiextensions.k8s.io";
export const AMBIENT_NAMESPACE = {
  metadata: { name: "mesh", labels: { "istio.io/dataplane-mode": "ambient" } },
};
export const DERIVED = `shop/${derivedServiceName(CART)}`;

/** After this time, all changes are written. It is longer than any interval between two writes of an object. */
export const SETTLE_MS = 2_000;

/** The cluster east with an API server in memory and a virtual clock. */
export class World extends Clusterset implements AsyncDisposable {
  readonly api: MemoryApi;
  readonly clock: VirtualClock;

  private constructor(api: MemoryApi, clock: VirtualClock) {
    super(api, clock);
    this.api = api;
    this.clock = clock;
  }

  /** Creates the API server with two namespaces and the CRDs. */
  static create(): World {
    const clock = new VirtualClock();
    const world = new World(new MemoryApi(clock), clock);
    for (const name of ["kube-system", "shop"]) world.api.put("namespaces", { metadata: { name } });
    for (const name of [EXPORTS, IMPORTS, MEMBERS]) world.api.put(CRDS, crd(name));
    return world;
  }

  /** Creates the API server, starts the informers, and waits until they have listed all kinds. */
  static async start(prepare: (api: MemoryApi) => void = () => {}): Promise<World> {
    const world = World.create();
    prepare(world.api);
    await world.opened();
    return world;
  }

  static async begun(prepare?: (api: MemoryApi) => void): Promise<World> {
    const world = await World.start(prepare);
    world.begin();
    await world.settle();
    return world;
  }

  async opened(): Promise<void> {
    this.open();
    await this.clock.advance(100);
    await this.kubernetes.synced(AbortSignal.timeout(1_000));
  }

  /** Restarts the daemon: only the objects in the API server remain. */
  async restart(): Promise<void> {
    await this.stop();
    await this.opened();
    this.begin();
    await this.settle();
  }

  async stop(): Promise<void> {
    const closed = this.close().then(() => true);
    // Running writes must end first, and they wait for the virtual clock.
    for (let isClosed = false; !isClosed;) {
      isClosed = await Promise.race([closed, this.clock.advance(1_000).then(() => false)]);
    }
  }

  async settle(ms = SETTLE_MS): Promise<void> {
    await this.clock.advance(ms);
  }

  // Objects in the API server.

  get import(): Json | undefined {
    return this.api.get(IMPORTS, CART);
  }

  get derived(): Json | undefined {
    return this.api.get("services", DERIVED);
  }

  /** The slices of one import. */
  slices(service: ServiceName = CART): readonly Json[] {
    return this.api
      .keys(SLICES)
      .map((key) => this.api.get(SLICES, key) ?? {})
      .filter(({ metadata }) => {
        const { namespace, labels } = fields(metadata);
        return namespace === namespaceOf(service) && fields(labels)[SOURCE_SERVICE_LABEL] === nameOf(service);
      });
  }

  slicesFrom(cluster: ClusterId, service: ServiceName = CART): readonly Json[] {
    return this.slices(service).filter(
      ({ metadata }) => fields(fields(metadata).labels)[SOURCE_CLUSTER_LABEL] === cluster,
    );
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.stop();
  }
}

/** A CRD from `deploy/`. */
export function crd(name: string): JsonObject {
  const [plural = "", ...group] = name.split(".");
  const file = new URL(`../../deploy/crds/${group.join(".")}_${plural}.yaml`, import.meta.url);
  const known = definitions.get(name) ?? fields(parse(readFileSync(file, "utf8")));
  definitions.set(name, known);
  return known;
}

/** The CRD of ClusterSetMember, with only those fields in `status.recovery.sizes` that version 0.5.0 had. */
export function olderMemberCrd(): JsonObject {
  const added = ["isOutside", "phase", "countedPods", "formerPods", "formerSince", "fadedMilliseconds"];
  return fields(
    JSON.parse(
      JSON.stringify(crd(MEMBERS), (name, value: unknown) => (added.includes(name) ? undefined : value)),
    ),
  );
}

const definitions = new Map<string, JsonObject>();

/**
 * The EndpointSlice that Kubernetes writes for the selector of a Service in namespace shop, with port `http`.
 * @param addresses ready pods of one IP family
 * @param labels the labels of the Service
 */
export function selectedPods(service: string, addresses: readonly string[], labels: JsonObject = {}): Json {
  const addressType = addresses[0]?.includes(":") ? "IPv6" : "IPv4";
  return {
    metadata: {
      namespace: "shop",
      name: `${service}-${addressType.toLowerCase()}`,
      labels: {
        ...labels,
        "kubernetes.io/service-name": service,
        "endpointslice.kubernetes.io/managed-by": "endpointslice-controller.k8s.io",
      },
    },
    addressType,
    ports: [{ name: "http", protocol: "TCP", port: 8080 }],
    endpoints: addresses.map((address) => ({ addresses: [address] })),
  };
}

/** The condition of a type; empty if there is none. */
export function conditionOf(object: Json | undefined, type: string): JsonObject {
  const conditions = items(fields(object?.status).conditions).map(fields);
  return conditions.find((condition) => condition.type === type) ?? {};
}

export function labelsOf(object: Json | undefined): JsonObject {
  return fields(fields(object?.metadata).labels);
}

export function annotationsOf(object: Json | undefined): JsonObject {
  return fields(fields(object?.metadata).annotations);
}

export function addressesOf(slices: readonly Json[]): readonly string[] {
  return slices
    .flatMap(({ endpoints }) => items(endpoints))
    .map((endpoint) => text(items(fields(endpoint).addresses)[0]))
    .sort();
}

/** The recorded Events, as `<type> <reason> <kind>/<name>`. */
export function eventsOf(world: World): readonly string[] {
  return world.api
    .keys("events")
    .map((key) => world.api.get("events", key) ?? {})
    .map(({ type, reason, involvedObject }) => {
      const { kind, name } = fields(involvedObject);
      return `${text(type)} ${text(reason)} ${text(kind)}/${text(name)}`;
    })
    .toSorted(byText);
}

export const HEAD: HeadMark = { epoch: 3n, nonce: "ab", seq: 7n, beacon: 2n };

export function memberView(cluster: ClusterId, more: Partial<MemberView> = {}): MemberView {
  return {
    cluster,
    self: cluster === EAST,
    verdict: "connected",
    sinceMs: Date.UTC(2026, 0, 1),
    cause: "a test says so",
    addresses: [],
    lagMs: 0,
    services: 0,
    endpoints: 0,
    records: 0,
    refusals: new Map(),
    ...more,
  };
}
