import assert from "node:assert/strict";
import type { Result } from "../../../src/health/handshake/result.ts";
import { DEFAULT_RULES, type FailoverRules } from "../../../src/model/failover.ts";
import type { PeerState } from "../../../src/model/member.ts";
import { namespaceOf, type ServiceName } from "../../../src/model/names.ts";
import type { Endpoint } from "../../../src/model/record.ts";
import { ATTACH_ANNOTATION } from "../../../src/model/well-known-labels.ts";
import type { Random } from "../../../src/runtime/random.ts";
import { CHECK_PORT, Network } from "../../health/network.ts";
import { NODES, nodeOf, PATH_SERVICES, PathNetwork, type Trouble } from "../../health/path-network.ts";
import { CRDS } from "../../kubernetes/world.ts";
import { CART, EAST, HTTP, makeEndpoint, makeState, WEST } from "../../resolve/builders.ts";
import { VirtualClock } from "../../support/virtual-clock.ts";
import { between, pick, seededRandom } from "../world/random.ts";
import { CLIENT_FACTS } from "./client-facts.ts";
import { FailoverCluster } from "./cluster.ts";
import { SimulatedDaemon } from "./daemon.ts";
import { memberRecord, PLACE } from "./gossip.ts";
import { SERVICE_ENTRIES } from "./judge/clients.ts";
import { judge } from "./judge/judge.ts";
import { maxLeftOut } from "./judge/policy.ts";
import type { FaultKind, Truth } from "./judge/truth.ts";
import { JudgeError } from "./judge-scene.ts";
import { OutputReader } from "./outputs.ts";
import { PROBE } from "./settings.ts";
import { type Contact, publishWest } from "./west.ts";

const STEP_MS = 500;
/** The times of the manual, less half a second for kube-proxy. */
const NODE_OR_PATH_MS = 5_500;
const ENDPOINT_MS = 9_500;
/** A daemon that has just returned may not have published its address yet, so its silence alone counts only after 20 s. */
const SETTLED_MS = 25_000;
/** Enough for the longest hold, and for the next attempt at endpoints that a NetworkPolicy had blocked. */
const RETURN_MS = 80_000;
/** It prefers west. */
const POLICY: FailoverRules = {
  ...DEFAULT_RULES,
  mode: "activePassive",
  tiers: [{ kind: "clusters", clusters: [WEST] }],
  recoveryDelay: { initialMs: 5_000, maxMs: 20_000 },
};
const PROBING_POLICY: FailoverRules = { ...POLICY, probe: PROBE };
/** The rounds that find all of six pods that hang, also if a restart of the daemon repeats them. */
const PROBED_MS = 25_000;

/**
 * Applies one or two failures or harmless changes at a time to cluster west. The real health check, resolver and controllers of
 * east run on a model of the network. The rules are checked on what clients really reach, by the times of the manual.
 */
export class PathWorld implements AsyncDisposable {
  /** Description of each step, for error messages. */
  readonly steps: string[] = [];
  readonly #random: Random;
  /** Separate, so that the changes of a seed stay the same when the daemon's code changes. */
  readonly #daemonRandom: Random;
  readonly #isJudged: boolean;
  readonly #clock = new VirtualClock();
  readonly #cluster = new FailoverCluster(this.#clock, [{ ...HTTP, targetPort: 8080 }]);
  readonly #outputs = new OutputReader(EAST, this.#cluster.api);
  readonly #west: PathNetwork;
  readonly #network: Network;
  readonly #policy: FailoverRules | undefined;
  /** The NetworkPolicies that are older than the daemon. */
  readonly #oldPolicies: readonly Trouble[];
  #peer: Contact = { verdict: "connected", sinceMs: 0 };
  /** The services whose working pods may by now be avoided: see {@link PathWorld.#isAmbiguous} and {@link PathWorld.#mayLeave}. */
  readonly #mayAvoidWorking = new Set<ServiceName>();
  #daemon: SimulatedDaemon | undefined;
  /** Whether the daemon has started during this step, while an egress policy hid the failure of a node. */
  #hasStartedBlind = false;

