import { DEFAULT_RULES } from "../../../src/model/failover.ts";
import type { ClusterId, ServiceName } from "../../../src/model/names.ts";
import type { Endpoint, EndpointPort, Port } from "../../../src/model/record.ts";
import { SOURCE_CLUSTER_LABEL } from "../../../src/model/well-known-labels.ts";
import type { Random } from "../../../src/runtime/random.ts";
import { hangServiceWrites } from "../../kubernetes/admission.ts";
import { status } from "../../kubernetes/memory-api.ts";
import { labelsOf, SLICES } from "../../kubernetes/world.ts";
import { HTTP, makeEndpoint, makeState } from "../../resolve/builders.ts";
import { between, pick } from "../world/random.ts";
import type { AttachedServices } from "./attached.ts";
import { ipv6Twin } from "./cluster.ts";
import { NODES, nodeOf } from "./dead-nodes.ts";
import {
  CART,
  CLUSTERS,
  DB,
  DNS_PORT,
  EAST,
  OTHERS,
  PORTS,
  type Scene,
  SERVICES,
  SETTLE_MS,
  WRITTEN_MS,
} from "./scene.ts";
import type { ProbeResults } from "./scripted-checks.ts";
import { randomMemberPolicy, randomRules } from "./settings.ts";

const EXTERNAL_ADDRESSES = {
  kind: "LoadBalancer",
  addresses: [
    { family: "IPv4", address: "192.0.2.1" },
    { family: "IPv6", address: "2001:db8::1" },
  ],
  ports: [HTTP, DNS_PORT],
} as const;

interface ApiFaults {
  /** Whether only new slices are refused, as by a quota. Otherwise changes are refused too, as by a webhook. */
  readonly hasQuota: boolean;
  /** Whether the only fault is a webhook for Services that hangs. */
  readonly hasWebhook: boolean;
}

/** Makes random changes of pods, clusters, policies, the daemon and its API server. Each change returns its description. */
export class RandomChanges {
  readonly #scene: Scene;
  readonly #attached: AttachedServices;
  readonly #random: Random;
  readonly #faults: ApiFaults;
  /** Ports of each cluster's Services. Default: `PORTS`. */
  readonly #ports = new Map<ClusterId, readonly Port[]>();
  /** Other clusters that export `cart` with both IP families. */
  readonly #dualStack = new Set(OTHERS);
  /** Age of the exports of the other clusters. If they are older than those of east, they decide the IP families of the import. */
  readonly #exportedAtMs: number;

  constructor(scene: Scene, attached: AttachedServices, random: Random, faults: ApiFaults) {
    this.#faults = faults;
    this.#scene = scene;
    this.#attached = attached;
    this.#random = random;
    this.#exportedAtMs = pick(random, [1, 1, Date.UTC(2100, 0, 1)]);
  }

