import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import type { StatusDocument } from "../../../src/http/status/status-text.ts";
import { OUTSIDE_ANNOTATION } from "../../../src/model/well-known-labels.ts";
import { reconfigure } from "../situations/reconfigure.ts";
import { HELLO, helloService } from "../support/hello.ts";
import { unplug } from "../support/packets.ts";
import { Scene } from "../support/scene.ts";
import type { TestCluster } from "../support/test-cluster.ts";
import type { Attempt } from "./client-process.ts";
import { type NameServer, OutsideNetwork, PARENT_ZONE, RESOLVER, ZONE } from "./outside-network.ts";

export const TTL_MS = 5_000;
const LISTEN_PORT = 1054;
const HELLO_PORT = 42;
const WITHIN_MS = 60_000;
const CLIENT = fileURLToPath(new URL("client-process.ts", import.meta.url));
const MEMBERS = "/apis/causeway.dev/v1alpha1/clustersetmembers";

/** A cluster with a name server and a load balancer for the service. */
export interface Site {
  readonly cluster: TestCluster;
  readonly nameServer: NameServer;
  readonly loadBalancer: string;
}

/** What the client saw during a failure. Times count from the start of the failure. */
export interface Outcome {
  readonly attempts: readonly Attempt[];
  /** When the last answer with the address of the active cluster arrived. */
  readonly lastOldAnswerMs: number;
}

/**
 * A service in an active and a passive cluster, with a name in a delegated zone. Both clusters have a name server behind a load
 * balancer, as the chart installs it. A client outside the clusters uses the name all the time. Call `untilNormal` before each failure.
 */
export class OutsideScene implements AsyncDisposable {
  readonly scene: Scene;
  readonly network: OutsideNetwork;
  readonly active: Site;
  readonly passive: Site;
  readonly #parts = new AsyncDisposableStack();
  #clientLog = "";

  private constructor(scene: Scene) {
    this.scene = this.#parts.use(scene);
    this.active = siteOf(scene.clusters[0]!);
    this.passive = siteOf(scene.clusters.at(-1)!);
    this.network = new OutsideNetwork(this.active.cluster.facts);
  }

  static async open(clusters: readonly TestCluster[]): Promise<OutsideScene> {
    await using parts = new AsyncDisposableStack();
    const opened = parts.use(new OutsideScene(await Scene.open(clusters)));
    await opened.#start();
    parts.move();
    return opened;
  }

  get name(): string {
    return `${HELLO}.${this.scene.namespace}.${ZONE}`;
  }

  /** Disconnects all nodes of the active cluster until the client uses the passive one. */
  async cutOff(): Promise<Outcome & { readonly detectedMs: number }> {
    await using _unplugged = await unplug(this.active.cluster.facts.nodes);
    const startMs = Date.now();
    const outcome = await this.#untilMoved(startMs);
    const peer = (await statusOf(this.passive)).peers.find(
      ({ cluster }) => cluster === this.active.cluster.id,
    );
    assert.equal(peer?.verdict, "unreachable");
    return { ...outcome, detectedMs: Date.parse(peer.since!) - startMs };
  }

  /** Drains the active cluster until the client uses the passive one. */
  async drain(): Promise<Outcome> {
    const { api, id } = this.active.cluster;
    const setDrain = (drain: object | null) => api.merge(`${MEMBERS}/${id}`, { spec: { drain } });
    await setDrain({ reason: "test" });
    try {
      return await this.#untilMoved(Date.now());
    } finally {
      await setDrain(null);
    }
  }

  /** Restarts a daemon. @returns the client's attempts from then until every cached answer has expired */
  async restart({ cluster }: Site, signal: "SIGTERM" | "SIGKILL"): Promise<readonly Attempt[]> {
    const startMs = Date.now();
    await cluster.restart(signal);
    await sleep(TTL_MS + 1_000);
    return this.#attemptsSince(startMs);
  }