  /** With `hasProbe`, the policy of shop/cart has a probe, and programs may hang. */
  constructor(seed: string, { hasProbe = false, isJudged = true } = {}) {
    const random = seededRandom(seed);
    this.#random = random;
    this.#daemonRandom = seededRandom(`${seed} daemon`);
    this.#isJudged = isJudged;
    this.#west = new PathNetwork(random);
    this.#network = new Network(this.#clock, seededRandom(`${seed} packets`));
    this.#network.faults.add((address) => this.#west.seenByDaemon(address));
    this.#network.rttMs = pick(random, [0, 0, 40, 200]);
    this.#network.hangs = (address) => this.#west.hangs(address);
    this.#policy = hasProbe ? PROBING_POLICY : random() < 0.4 ? POLICY : undefined;
    const mayRefuseDaemon = PATH_SERVICES.filter((service) => !this.#isProbed(service));
    this.#oldPolicies = mayRefuseDaemon.flatMap((service) =>
      random() < 0.2 ? this.#policyFor(service) : [],
    );
    CLIENT_FACTS.set(this.#cluster.api, {
      lossAt: ({ host }, service) => Number(host.startsWith("10.2.") && !this.#worksAt(service, host)),
      isPreferred: (address, service) =>
        service !== CART || this.#policy === undefined || address.startsWith("10.2."),
      describe: () => this.#describe(),
    });
  }