  /** Exports the services from all clusters, and starts the daemon. */
  async begin(): Promise<void> {
    const { cluster: east, steps } = this.#scene;
    for (const service of SERVICES) {
      east.serve(service, service === DB);
      for (const cluster of CLUSTERS) this.#export(service, cluster);
    }
    for (const zone of ["eu-a", "eu-b"])
      east.api.put("nodes", { metadata: { name: zone, labels: { "topology.kubernetes.io/zone": zone } } });
    east.setDualStack(CART, true);
    this.#attached.begin();
    steps.push(this.#changePolicy());
    await this.#scene.start();
    await this.#scene.passTime(SETTLE_MS);
    // These changes matter most while the derived Service has a selector, which later steps often remove.
    steps.push(await (this.#random() < 0.5 ? this.#changeMachines() : this.#changeFamilies(EAST)));
  }

  /** @param isOwn whether to change only the pods, the daemon or the API server of east. No such change may cost a reserve */
  async change(isOwn: boolean): Promise<string> {
    const random = this.#random;
    const own = [
      () => this.#changeEndpoint(EAST),
      () => this.#changeEndpoint(EAST),
      () => this.#export(pick(random, SERVICES), EAST),
      () => this.#removeOwnPods(),
      () => this.#toggleApi(),
      () => (this.#faults.hasWebhook ? this.#toggleWebhook() : this.#toggleBusy()),
      () => this.#toggleDaemon(),
    ];
    const others = [
      () => this.#changeEndpoint(pick(random, OTHERS)),
      () => this.#changeEndpoint(pick(random, OTHERS)),
      () => this.#export(pick(random, SERVICES), pick(random, OTHERS)),
      () => this.#movePort(),
      () => this.#changeMachines(),
      () => this.#changeFamilies(random() < 0.7 ? EAST : pick(random, OTHERS)),
      () => this.#changeReachability([pick(random, OTHERS)]),
      () => this.#changeReachability([pick(random, OTHERS)]),
      () => this.#changeReachability(OTHERS),
      () => this.#probe(),
      () => this.#changeNodes(EAST),
      () => this.#changeNodes(pick(random, OTHERS)),
      () => this.#changeMemberPolicy(),
      () => this.#changePolicy(),
      () => this.#attached.toggle(),
    ];
    return pick(random, isOwn ? own : others)();
  }

  #export(service: ServiceName, cluster: ClusterId): string {
    const count = between(this.#random, 0, 4);
    const prefix = `10.${CLUSTERS.indexOf(cluster) + 1}.${service === CART ? 0 : 1}`;
    const endpoints = Array.from({ length: count }, (_, at) =>
      this.#endpoint(`${prefix}.${at + 1}`, cluster),
    );
    this.#setEndpoints(service, cluster, endpoints);
    return `${cluster} has ${count} pods of ${service}`;
  }

  #removeOwnPods(): string {
    this.#setEndpoints(CART, EAST, []);
    return "all pods of cart in east are removed";
  }

  async #changeMachines(): Promise<string> {
    const count = pick(this.#random, [0, 1, 2]);
    const machines = Array.from({ length: count }, (_, at) => this.#endpoint(`10.1.9.${at + 1}`, EAST));
    this.#scene.setMachines(CART, machines);
    return this.#complete(`east lists ${count} machines beside the pods of cart`);
  }

  async #changeFamilies(cluster: ClusterId): Promise<string> {
    const isDualStack = this.#random() < 0.4;
    if (cluster === EAST) this.#scene.cluster.setDualStack(CART, isDualStack);
    else {
      this.#dualStack[isDualStack ? "add" : "delete"](cluster);
      this.#setEndpoints(CART, cluster, this.#scene.endpointsOf(CART, cluster));
    }
    return this.#complete(`${cluster} exports cart with ${isDualStack ? "both IP families" : "IPv4 only"}`);
  }

  /** Usually lets the daemon complete a change before the next one, so that its result is checked. */
  async #complete(change: string): Promise<string> {
    this.#scene.disturbedMs = this.#scene.clock.now();
    if (this.#random() < 0.8) await this.#scene.clock.advance(WRITTEN_MS);
    return change;
  }

  #endpoint(address: string, cluster: ClusterId): Endpoint {
    const ports = this.#podPortsOf(cluster);
    return makeEndpoint(address, {
      ports: cluster === EAST ? ports : ports.slice(0, between(this.#random, 1, 2)),
      zone: pick(this.#random, ["eu-a", "eu-b"]),
      node: nodeOf(address),
      ...this.#conditions(),
    });
  }

  #conditions(): Pick<Endpoint, "ready" | "serving" | "terminating"> {
    return pick(this.#random, [
      { ready: true, serving: true, terminating: false },
      { ready: true, serving: true, terminating: false },
      { ready: false, serving: false, terminating: false },
      { ready: false, serving: true, terminating: true },
    ]);
  }

  #changeEndpoint(cluster: ClusterId): string {
    const service = pick(this.#random, SERVICES);
    const endpoints = this.#scene.endpointsOf(service, cluster);
    if (endpoints.length === 0) return "no change";
    const flipped = pick(this.#random, endpoints);
    const conditions = this.#conditions();
    this.#setEndpoints(
      service,
      cluster,
      endpoints.map((each) => (each === flipped ? { ...each, ...conditions } : each)),
    );
    return `${flipped.address} of ${cluster} is ${JSON.stringify(conditions)}`;
  }

  #setEndpoints(service: ServiceName, cluster: ClusterId, endpoints: readonly Endpoint[]): void {
    if (cluster === EAST) {
      this.#scene.setOwnPods(service, endpoints);
      return;
    }
    const type = service === CART ? "ClusterSetIP" : "Headless";
    const externalAddresses = service === CART ? { externalAddresses: EXTERNAL_ADDRESSES } : {};
    const ports = this.#ports.get(cluster) ?? PORTS;
    const isDualStack = service === CART && this.#dualStack.has(cluster);
    const record = {
      service,
      ipFamilies: isDualStack ? (["IPv4", "IPv6"] as const) : (["IPv4"] as const),
      type,
      exportedAtMs: this.#exportedAtMs,
      ports,
      trafficDistribution: "PreferClose",
      ...externalAddresses,
    } as const;
    this.#scene.setExport(
      makeState(cluster, record, isDualStack ? [...endpoints, ...endpoints.map(ipv6Twin)] : endpoints),
    );
  }

  /** Removes the DNS port from all other clusters except a random one. */
  #movePort(): string {
    const next = pick(this.#random, OTHERS);
    for (const cluster of OTHERS) {
      this.#ports.set(cluster, cluster === next ? PORTS : [HTTP]);
      const ports = this.#podPortsOf(cluster);
      this.#setEndpoints(
        CART,
        cluster,
        this.#scene.endpointsOf(CART, cluster).map((each) => ({ ...each, ports })),
      );
    }
    return `${next} is the only other cluster with port ${DNS_PORT.name}`;
  }

