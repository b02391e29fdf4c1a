import assert from "node:assert/strict";
import { DEFAULT_RULES } from "../../../../src/model/failover.ts";
import { namespaceOf, parseServiceName } from "../../../../src/model/names.ts";
import { ATTACH_ANNOTATION } from "../../../../src/model/well-known-labels.ts";
import type { Random } from "../../../../src/runtime/random.ts";
import { CART, EAST, HTTP, makeEndpoint, makeState, WEST } from "../../../resolve/builders.ts";
import { VirtualClock } from "../../../support/virtual-clock.ts";
import { between, pick, seededRandom } from "../../world/random.ts";
import { loadVersion } from "../against/version.ts";
import { CLIENT_FACTS } from "../client-facts.ts";
import { FailoverCluster, type PodPort } from "../cluster.ts";
import { Activities, type Activity } from "./activities.ts";
import { StatedLimits } from "./limits.ts";
import { Replicas } from "./replicas.ts";
import {
  ELECTED_PORT,
  endpointOf,
  listReady,
  POD_PORT,
  type Pod,
  type Workload,
  Workloads,
} from "./workloads.ts";

export const HARMLESS_STEPS = 12;
const TICK_MS = 500;
/** The daemon has listed a pod that has become ready. */
const LISTED_MS = 2_000;
/** The daemon has tried all pods, and the last activity has had its effects. */
const CALM_MS = 20_000;
const SERVICES = [CART, ...["blog/web", "bank/api", "shop/search"].map(parseServiceName)];
const HOST_SERVICE = parseServiceName("edge/ingress");
const PORTS: readonly PodPort[] = [
  { ...HTTP, targetPort: POD_PORT },
  { name: "elected", protocol: "TCP", port: ELECTED_PORT, targetPort: ELECTED_PORT },
];
const TODAY = await loadVersion();

/**
 * A day on which harmless things overlap in east. Each ready pod works for its clients all day, so none may lose its traffic. Apart
 * from the stated limit, nothing may be critical. Each step begins an activity, while earlier ones may still run.
 */
export class HarmlessWorld implements AsyncDisposable {
  readonly steps: string[] = [];
  readonly #random: Random;
  readonly #isJudged: boolean;
  readonly #clock = new VirtualClock();
  readonly #ports: readonly PodPort[];
  readonly #cluster: FailoverCluster;
  readonly #workloads: Workloads;
  readonly #replicas: Replicas;
  readonly #activities: Activities;
  readonly #limits: StatedLimits;
  /** When each running activity continues. */
  readonly #dueMs = new Map<Activity, number>();
  /** The pods of each workload, as the EndpointSlices list them. */
  readonly #published = new Map<Workload, string>();