  async begin(): Promise<void> {
    for (const [at, service] of PATH_SERVICES.entries()) {
      if (at > 0) this.#cluster.api.put("namespaces", { metadata: { name: namespaceOf(service) } });
      this.#cluster.serve(service, false);
      this.#cluster.setPods(service, this.#random() < 0.8 ? [makeEndpoint(`10.1.0.${at + 1}`)] : []);
    }
    this.#cluster.api.put(CRDS, { metadata: { name: SERVICE_ENTRIES } });
    this.#cluster.setRules(CART, this.#policy);
    this.#cluster.annotate("basket", { [ATTACH_ANNOTATION]: "cart" });
    this.#west.troubles = this.#oldPolicies;
    this.steps.push(...this.#oldPolicies.map(({ title }) => title), `policy: ${this.#policy !== undefined}`);
    await this.#restartOwnDaemon();
    await this.#run(SETTLED_MS);
  }

  /** Applies the changes, checks where traffic goes, repairs them, and checks that it returns. */
  async step(): Promise<void> {
    const random = this.#random;
    this.#hasStartedBlind = false;
    if (random() < 0.5) await this.#rollOut(pick(random, PATH_SERVICES));
    await this.#run(between(random, 5_000, 8_000));
    this.steps.push(
      JSON.stringify([this.#west.daemons, ...PATH_SERVICES.map((each) => this.#addressesOf(each))]),
    );
    this.#network.lossRatio = random() < 0.2 ? 0.05 : 0;
    await this.#change();
    const isSingle = random() < 0.5;
    if (!isSingle) {
      await this.#run(between(random, 0, 6_000));
      await this.#change();
    }
    const isQuick =
      isSingle && this.#network.lossRatio === 0 && !this.#west.has("pod") && !this.#west.has("port");
    await this.#run(this.#west.has("hang") ? PROBED_MS : isQuick ? NODE_OR_PATH_MS : ENDPOINT_MS);
    await this.#run(4_000, () => this.#checkFailedAreLeft());
    if (random() < 0.3) await this.#restartOwnDaemon();
    await this.#run(15_000, () => this.#checkFailedAreLeft());
    await this.#judge();
    await this.#repair();
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#daemon?.[Symbol.asyncDispose]();
    this.#cluster.close();
  }

  async #change(): Promise<void> {
    const random = this.#random;
    const service = pick(random, PATH_SERVICES);
    const node = pick(random, NODES);
    const { address } = pick(random, this.#west.pods.get(service)!);
    const dropped = (): Result => pick(random, ["timedOut", "timedOut", "rejected"]);
    const add = (kind: Trouble["kind"], what: string, result: Result, affects: Trouble["affects"]) =>
      this.#add({ kind, title: `${what}: ${result}`, result, affects });
    const inWest = (host: string) => host.startsWith("10.2.");
    const breakPath = () => add("path", "the path", dropped(), ({ host }) => inWest(host));
    const breakNode = (at: number) =>
      add("node", `node ${at}`, dropped(), ({ host }) => inWest(host) && nodeOf(host) === at);
    const stopDaemons = () => add("daemon", "the daemons", "timedOut", ({ port }) => port === CHECK_PORT);
    const hang = (what: string, affects: Trouble["affects"]) =>
      add("hang", `${what} hangs`, "timedOut", affects);
    if (this.#isProbed(CART) && random() < 0.4) {
      const pod = pick(random, this.#west.pods.get(CART)!).address;
      if (random() < 0.5) hang(CART, (_, of) => of === CART);
      else hang(`pod ${pod}`, ({ host }, of) => host === pod && of === CART);
      return;
    }
    await pick<() => unknown>(random, [
      breakPath,
      () => breakNode(node),
      () => breakNode(node),
      () => add("port", `the port of ${service}`, "refused", (_, of) => of === service),
      () =>
        add(
          "pod",
          `pod ${address}`,
          pick(random, ["refused", "timedOut", "rejected"]),
          ({ host }) => host === address,
        ),
      async () => {
        breakPath();
        await this.#run(2_000);
        await this.#rollOut(service);
      },
      async () => {
        breakNode(nodeOf(this.#west.daemons[0]!));
        stopDaemons();
        await this.#loseContact();
      },
      async () => {
        stopDaemons();
        await this.#loseContact();
      },
      () => {
        stopDaemons();
        if (this.#peer.verdict === "connected") this.#setPeer("restarting");
      },
      () => this.#add(this.#policyFor(service)),
      () => add("egress", "an egress policy", dropped(), () => true),
      () => add("checkPort", "port 7301", dropped(), ({ port }) => port === CHECK_PORT),
      () => this.#restartOwnDaemon(),
    ])();
  }

  #isProbed(service: ServiceName): boolean {
    return service === CART && this.#policy === PROBING_POLICY;
  }

  #policyFor(service: ServiceName): Trouble {
    const result = pick<Result>(this.#random, ["timedOut", "rejected"]);
    return {
      kind: "policy",
      title: `a NetworkPolicy of ${service}: ${result}`,
      result,
      affects: (_, of) => of === service,
    };
  }

  #add(trouble: Trouble): void {
    this.steps.push(trouble.title);
    this.#west.troubles = [...this.#west.troubles, trouble];
  }

  async #loseContact(): Promise<void> {
    if (this.#peer.verdict === "unreachable") return;
    await this.#run(1_000);
    this.#setPeer("suspect");
    await this.#run(1_500);
    this.#setPeer("unreachable");
  }

  async #repair(): Promise<void> {
    this.steps.push("everything is repaired");
    if (this.#west.has("daemon")) this.#west.replaceDaemons();
    this.#west.troubles = this.#oldPolicies;
    this.#network.lossRatio = 0;
    for (const service of PATH_SERVICES) this.#mayAvoidWorking.add(service);
    this.#setPeer("connected");
    await this.#run(RETURN_MS);
    this.#mayAvoidWorking.clear();
    await this.#run(STEP_MS);
    await this.#judge();
  }

  /** The old pods stop before this cluster has received the addresses of the new ones. */
  async #rollOut(service: ServiceName): Promise<void> {
    this.steps.push(`west replaces the pods of ${service}`);
    this.#west.replacePods(service);
    await this.#clock.advance(STEP_MS);
    this.#publish();
    await this.#clock.advance(2 * STEP_MS);
  }

  #setPeer(verdict: PeerState): void {
    if (verdict !== this.#peer.verdict) {
      this.steps.push(`west is ${verdict}`);
      this.#peer = { verdict, sinceMs: this.#clock.wall() };
    }
    this.#publish();
  }

  #publish(): void {
    const states = Array.from(this.#west.pods, ([service, pods]) =>
      makeState(WEST, { service, ports: [HTTP] }, pods),
    );
    publishWest(this.#daemon!, { ...this.#peer, rttMs: this.#network.rttMs }, this.#west.daemons, states);
  }

  async #restartOwnDaemon(): Promise<void> {
    this.steps.push("the daemon of east starts");
    this.#hasStartedBlind =
      this.#west.has("egress") && PATH_SERVICES.some((service) => this.#west.losesOnlyUnprovenNodes(service));
    await this.#daemon?.[Symbol.asyncDispose]();
    this.#daemon = await SimulatedDaemon.start({
      member: memberRecord(EAST),
      client: this.#cluster.client,
      clock: this.#clock,
      random: this.#daemonRandom,
      hasIstio: true,
      network: this.#network.options,
    });
    this.#publish();
  }