  /**
   * Waits until both name servers answer with the active cluster, and the resolver uses both. The resolver is a new one: Unbound
   * avoids a server that has timed out for up to 15 minutes, so it would otherwise know only one working server.
   */
  async untilNormal(): Promise<void> {
    const sites = [this.active, this.passive];
    for (const site of sites) {
      await this.scene.within(WITHIN_MS, `${site.cluster.id} to answer with the active cluster`, async () => {
        assert.equal((await statusOf(site)).outside?.complete, true);
        const answer = await this.network.dig([`@${site.nameServer.address}`, "+short", this.name]);
        assert.equal(answer.trim(), this.active.loadBalancer);
        return true;
      });
    }
    await this.network.startResolver();
    const startMs = Date.now();
    const countDenials = () =>
      Promise.all(sites.map(async (site) => (await statusOf(site)).outside?.queries.NXDOMAIN ?? 0));
    const before = await countDenials();
    await this.scene.within(
      WITHIN_MS,
      "the resolver to use both name servers, and the client to connect",
      async () => {
        const areUsed = (await countDenials()).every((count, at) => count >= before[at]! + 5);
        return (areUsed && this.#attemptsSince(startMs).at(-1)?.isConnected) || undefined;
      },
    );
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.#parts.disposeAsync();
  }

  async #start(): Promise<void> {
    const sites = [this.active, this.passive];
    const nameServers = sites.map(({ nameServer }) => nameServer);
    const outside = {
      listen: `:${LISTEN_PORT}`,
      zone: ZONE,
      nameServers: nameServers.map(({ host }) => host),
      namespaces: [this.scene.namespace],
      allow: [`${RESOLVER}/32`],
      ttlSeconds: TTL_MS / 1_000,
    };
    for (const { cluster } of sites) this.#parts.use(await reconfigure(cluster, { outside }));
    await this.#parts.use(this.network).start(nameServers);
    await Promise.all(sites.map((site) => Promise.all([this.#exposeNameServer(site), this.#export(site)])));
    this.#clientLog = this.network.startClient([process.execPath, CLIENT, this.name, String(HELLO_PORT)]);
  }

  /** The daemon runs on the first node and not in a pod, so its Service has an EndpointSlice instead of a selector. */
  async #exposeNameServer(site: Site): Promise<void> {
    const { cluster, nameServer } = site;
    const name = "causeway-outside";
    const portsAt = (port: number) =>
      ["UDP", "TCP"].map((protocol) => ({ name: protocol.toLowerCase(), protocol, port }));
    await cluster.create(this.scene.path("services"), {
      metadata: { name },
      spec: { type: "LoadBalancer", externalTrafficPolicy: "Local", ports: portsAt(53) },
    });
    await cluster.create(this.scene.path("endpointslices"), {
      metadata: { name, labels: { "kubernetes.io/service-name": name } },
      addressType: "IPv4",
      ports: portsAt(LISTEN_PORT),
      endpoints: [{ addresses: [cluster.facts.coreDns], nodeName: cluster.facts.nodes[0]!.name }],
    });
    await this.#assignAddress(site, name, nameServer.address);
  }

  async #export(site: Site): Promise<void> {
    const { cluster, loadBalancer } = site;
    const service = helloService({
      type: "LoadBalancer",
      sessionAffinity: "None",
      sessionAffinityConfig: null,
    });
    await this.scene.deploy(cluster, { service });
    await this.#assignAddress(site, HELLO, loadBalancer);
    const tiers = [this.active, this.passive].map((each) => ({
      type: "Clusters",
      clusters: [each.cluster.id],
    }));
    await cluster.create(this.scene.path("failoverpolicies"), {
      apiVersion: "causeway.dev/v1alpha1",
      kind: "FailoverPolicy",
      metadata: { name: HELLO },
      spec: {
        targetRef: { name: HELLO },
        mode: "ActivePassive",
        tiers,
        hold: { initialSeconds: 0, maxSeconds: 0 },
      },
    });
    await this.scene.export(cluster, {
      spec: { exportedAnnotations: { [OUTSIDE_ANNOTATION]: "LoadBalancer" } },
    });
  }

  async #assignAddress({ cluster }: Site, service: string, ip: string): Promise<void> {
    await this.network.route(ip, cluster.facts.coreDns);
    await cluster.api.merge(`${this.scene.path("services", service)}/status`, {
      status: { loadBalancer: { ingress: [{ ip }] } },
    });
  }

  /** Waits until the answers have had only the passive cluster for longer than the TTL, so that the resolver has asked again. */
  async #untilMoved(startMs: number): Promise<Outcome> {
    return this.scene.within(WITHIN_MS, "the client to use the passive cluster", async () => {
      const attempts = this.#attemptsSince(startMs);
      const old = attempts.filter(({ addresses }) => addresses.includes(this.active.loadBalancer));
      const lastOldMs = Math.max(startMs, ...old.map(({ answeredAtMs }) => answeredAtMs));
      const hasMoved = attempts.some(
        ({ askedAtMs, isConnected }) => isConnected && askedAtMs > lastOldMs + TTL_MS + 1_000,
      );
      return hasMoved ? { attempts, lastOldAnswerMs: lastOldMs - startMs } : undefined;
    });
  }

  #attemptsSince(startMs: number): readonly Attempt[] {
    const lines = readFileSync(this.#clientLog, "utf8").split("\n").slice(0, -1);
    return lines.map((line) => JSON.parse(line) as Attempt).filter(({ askedAtMs }) => askedAtMs >= startMs);
  }
}

/** The first node has the address 172.30.N.1, and the cluster's load balancers have 172.31.N.x (see harness/topology.ts). */
function siteOf(cluster: TestCluster): Site {
  const number = cluster.facts.coreDns.split(".")[2];
  const nameServer = { host: `ns-${number}.${PARENT_ZONE}`, address: `172.31.${number}.253` };
  return { cluster, nameServer, loadBalancer: `172.31.${number}.254` };
}

export async function statusOf({ cluster }: Site): Promise<StatusDocument> {
  return (await (await fetch(`${cluster.facts.httpUrl}/status`)).json()) as StatusDocument;
}