  constructor(seed: string, { isJudged = true } = {}) {
    const [random, clock] = [seededRandom(seed), this.#clock];
    this.#random = random;
    this.#isJudged = isJudged;
    this.#ports = PORTS.slice(0, random() < 0.3 ? 2 : 1);
    const cluster = new FailoverCluster(clock, this.#ports);
    const workloads = new Workloads(clock, random);
    const replicas = new Replicas({
      clock,
      cluster,
      workloads,
      random: seededRandom(`${seed} daemon`),
      standbys: [this.#standby()],
    });
    [this.#cluster, this.#workloads, this.#replicas] = [cluster, workloads, replicas];
    this.#activities = new Activities({
      random,
      cluster,
      workloads,
      replicas,
      note: (step) => this.#note(step),
    });
    this.#limits = new StatedLimits(clock, workloads, replicas);
    CLIENT_FACTS.set(cluster.api, {
      lossAt: (endpoint) => Number(!endpoint.host.startsWith("10.2.") && !workloads.accepts(endpoint)),
      describe: () => this.#describe(),
    });
  }

  async begin(): Promise<void> {
    const [random, cluster] = [this.#random, this.#cluster];
    for (let left = pick(random, [3, 3, 5, 10, 30]); left > 0; left -= 1) this.#activities.addNode();
    for (const service of SERVICES.slice(0, between(random, 1, SERVICES.length))) this.#addWorkload(service);
    if (random() < 0.4) this.#addWorkload(HOST_SERVICE);
    cluster.setMember(EAST, {});
    if (random() < 0.8) cluster.setRules(CART, DEFAULT_RULES);
    if (random() < 0.4) cluster.annotate("cart", { [ATTACH_ANNOTATION]: "cart" });
    this.#publish();
    await this.#replicas.restart(pick(random, this.#activities.nodes));
    await this.#run(pick(random, [LISTED_MS, CALM_MS]));
  }

  async step(): Promise<void> {
    this.#dueMs.set(this.#activities.choose(), this.#clock.now());
    await this.#run(pick(this.#random, [500, 1_000, 3_000, 6_000, 12_000, CALM_MS]));
  }

  async end(): Promise<void> {
    while (this.#dueMs.size > 0) await this.#run(TICK_MS);
    await this.#run(CALM_MS);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#replicas[Symbol.asyncDispose]();
    this.#cluster.close();
  }

  #standby(): ReturnType<typeof makeState> {
    const ports = this.#ports.map(({ name, protocol, port }) => ({ name, protocol, port }));
    const podPorts = this.#ports.map(({ targetPort, ...port }) => ({ ...port, port: targetPort }));
    const pods = [1, 2].map((node) =>
      makeEndpoint(`10.2.${node}.1`, { node: `node-${node}`, ports: podPorts }),
    );
    // East has the older export.
    return makeState(WEST, { service: CART, ports, exportedAtMs: this.#clock.wall() + TICK_MS }, pods);
  }

  /** Its pods, and the NetworkPolicy that may select them, are older than the daemon. */
  #addWorkload(service: Workload["service"]): void {
    const [random, { nodes }] = [this.#random, this.#activities];
    const hasHostNetwork = service === HOST_SERVICE;
    const workload: Workload = {
      service,
      hasHostNetwork,
      hasElection: this.#ports.length > 1 && random() < 0.6,
      blockedResult: pick(random, ["timedOut", "timedOut", "rejected"]),
      selection: hasHostNetwork
        ? "no pods"
        : pick(random, ["no pods", "no pods", "all pods", "the stable pods"]),
      pods: [],
    };
    const count = pick(random, [2, 3, 4, 6]);
    for (const node of hasHostNetwork
      ? nodes.slice(0, count)
      : Array.from({ length: count }, () => pick(random, nodes)))
      this.#workloads.startPod(workload, node, false);
    if (!hasHostNetwork && random() < 0.4) this.#workloads.startPod(workload, pick(random, nodes), true);
    for (const pod of workload.pods) {
      this.#workloads.setReady(workload, pod);
      if (pod.blockedMs < Infinity) pod.blockedMs = 0;
    }
    this.#workloads.all.push(workload);
    this.#cluster.api.put("namespaces", { metadata: { name: namespaceOf(service) } });
    this.#cluster.serve(service, false);
    this.#note(this.#textOf(workload));
  }

  #note(step: string): void {
    this.steps.push(`${this.#clock.now() / 1_000} s: ${step}`);
  }

  #textOf({ service, pods, hasElection, blockedResult }: Workload): string {
    const textOf = (pod: Pod) =>
      [
        pod.address,
        pod.isCanary && "canary",
        pod.state !== "ready" && pod.state,
        this.#workloads.isBlocked(pod) && blockedResult,
      ]
        .filter(Boolean)
        .join(" ");
    return `${service}${hasElection ? ", with an election" : ""}: ${pods.map(textOf).join(", ")}`;
  }

  #describe(): string {
    const isSilent = this.#workloads.all.flatMap(listReady).some((pod) => this.#replicas.isHidden(pod));
    const pods = this.#workloads.all.filter(({ hasHostNetwork }) => !hasHostNetwork).flatMap(listReady);
    const hasSilentNode = Map.groupBy(pods, ({ node }) => node)
      .values()
      .some((onNode) => onNode.every((pod) => this.#workloads.isBlocked(pod)));
    const silentNode = hasSilentNode ? "; all pods of a node are silent" : "";
    const isUntried = this.#workloads.all.flatMap(listReady).some((pod) => this.#replicas.isUntried(pod));
    const untried = isUntried ? "; some pods have never responded" : "";
    const elections = this.#workloads.all
      .filter(({ hasElection }) => hasElection)
      .map(({ service }) => `; ${service} has an election`);
    return `in east: ${isSilent ? "some pods are silent for a daemon" : "no trouble"}${silentNode}${untried}${elections.join("")}; ${this.steps.at(-1)}`;
  }

  async #run(forMs: number): Promise<void> {
    for (let leftMs = forMs; leftMs > 0; leftMs -= TICK_MS) {
      for (const [activity, dueMs] of this.#dueMs) {
        if (dueMs > this.#clock.now()) continue;
        const { done, value } = await activity.next();
        if (done) this.#dueMs.delete(activity);
        else this.#dueMs.set(activity, this.#clock.now() + value);
      }
      this.#publish();
      await this.#clock.advance(0);
      this.#replicas.sendLog();
      await this.#clock.advance(TICK_MS);
      this.#limits.update();
      if (this.#isJudged) this.#check();
    }
  }

  #publish(): void {
    for (const workload of this.#workloads.all) {
      const listed = workload.pods.map(({ address, state }) => `${address} ${state}`).join();
      if (listed === this.#published.get(workload)) continue;
      this.#published.set(workload, listed);
      this.#cluster.setPods(workload.service, workload.pods.map(endpointOf));
    }
  }

  // The following methods check the rules.

  #check(): void {
    if (this.#cluster.failure !== undefined) throw this.#cluster.failure;
    for (const workload of this.#workloads.all) this.#checkTraffic(workload);
    const problems = TODAY.listProblems(this.#replicas.leader.daemon, this.#clock.wall());
    const critical = problems.find(
      (each) => each.severity === "critical" && !this.#limits.mayBeCritical(each),
    );
    if (critical !== undefined)
      this.#fail(`nothing is critical: ${critical.code}, ${critical.object}: ${critical.message}`);
  }

  #checkTraffic(workload: Workload): void {
    const expected = listReady(workload).filter((pod) => this.#clock.now() - pod.readyMs >= LISTED_MS);
    for (const { name, targetPort } of this.#ports) {
      // Most pods of such a service refuse at that port, and the elected pod may still be held for its former refusals.
      if (targetPort === ELECTED_PORT && workload.hasElection) continue;
      const reached = this.#cluster.reached(workload.service, name);
      const avoided = expected.map(({ address }) => address).filter((address) => !reached.includes(address));
      if (avoided.length > 0)
        this.#fail(`working pods keep their traffic: port ${name} lacks ${avoided.join(", ")}`);
    }
  }

  #fail(rule: string): never {
    const pods = this.#workloads.all.map((workload) => `  ${this.#textOf(workload)}`);
    assert.fail([`${rule}, at ${this.#clock.now() / 1_000} s`, ...pods].join("\n"));
  }
}
