import assert from "node:assert/strict";
import type { NodeFacts } from "../../harness/facts.ts";
import { type EndpointSlice, endpointsOf } from "../../support/objects.ts";
import { resourcePath, type TestCluster } from "../../support/test-cluster.ts";
import { isOf, type Request, Traffic } from "../../support/traffic.ts";
import { readConntrack, type TrackedConnection } from "./conntrack.ts";
import {
  createNamespace,
  deletePods,
  type Pod,
  SHOP_POD,
  startPods,
  until,
  untilListening,
  untilServiceRulesExist,
} from "./pods.ts";
import { PORT_NAME, type Route, type Routes } from "./routes.ts";
import { ALL_SERVICES, NO_STANDBY, type ServiceKind } from "./services.ts";

/** The label of the pods that the Services select. */
export const APP = "shop";
export const PORT = { name: PORT_NAME, port: 42 };
/** The ordinary ClusterIP of the client's own pods. If it loses connections, the machine has stalled. */
export const CONTROL = "control";
/** The client reports a connection as lost after this time. */
export const CLIENT_TIMEOUT_MS = 1_000;
/** A shop is healthy after this time without a lost connection. */
const HEALTHY_MS = 1_000;
const OWN_POD_COUNT = 2;

export interface ShopOptions {
  readonly namespace: string;
  readonly server: TestCluster;
  readonly client: TestCluster;
  readonly routes: Routes;
  /** Default: all. The first one must use all of the server's pods. */
  readonly services?: readonly ServiceKind[];
  /** The nodes of the server's pods. Default: one pod on each of the first two nodes, and two on each other one. */
  readonly nodes?: readonly NodeFacts[];
  /** Replaces fields in the spec of the Services. */
  readonly serviceSpec?: { readonly type?: "LoadBalancer" | "NodePort"; readonly ports?: readonly object[] };
  /** Replaces fields in the spec of the server's pods. */
  readonly podSpec?: object;
  /** The policies' `hold`, which does not grow. Default: 1. */
  readonly holdSeconds?: number;
  /** Runs when the pods are ready, before any daemon knows them. */
  readonly beforeExport?: (shop: Shop) => Promise<unknown>;
}

/** A connection without a response. */
export interface Loss extends Request {
  /**
   * Set if an older entry of connection tracking, with the same source port, led it to an endpoint that Causeway had already
   * withdrawn.
   */
  readonly staleEntry?: TrackedConnection;
}

/**
 * A namespace with pods in two clusters, of which the server has more. Several exported Services select the same pods, each with
 * another policy. A client in a pod opens 20 connections per second to each ClusterSet IP.
 */
export class Shop implements AsyncDisposable {
  readonly namespace: string;
  readonly server: TestCluster;
  readonly client: TestCluster;
  readonly services: readonly ServiceKind[];
  /** The server's pods, without those that are being deleted. */
  pods: readonly Pod[] = [];
  clientPod!: Pod;
  traffic!: Traffic;
  readonly #options: ShopOptions;
  readonly #parts = new AsyncDisposableStack();
  readonly #ips = new Map<string, string>();
  readonly #losses = new Map<Request, Loss>();
  #olderEntries: readonly TrackedConnection[] = [];

  constructor(options: ShopOptions) {
    this.namespace = options.namespace;
    this.server = options.server;
    this.client = options.client;
    this.services = options.services ?? ALL_SERVICES;
    this.#options = options;
  }