  #describe(): string {
    const troubles = this.#west.troubles.map(({ title }) => title).join(", ") || "no trouble";
    const unproven = PATH_SERVICES.filter((service) => this.#west.losesOnlyUnprovenNodes(service));
    return [
      `in west: ${troubles}`,
      ...unproven.map((service) => `${service} loses only an unproven node`),
      ...(this.#hasStartedBlind
        ? ["the daemon has started behind an egress policy, beside an unproven node"]
        : []),
    ].join("; ");
  }

  // The following methods check the rules.

  async #run(forMs: number, check: () => void = () => {}): Promise<void> {
    for (let leftMs = forMs; leftMs > 0; leftMs -= STEP_MS) {
      for (const service of PATH_SERVICES)
        if (this.#isAmbiguous || this.#mayLeave(service)) this.#mayAvoidWorking.add(service);
      await this.#clock.advance(Math.min(leftMs, STEP_MS));
      if (!this.#isJudged) continue;
      for (const service of PATH_SERVICES) {
        const reached = this.#cluster.reached(service, HTTP.name);
        assert.notEqual(reached.length, 0, `${service} keeps its last endpoints`);
        const working = this.#west.pods.get(service)!.filter((pod) => this.#works(service, pod));
        const avoided = working
          .filter(({ address }) => !reached.includes(address))
          .map(({ address }) => address);
        if (!this.#mayAvoidWorking.has(service))
          assert.deepEqual(avoided, [], `working pods of ${service} keep their traffic`);
      }
      check();
    }
  }

  #checkFailedAreLeft(): void {
    for (const service of PATH_SERVICES) {
      const pods = this.#west.pods.get(service)!;
      const hasOwn = this.#cluster.podsOf(service).length > 0;
      const hasWorking = !this.#mayAvoidWorking.has(service) && pods.some((pod) => this.#works(service, pod));
      if (!hasOwn && !hasWorking) continue;
      const reached = this.#cluster.reached(service, HTTP.name);
      const failed = pods.filter((pod) => (this.#faultOf(service, pod) ?? "unnoticed") !== "unnoticed");
      const used = failed.map(({ address }) => address).filter((address) => reached.includes(address));
      assert.deepEqual(used, [], `failed pods of ${service} are left in time`);
    }
  }

  async #judge(): Promise<void> {
    if (!this.#isJudged) return;
    const outputs = await this.#outputs.read(this.#daemon!);
    const violations = PATH_SERVICES.flatMap((service) => judge(this.#truthOf(service), outputs));
    if (violations.length > 0) throw new JudgeError(violations);
  }

  #truthOf(service: ServiceName): Truth {
    const toPod = ({ address, ports }: Endpoint, kind?: FaultKind) =>
      ({ address, ports, state: "ready", faults: kind === undefined ? [] : [{ kind }] }) as const;
    const doubt = this.#mayAvoidWorking.has(service) ? "unnoticed" : undefined;
    const west = this.#west.pods.get(service)!.map((pod) => toPod(pod, this.#faultOf(service, pod) ?? doubt));
    return {
      service,
      isHeadless: false,
      self: { cluster: EAST, ...PLACE },
      rules: service === CART ? this.#policy : undefined,
      isAlone: this.#peer.verdict === "unreachable",
      exports: [
        {
          cluster: EAST,
          ...PLACE,
          ports: [HTTP],
          pods: this.#cluster.podsOf(service).map((pod) => toPod(pod)),
        },
        { cluster: WEST, ...PLACE, ports: [HTTP], pods: west },
      ],
    };
  }

  #addressesOf(service: ServiceName): readonly string[] {
    return this.#west.pods.get(service)!.map(({ address }) => address);
  }

  #works(service: ServiceName, pod: Endpoint): boolean {
    return this.#west.troublesOf(service, pod).length === 0;
  }

  #worksAt(service: ServiceName, host: string): boolean {
    return this.#west.pods.get(service)!.some((pod) => pod.address === host && this.#works(service, pod));
  }

  /** What the manual promises about a pod: undefined if it works, and `unnoticed` if its failure is a blind spot. */
  #faultOf(service: ServiceName, pod: Endpoint): FaultKind | undefined {
    const west = this.#west;
    if (this.#works(service, pod)) return undefined;
    if (west.has("egress")) return "unnoticed";
    if (west.has("path")) return this.#peer.verdict === "restarting" ? "unnoticed" : "pathBroken";
    if (west.resultAt(pod) === "accepted") {
      // Only its program hangs. At most half of the pods are left out for that, unless all have failed.
      const failed = west.pods.get(service)!.filter((each) => !this.#works(service, each));
      if (failed.length === west.pods.get(service)!.length) return "serviceFailed";
      return failed.length === 1 ? "endpointFailed" : "unnoticed";
    }
    const hasSibling = west.pods.get(service)!.some((each) => west.resultAt(each) === "accepted");
    const isPortUsed = hasSibling || this.#cluster.podsOf(service).length > 0;
    if (west.resultAt(pod) === "refused") return isPortUsed ? "serviceFailed" : "unnoticed";
    if (!hasSibling) return "unnoticed";
    const silent = west.pods.get(service)!.filter((each) => west.resultAt(each) === "timedOut");
    const isOnFailedNode = west.troublesOf(service, pod).some(({ kind }) => kind === "node");
    return isOnFailedNode || silent.length <= 1 ? "nodeDown" : "unnoticed";
  }

  /** A service stays in an unreachable cluster only if enough of its own pods respond to the daemon. */
  #mayLeave(service: ServiceName): boolean {
    const pods = this.#west.pods.get(service)!;
    const failed = pods.filter(
      (pod) => this.#west.resultAt(pod) !== "accepted" || !this.#works(service, pod),
    );
    return this.#peer.verdict === "unreachable" && failed.length > maxLeftOut({}, pods.length);
  }

  /**
   * Whether the daemon sees what a failure would look like:
   * - No daemon of west responds, and no pod either, or the pods of a service have just fallen silent.
   * - Two namespaces fall silent on a node that has no other pod which responds.
   * - A rule refuses the probes that a policy requires.
   */
  get #isAmbiguous(): boolean {
    const west = this.#west;
    const fresh = west.troubles.filter((each) => !this.#oldPolicies.includes(each));
    const silenced = fresh.filter(
      ({ kind, result }) => kind === "policy" || (kind === "pod" && result !== "refused"),
    );
    const isRefused = (pod: Endpoint) => this.#works(CART, pod) && west.resultAt(pod) !== "accepted";
    if (this.#isProbed(CART) && west.pods.get(CART)!.some(isRefused)) return true;
    if (west.has("egress") && this.#peer.verdict === "connected") return fresh.length > 1;
    if (!west.isAnyDaemonSeen && (!west.isAnyPodSeen || silenced.length > 0)) return true;
    return silenced.length > 1;
  }
}
