import { DEFAULT_RULES, type FailoverRules, type TierRule } from "../../../src/model/failover.ts";
import type { ClusterId, ServiceName } from "../../../src/model/names.ts";
import type { Endpoint, Port } from "../../../src/model/record.ts";
import {
  ATTACH_ANNOTATION,
  ATTACH_CLUSTERS_ANNOTATION,
  OUTSIDE_ANNOTATION,
} from "../../../src/model/well-known-labels.ts";
import type { Random } from "../../../src/runtime/random.ts";
import { CRDS } from "../../kubernetes/world.ts";
import { HTTP, makeEndpoint, makeState, WEST } from "../../resolve/builders.ts";
import { pick, seededRandom } from "../world/random.ts";
import { ipv6Twin } from "./cluster.ts";
import { NODES, nodeOf } from "./dead-nodes.ts";
import { SERVICE_ENTRIES } from "./judge/clients.ts";
import type { SimulatedPlane } from "./judge/data-planes.ts";
import { checkClients } from "./judge-scene.ts";
import { checkPorts } from "./port-reports.ts";
import { CART, CLUSTERS, DB, EAST, OTHERS, Scene, SECOND_MS, SERVICES } from "./scene.ts";
import { PROBE, randomMemberPolicy } from "./settings.ts";

export const CLIENT_STEPS = 18;
/** After this many steps, the other clusters get two kinds of pods, which differ in their ports. */
const STEPS_WITH_EQUAL_PODS = 12;
const HTTPS = { name: "https", protocol: "TCP", port: 443 } as const;
const TARGET_PORT_OFFSET = 8_000;
const POD_COUNTS = [0, 1, 1, 2, 2, 3, 3, 5, 10];

/** How a cluster exports a service. It is chosen once. */
interface Setup {
  readonly ports: readonly Port[];
  readonly isDualStack: boolean;
  readonly loadBalancer: readonly string[];
  readonly outside: string | undefined;
  /** The ports of each kind of pod. Absent: all pods have all ports. */
  readonly kinds?: readonly (readonly Port[])[];
}

/**
 * Clusters that differ in their numbers of pods, ports, IP families and load balancers, under all kinds of policies, with all kinds of
 * clients. Each step makes one or two changes, lets the daemon complete them, and asks the judge.
 */
export class ClientWorld implements AsyncDisposable {
  readonly #random: Random;
  /** Separate, so that the seeds which have found a fault keep their other changes. */
  readonly #pauseRandom: Random;
  readonly #scene: Scene;
  readonly #setups = new Map<string, Setup>();
  /** Whether both ports lead to the same port of the pods. Only Cilium treats that in its own way. */
  readonly #sharesTargetPort: boolean;
  #stepCount = 0;