  #podPortsOf(cluster: ClusterId): readonly EndpointPort[] {
    const ports = this.#ports.get(cluster) ?? PORTS;
    return ports.map((port) => (port === HTTP ? { ...HTTP, port: 8080 } : port));
  }

  async #changeNodes(cluster: ClusterId): Promise<string> {
    const down = new Set(NODES.filter(() => this.#random() < 0.4));
    this.#scene.setDownNodes(cluster, down);
    return this.#complete(`nodes of ${cluster} that are down: ${[...down].join(", ") || "none"}`);
  }

  async #changeReachability(clusters: readonly ClusterId[]): Promise<string> {
    const isUnreachable = this.#random() < 0.5;
    await this.#scene.setUnreachable(clusters, isUnreachable);
    return `${clusters.join(", ")}: ${isUnreachable ? "unreachable" : "reachable"}`;
  }

  /** Sets random results of probes and of the path check. */
  #probe(): string {
    const cluster = pick(this.#random, OTHERS);
    const addresses = SERVICES.flatMap((service) => this.#scene.endpointsOf(service, cluster)).map(
      ({ address }) => address,
    );
    const unresponsive = new Set(addresses.filter(() => this.#random() < 0.4));
    const all = pick<Pick<ProbeResults, "result">>(this.#random, [
      { result: "responsive" },
      { result: "unresponsive" },
      {},
    ]);
    const { path } = pick<Pick<ProbeResults, "path">>(this.#random, [
      { path: "responsive" },
      { path: "unresponsive" },
      {},
      {},
    ]);
    this.#scene.setProbeResults(cluster, { ...all, path, unresponsive });
    return `probes of ${cluster}: ${all.result}; path: ${path}; unresponsive endpoints: ${[...unresponsive].join(", ")}`;
  }

  #changeMemberPolicy(): string {
    const cluster = pick(this.#random, CLUSTERS);
    const policy = randomMemberPolicy(this.#random, this.#scene.clock.wall());
    this.#scene.setMemberPolicy(cluster, policy);
    return `member policy of ${cluster}: ${JSON.stringify(policy)}`;
  }

  #changePolicy(): string {
    // The default rules prefer the own cluster, so the derived Service can have a selector.
    const rules = this.#random() < 0.4 ? DEFAULT_RULES : randomRules(this.#random, CLUSTERS);
    const hasPolicy = this.#random() >= 0.2;
    this.#scene.setRules(hasPolicy ? rules : undefined);
    return `policy: ${hasPolicy ? JSON.stringify(rules) : "none"}`;
  }

  #toggleApi(): string {
    this.#scene.isApiDown = !this.#scene.isApiDown;
    if (this.#scene.isApiDown) this.#scene.cluster.api.goAway();
    else this.#scene.cluster.api.comeBack();
    return `the API server is ${this.#scene.isApiDown ? "down" : "up"}`;
  }

  #toggleWebhook(): string {
    const scene = this.#scene;
    scene.isBusy = !scene.isBusy;
    scene.hasHangingWebhook = scene.isBusy;
    scene.cluster.api.fault = scene.isBusy ? hangServiceWrites(scene.clock) : () => undefined;
    return `the webhook for Services ${scene.isBusy ? "hangs" : "works"}`;
  }

  /** Starts or ends a fault: the API server refuses random requests, or the slices of one cluster. */
  #toggleBusy(): string {
    const { api } = this.#scene.cluster;
    this.#scene.isBusy = !this.#scene.isBusy;
    const refused = this.#random() < 0.5 ? pick(this.#random, CLUSTERS) : undefined;
    this.#scene.refused = this.#scene.isBusy ? refused : undefined;
    api.fault = ({ verb, resource, body }) => {
      if (!this.#scene.isBusy) return undefined;
      if (refused !== undefined) {
        const isRefused = resource === SLICES && labelsOf(body)[SOURCE_CLUSTER_LABEL] === refused;
        return isRefused && (verb === "create" || !this.#faults.hasQuota)
          ? status(403, "Forbidden", "denied by policy")
          : undefined;
      }
      if (this.#random() < 0.7) return undefined;
      return status(pick(this.#random, [429, 500, 503]), "Busy", "too much to do");
    };
    if (!this.#scene.isBusy) return "the API server is not busy";
    return refused === undefined
      ? "the API server is busy"
      : `the API server refuses ${this.#faults.hasQuota ? "new " : ""}slices of ${refused}`;
  }

  /** Stops the daemon, and starts another at once or later. */
  async #toggleDaemon(): Promise<string> {
    if (this.#scene.daemon !== undefined) await this.#scene.stop();
    if (this.#scene.isApiDown || this.#random() < 0.5) return "no daemon runs";
    await this.#scene.start();
    return "another daemon runs";
  }
}