  /** Creates the pods and Services, exports them, and starts the client. */
  async open(): Promise<void> {
    const { namespace, server, client } = this;
    await Promise.all([server, client].map((cluster) => createNamespace(cluster, namespace)));
    await Promise.all([this.#startOwnPods(), this.addPods()]);
    this.#parts.defer(() => this.removePods());
    await this.#options.beforeExport?.(this);
    await Promise.all(this.services.map((service) => this.#export(service)));
    this.#ips.set(CONTROL, (await client.service(namespace, this.services[0]!.name))!.spec.clusterIP!);
    await untilServiceRulesExist(this.clientPod.node, [...this.#ips.values()]);
    this.#startClient();
    await this.untilHealthy();
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.#parts.disposeAsync();
  }

  /** Stops the client. Disposing of the result starts a new client, without the earlier results. */
  pauseClient(): Disposable {
    this.traffic[Symbol.dispose]();
    return { [Symbol.dispose]: () => this.#startClient() };
  }

  /** Starts pods in the server's cluster. Default: as many as at first, on the same nodes. */
  async addPods(nodes = this.#options.nodes ?? spreadOver(this.server)): Promise<readonly Pod[]> {
    const added = await startPods(this.server, this.namespace, APP, nodes, this.#options.podSpec ?? SHOP_POD);
    this.pods = [...this.pods, ...added];
    return added;
  }

  /** The pods have no readiness probe, so they are ready before they listen. This one joins the Services only when it listens. */
  async addListeningPod(node: Pod["node"]): Promise<Pod> {
    const spec = this.#options.podSpec ?? SHOP_POD;
    const pod = (await startPods(this.server, this.namespace, `new-${APP}`, [node], spec))[0]!;
    await untilListening(pod);
    await this.server.kubectl.ok(`-n ${this.namespace} label --overwrite pod ${pod.name} app=${APP}`);
    this.pods = [...this.pods, pod];
    return pod;
  }

  async removePods(pods = this.pods): Promise<void> {
    this.pods = this.pods.filter((pod) => !pods.includes(pod));
    await deletePods(this.server, this.namespace, pods);
  }

  /** The server's addresses in the slices of a service at `sinceMs`, and after each later change. */
  routesOf({ name }: ServiceKind, sinceMs = Date.now()): readonly [Route, ...Route[]] {
    return this.#options.routes.since(`${this.namespace}/${name}`, this.server.id, sinceMs);
  }

  /** Whether the server's pods have answered a connection to this service since `sinceMs`. */
  reachesServer({ name }: ServiceKind, sinceMs: number): boolean {
    return this.traffic.podsSince(sinceMs, name).some((pod) => pod !== undefined && isOf(this.server, pod));
  }

  /** Asserts that each service uses the server as its policy intends, apart from the failed addresses. */
  assertInUse(isFailed: (address: string) => boolean = () => false): void {
    const hasPodAddresses = this.#options.serviceSpec?.type === undefined;
    for (const service of this.services) {
      const { listed, inUse } = this.routesOf(service)[0];
      const message = `${service.name} uses [${inUse.join(" ")}] of ${this.server.id}`;
      assert.equal(inUse.length > 0, service.uses !== "none", message);
      if (service.uses !== "all" || (service.policy && !hasPodAddresses)) continue;
      const wanted = hasPodAddresses ? this.pods.map(({ address }) => address) : listed;
      const working = wanted.filter((address) => !isFailed(address));
      assert.deepEqual(inUse.toSorted(), working.toSorted(), `${message} instead of [${working.join(" ")}]`);
    }
  }

  /** Asserts that no service uses a failed address of the server, unless it has no other endpoints. Default: all have failed. */
  assertLeft(isFailed?: (address: string) => boolean): void {
    for (const service of this.services) {
      if (service === NO_STANDBY && isFailed === undefined) continue;
      const failed = this.routesOf(service)[0].inUse.filter((address) => isFailed?.(address) ?? true);
      assert.ok(failed.length === 0, `${service.name} still uses ${failed.join(" ")}`);
    }
  }

  /** Waits until the slices are as intended, and the client gets responses. @returns when the slices were */
  async untilHealthy(): Promise<number> {
    await until(`the slices of ${this.namespace}`, () => this.assertInUse());
    const sinceMs = Date.now();
    await until(`the client of ${this.namespace} to work`, async () => {
      const startMs = Date.now() - CLIENT_TIMEOUT_MS - HEALTHY_MS;
      assert.ok(startMs >= sinceMs);
      this.assertInUse();
      assert.deepEqual(
        (await this.lossesSince(startMs)).filter(({ staleEntry }) => !staleEntry).slice(0, 3),
        [],
      );
      for (const service of this.services)
        assert.equal(this.reachesServer(service, startMs), service.uses !== "none", service.name);
    });
    return sinceMs;
  }

  /** Call it before a change. An entry from an earlier case can lead to a withdrawn endpoint, and expire before it is read. */
  async rememberEntries(): Promise<void> {
    const entries = await readConntrack(this.clientPod.node);
    // The entry of an open connection lasts for days, but its next packet can shorten that.
    this.#olderEntries = entries.filter(({ state }) => state !== "ESTABLISHED");
  }

  /** Call it within two minutes of `rememberEntries`: newer entries of connection tracking can expire after that. */
  async lossesSince(sinceMs: number): Promise<readonly Loss[]> {
    const lost = this.traffic.since(sinceMs).filter(({ pod }) => pod === undefined);
    let current: readonly TrackedConnection[] | undefined;
    for (const request of lost.filter((each) => !this.#losses.has(each))) {
      if (this.#withdrawnFor(request).length > 0) current ??= await readConntrack(this.clientPod.node);
      const staleEntry = this.findStaleEntry(request, current);
      this.#losses.set(request, { ...request, ...(staleEntry && { staleEntry }) });
    }
    return lost.map((request) => this.#losses.get(request)!);
  }

  /**
   * Finds the older entry of connection tracking that has led a connection to a withdrawn endpoint.
   * @param current entries besides the remembered ones
   */
  findStaleEntry(
    request: Request,
    current: readonly TrackedConnection[] = [],
  ): TrackedConnection | undefined {
    const withdrawn = this.#withdrawnFor(request);
    return [...current, ...this.#rememberedFor(request)].find(
      ({ source, sourcePort, destination, endpoint, existedAtMs, expiresAtMs }) =>
        sourcePort === request.sourcePort &&
        source === this.clientPod.address &&
        destination === this.#ips.get(request.target) &&
        existedAtMs < request.atMs &&
        request.atMs < expiresAtMs &&
        withdrawn.includes(endpoint),
    );
  }

  /** A lost connection, and the current and remembered entries of connection tracking with its source port. */
  async describeLoss(loss: Loss): Promise<string> {
    const entries = [...(await readConntrack(this.clientPod.node)), ...this.#olderEntries].filter(
      ({ source, sourcePort }) => source === this.clientPod.address && sourcePort === loss.sourcePort,
    );
    return JSON.stringify({ ...loss, destination: this.#ips.get(loss.target), entries });
  }

  /** The remembered entries of a request's source port, without those that a successful connection from that port has ended. */
  #rememberedFor({ target, sourcePort, atMs }: Request): readonly TrackedConnection[] {
    const hasWorkedSince = (sinceMs: number) =>
      this.traffic
        .since(sinceMs)
        .some(
          (each) =>
            each.target === target &&
            each.sourcePort === sourcePort &&
            each.atMs < atMs &&
            each.pod !== undefined,
        );
    return this.#olderEntries.filter(
      (entry) => entry.sourcePort === sourcePort && !hasWorkedSince(entry.beganAfterMs),
    );
  }

  /** The addresses that the service of a request had used, and no longer used when the request began. */
  #withdrawnFor({ target, atMs }: Request): readonly string[] {
    const service = this.services.find(({ name }) => name === target);
    if (service === undefined) return [];
    const earlier = this.routesOf(service, 0).filter((route) => route.atMs <= atMs);
    const used = new Set(earlier.flatMap(({ inUse }) => inUse));
    return [...used.difference(new Set(earlier.at(-1)!.inUse))];
  }

  #startClient(): void {
    const { namespace, client } = this;
    const targets = Object.fromEntries([...this.#ips].map(([name, ip]) => [name, `tcp=${ip}`]));
    for (const { name, isResolved } of this.services)
      if (isResolved) targets[name] = `tcp=${name}.${namespace}.svc.clusterset.local`;
    this.traffic = this.#parts.use(new Traffic(client, targets, { namespace, pod: this.clientPod.name }));
  }

  async #startOwnPods(): Promise<void> {
    const { namespace, client } = this;
    const node = client.facts.nodes[0]!;
    const started = await Promise.all([
      startPods(client, namespace, "client", [node]),
      startPods(client, namespace, APP, Array<NodeFacts>(OWN_POD_COUNT).fill(node), SHOP_POD),
    ]);
    this.clientPod = started[0][0]!;
    this.#parts.defer(() => deletePods(client, namespace, started.flat()));
  }

  async #export(service: ServiceKind): Promise<void> {
    const { namespace, server, client } = this;
    const { name } = service;
    const { serviceSpec, holdSeconds = 1 } = this.#options;
    if (service.policy !== undefined) {
      const hold = { initialSeconds: holdSeconds, maxSeconds: holdSeconds };
      await client.create(resourcePath("failoverpolicies", namespace), {
        apiVersion: "causeway.dev/v1alpha1",
        kind: "FailoverPolicy",
        metadata: { name },
        spec: { targetRef: { name }, hold, ...service.policy(server.id, client.id) },
      });
    }
    for (const cluster of service === NO_STANDBY ? [server] : [server, client]) {
      const spec = {
        selector: { app: APP },
        ports: [PORT],
        ...serviceSpec,
        ...(cluster === client && { type: "ClusterIP" }),
      };
      await cluster.create(resourcePath("services", namespace), { metadata: { name }, spec });
      if (cluster === client && service.unreadyOwnEndpoints !== undefined)
        await this.#addUnreadyEndpoints(name, service.unreadyOwnEndpoints);
      await cluster.export(namespace, name);
      this.#parts.defer(async () => {
        await cluster.unexport(namespace, name);
        await cluster.api.delete(resourcePath("services", namespace, name));
      });
    }
    await until(`the ClusterSet IP of ${name}`, async () => {
      const ip = (await client.serviceImport(namespace, name))?.spec.ips?.[0];
      this.#ips.set(name, ip ?? assert.fail("it has none"));
    });
  }

  /** The daemon must see them together with the ready ones. Later ones would be starting pods, which move no traffic. */
  async #addUnreadyEndpoints(name: string, count: number): Promise<void> {
    const { namespace, client } = this;
    await listUnusedAddresses(client, namespace, name, count, { ready: false });
    await until(`the ready endpoints of ${name}`, async () => {
      const slices = await client.api.list<EndpointSlice>(
        resourcePath("endpointslices", namespace),
        `labelSelector=kubernetes.io/service-name=${name}`,
      );
      assert.equal(endpointsOf(slices).filter(({ conditions }) => conditions?.ready).length, OWN_POD_COUNT);
    });
  }
}

function spreadOver({ facts }: TestCluster): readonly NodeFacts[] {
  return facts.nodes.length > 2
    ? [...facts.nodes, ...facts.nodes.slice(2)]
    : [...facts.nodes, ...facts.nodes];
}

/** Adds endpoints to a Service by hand. Their addresses are the last ones of the first node's pod range, where no pod runs. */
export async function listUnusedAddresses(
  cluster: TestCluster,
  namespace: string,
  service: string,
  count: number,
  conditions: { readonly ready: boolean },
): Promise<void> {
  const addressAt = (at: number) => cluster.facts.podCidrs[0]!.replace("0.0/16", `1.${254 - at}`);
  await cluster.create(resourcePath("endpointslices", namespace), {
    metadata: { name: `${service}-by-hand`, labels: { "kubernetes.io/service-name": service } },
    addressType: "IPv4",
    ports: [PORT],
    endpoints: Array.from({ length: count }, (_, at) => ({ addresses: [addressAt(at)], conditions })),
  });
}