  constructor(seed: string, dataPlane?: SimulatedPlane) {
    this.#random = seededRandom(seed);
    this.#pauseRandom = seededRandom(`${seed} pause`);
    this.#sharesTargetPort = dataPlane === "cilium" && seededRandom(`${seed} targets`)() < 0.5;
    for (const service of SERVICES) this.#chooseSetups(service);
    const { ports } = this.#setupOf(CART, EAST);
    const podPorts = ports.map((port) => ({ ...port, targetPort: this.#targetOf(port) }));
    this.#scene = new Scene(seed, podPorts, { hasIstio: true, dataPlane });
  }

  get steps(): readonly string[] {
    return this.#scene.steps;
  }

  async begin(): Promise<void> {
    const { cluster: east, steps } = this.#scene;
    east.api.put(CRDS, { metadata: { name: SERVICE_ENTRIES } });
    for (const service of SERVICES) {
      const { isDualStack, loadBalancer, outside } = this.#setupOf(service, EAST);
      east.serve(service, service === DB, outside === undefined ? {} : { [OUTSIDE_ANNOTATION]: outside });
      east.setDualStack(service, isDualStack);
      east.setLoadBalancer(service, loadBalancer);
      for (const cluster of CLUSTERS) steps.push(this.#scale(service, cluster));
    }
    const attach = { [ATTACH_ANNOTATION]: "cart" };
    // A load balancer that could pass traffic on to another network prevents the attachment.
    east.annotate("cart", attach, { externalTrafficPolicy: "Local" });
    east.annotate("basket", attach, { publishNotReadyAddresses: this.#scene.hasZtunnel });
    east.annotate("cart-west", { ...attach, [ATTACH_CLUSTERS_ANNOTATION]: WEST });
    east.annotate(
      "cart-east",
      { ...attach, [ATTACH_CLUSTERS_ANNOTATION]: EAST },
      { selector: { app: "none" } },
    );
    steps.push(this.#changePolicy());
    await this.#scene.start();
    await this.#scene.passTime(7 * SECOND_MS);
    this.#scene.forgetChanges();
    await checkClients(this.#scene);
  }

  async step(): Promise<void> {
    const random = this.#random;
    const changes = [
      () => this.#scale(pick(random, SERVICES), pick(random, CLUSTERS)),
      () => this.#failPods(pick(random, SERVICES), pick(random, CLUSTERS)),
      () => this.#failNodes(pick(random, CLUSTERS)),
      () => this.#failChecks(pick(random, OTHERS)),
      () => this.#toggleClusters([pick(random, OTHERS)]),
      () => this.#toggleClusters([pick(random, OTHERS)]),
      () => this.#toggleClusters(random() < 0.5 ? OTHERS : [pick(random, OTHERS)]),
      () => this.#changeMemberPolicy(pick(random, CLUSTERS)),
      () => this.#changePolicy(),
      () => (random() < 0.5 ? this.#restart() : this.#changePolicy()),
    ];
    this.#stepCount += 1;
    if (this.#stepCount === STEPS_WITH_EQUAL_PODS + 1) this.#splitPods();
    const arePodsSplit = this.#stepCount > STEPS_WITH_EQUAL_PODS;
    if (arePodsSplit) this.#scene.steps.push(this.#failPort());
    for (let count = pick(random, [1, 1, 2]); count > 0; count -= 1)
      this.#scene.steps.push(await pick(random, changes)());
    if (this.#pauseRandom() < (this.#scene.isPaused ? 0.3 : 0.07))
      this.#scene.steps.push(this.#togglePause());
    const passedMs = pick(random, [3, 3, 7, 7, 40, 40, 310, 1_000]) * SECOND_MS;
    await this.#scene.passTime(passedMs);
    const outputs = await checkClients(this.#scene);
    if (arePodsSplit) await checkPorts(this.#scene, outputs, passedMs);
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.#scene[Symbol.asyncDispose]();
  }

  #chooseSetups(service: ServiceName): void {
    const random = this.#random;
    const outside = pick(random, service === CART ? ["LoadBalancer", "LoadBalancer", "Pods"] : ["Pods"]);
    const outsideRatio = pick(random, [0, 0.8, 1]);
    const dualStackRatio = pick(random, [0, 0.5, 1]);
    const httpsRatio = service === CART ? pick(random, [0, 0.6, 1]) : 0;
    CLUSTERS.forEach((cluster, at) => {
      const isDualStack = random() < dualStackRatio;
      const addresses = [
        `192.0.2.${at + 1}`,
        ...(isDualStack && random() < 0.7 ? [`2001:db8::${at + 1}`] : []),
      ];
      this.#setups.set(`${service} ${cluster}`, {
        ports: random() < httpsRatio ? [HTTP, HTTPS] : [HTTP],
        isDualStack,
        loadBalancer: service === CART && random() < 0.85 ? addresses : [],
        outside: random() < outsideRatio ? outside : undefined,
      });
    });
  }

  #setupOf(service: ServiceName, cluster: ClusterId): Setup {
    return this.#setups.get(`${service} ${cluster}`)!;
  }

  #targetOf({ port }: Port): number {
    return (this.#sharesTargetPort ? HTTP.port : port) + TARGET_PORT_OFFSET;
  }

  #splitPods(): void {
    for (const service of SERVICES)
      for (const cluster of OTHERS) {
        const kinds = [[HTTP], pick(this.#random, [[HTTPS], [HTTP, HTTPS]])];
        const setup = { ...this.#setupOf(service, cluster), ports: [HTTP, HTTPS], kinds };
        this.#setups.set(`${service} ${cluster}`, setup);
        this.#scene.steps.push(this.#scale(service, cluster));
      }
  }

  // The following methods make random changes. Each returns a description of its change.

  #scale(service: ServiceName, cluster: ClusterId): string {
    const setup = this.#setupOf(service, cluster);
    const kinds = (setup.kinds ?? [setup.ports]).map((ports) =>
      ports.map((port) => ({ ...port, port: this.#targetOf(port) })),
    );
    const prefix = `10.${CLUSTERS.indexOf(cluster) + 1}.${SERVICES.indexOf(service)}`;
    const pods = Array.from({ length: pick(this.#random, POD_COUNTS) }, (_, at) => {
      const address = `${prefix}.${at + 1}`;
      return makeEndpoint(address, { ports: kinds[at % kinds.length]!, node: nodeOf(address) });
    });
    this.#setPods(service, cluster, pods);
    return `${cluster} has ${pods.length} pods of ${service}: ${JSON.stringify(setup)}`;
  }

  #failPods(service: ServiceName, cluster: ClusterId): string {
    const ratio = pick(this.#random, [0, 0.3, 0.6, 1]);
    const terminating = this.#random() < 0.2;
    const pods = this.#scene.endpointsOf(service, cluster).map((pod): Endpoint => {
      if (this.#random() >= ratio) return { ...pod, ready: true, serving: true, terminating: false };
      return { ...pod, ready: false, serving: terminating, terminating };
    });
    this.#setPods(service, cluster, pods);
    const failed = pods.filter(({ ready }) => !ready).map(({ address }) => address);
    return `${terminating ? "terminating" : "unready"} pods of ${service} in ${cluster}: ${failed.join(", ") || "none"}`;
  }

  /** Changes all pods of the second kind in some of the other clusters. */
  #failPort(): string {
    const random = this.#random;
    const service = pick(random, SERVICES);
    const clusters = OTHERS.filter(() => random() < 0.7);
    const state = pick(random, ["unready", "unready", "deleted", "ready"] as const);
    const ready = state === "ready";
    for (const cluster of clusters) {
      const pods = this.#scene.endpointsOf(service, cluster).flatMap((pod) => {
        if (!pod.ports.some(({ name }) => name === HTTPS.name)) return pod;
        return state === "deleted" ? [] : { ...pod, ready, serving: ready, terminating: false };
      });
      this.#setPods(service, cluster, pods);
    }
    return `the pods of ${service} with port https are ${state} in: ${clusters.join(", ") || "no cluster"}`;
  }

  #setPods(service: ServiceName, cluster: ClusterId, pods: readonly Endpoint[]): void {
    if (cluster === EAST) {
      this.#scene.setOwnPods(service, pods);
      return;
    }
    const { ports, isDualStack, loadBalancer, outside } = this.#setupOf(service, cluster);
    const addresses = loadBalancer
      .map((each) => makeEndpoint(each))
      .map(({ family, address }) => ({ family, address }));
    const record = {
      service,
      type: service === CART ? "ClusterSetIP" : "Headless",
      ports,
      ipFamilies: isDualStack ? (["IPv4", "IPv6"] as const) : (["IPv4"] as const),
      annotations: outside === undefined ? [] : [[OUTSIDE_ANNOTATION, outside] as const],
      ...(addresses.length > 0 && { externalAddresses: { kind: "LoadBalancer", addresses, ports } as const }),
    } as const;
    this.#scene.setExport(makeState(cluster, record, isDualStack ? [...pods, ...pods.map(ipv6Twin)] : pods));
  }

  #failNodes(cluster: ClusterId): string {
    const down = new Set(NODES.filter(() => this.#random() < 0.35));
    this.#scene.setDownNodes(cluster, down);
    return `nodes of ${cluster} that are down: ${[...down].join(", ") || "none"}`;
  }

  #failChecks(cluster: ClusterId): string {
    const pods = SERVICES.flatMap((service) => this.#scene.endpointsOf(service, cluster));
    const some = pods.filter(() => this.#random() < 0.4).map(({ address }) => address);
    const { failing = [], ...results } = pick(this.#random, [
      {},
      { path: "unresponsive" },
      { path: "responsive" },
      { result: "unresponsive" },
      { result: "responsive", failing: some },
    ] as const) as { failing?: readonly string[] };
    this.#scene.setProbeResults(cluster, { ...results, unresponsive: new Set(failing) });
    return `checks of ${cluster}: ${JSON.stringify({ ...results, failing })}`;
  }

  async #toggleClusters(clusters: readonly ClusterId[]): Promise<string> {
    const isUnreachable = this.#scene.unreachableSinceMs(clusters[0]!) === undefined;
    await this.#scene.setUnreachable(clusters, isUnreachable);
    return `${clusters.join(", ")}: ${isUnreachable ? "unreachable" : "reachable"}`;
  }

  #changeMemberPolicy(cluster: ClusterId): string {
    const policy = randomMemberPolicy(this.#random, this.#scene.clock.wall());
    this.#scene.setMemberPolicy(cluster, policy);
    return `member policy of ${cluster}: ${JSON.stringify(policy)}`;
  }

  #togglePause(): string {
    const { pause, ...policy } = this.#scene.memberPolicyOf(EAST);
    this.#scene.setMemberPolicy(EAST, pause ? policy : { ...policy, pause: { reason: "" } });
    return pause ? "the checks resume" : "the checks are paused";
  }

  #changePolicy(): string {
    const rules = this.#random() < 0.15 ? undefined : randomRules(this.#random);
    this.#scene.setRules(rules);
    return `policy: ${JSON.stringify(rules)}`;
  }

  async #restart(): Promise<string> {
    await this.#scene.stop();
    await this.#scene.start();
    return "the daemon restarts";
  }
}

function randomRules(random: Random): FailoverRules {
  const shuffled = CLUSTERS.map((cluster) => ({ cluster, key: random() }))
    .sort((a, b) => a.key - b.key)
    .map(({ cluster }) => cluster);
  const tierOf = (from: number, to: number): TierRule => ({
    kind: "clusters",
    clusters: shuffled.slice(from, to),
  });
  const tiers = pick(random, [
    DEFAULT_RULES.tiers,
    [tierOf(0, 4)],
    [tierOf(0, 2)],
    [tierOf(0, 1), tierOf(1, 2)],
    [tierOf(0, 2), tierOf(2, 3)],
  ]);
  const weighted = random() < 0.4 ? shuffled.slice(0, 2) : [];
  return {
    ...DEFAULT_RULES,
    tiers,
    after: pick(random, ["rest", "rest", "nothing"] as const),
    mode: pick(random, ["spill", "spill", "activePassive"] as const),
    minReady: pick(random, [1, 1, 2, 3]),
    overprovisioning: pick(random, [1.4, 1.4, 1]),
    panicThreshold: pick(random, [0.5, 0.5, 0, 1]),
    weights: weighted.map((cluster) => ({ cluster, weight: pick(random, [0, 5, 40, 60, 95, 1_000]) })),
    reserve: { from: pick(random, ["nextTier", "nextTier", "allTiers", "none"] as const) },
    recoveryDelay: pick(random, [DEFAULT_RULES.recoveryDelay, { initialMs: 0, maxMs: 0 }]),
    onIsolation: pick(random, ["preferLocal", "preferLocal", "freeze"] as const),
    dns: {
      headless: pick(random, ["all", "nearest"] as const),
      srv: pick(random, ["equal", "tiered"] as const),
    },
    ...(random() < 0.4 && { probe: { ...PROBE, maxLeftOutRatio: pick(random, [0.5, 0.5, 0, 1]) } }),
  };
}
