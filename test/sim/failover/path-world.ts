import assert from "node:assert/strict";
import { type Outcome, TIMEOUT_MS } from "../../../src/checks/path-protocol.ts";
import { importProblems } from "../../../src/http/status/problems.ts";
import { DEFAULT_RULES, type FailoverPolicy } from "../../../src/model/failover.ts";
import type { PeerState } from "../../../src/model/member.ts";
import type { HostPort } from "../../../src/model/network/host-port.ts";
import { pathProblemCode } from "../../../src/model/path.ts";
import { kindOf } from "../../../src/model/problems.ts";
import type { Random } from "../../../src/runtime/random.ts";
import { memberView } from "../../kubernetes/world.ts";
import { CART, EAST, HTTP, makeEndpoint, makeState, WEST } from "../../resolve/builders.ts";
import { VirtualClock } from "../../support/virtual-clock.ts";
import { between, pick, seededRandom } from "../world/random.ts";
import { FailoverCluster } from "./cluster.ts";
import { FailoverDaemon } from "./daemon.ts";

const STEP_MS = 500;
/** The limits that clients see, less one second for kube-proxy. */
const BROKEN_PATH_MS = 9_000;
const STOPPED_PODS_MS = 5_000;
/** Enough for the check to notice a repair, and for the hold after two failures. */
const RETURN_MS = 25_000;
const RESTART_MS = 60_000;
const PLACE = { region: "eu", zone: "eu-a", network: "near" };
const CHECK_PORT = 7301;
/** It prefers west, and has the usual hold. */
const POLICY: FailoverPolicy = {
  namespace: "shop",
  name: "cart",
  createdAtMs: 0,
  target: { kind: "import", service: CART },
  rules: { ...DEFAULT_RULES, mode: "activePassive", tiers: [{ kind: "clusters", clusters: [WEST] }] },
};

/**
 * Simulates outages of cluster west, and of the path to it. The real path check, resolver and controllers of east run on a model
 * of the network. The rules are checked on the endpoints that a model of kube-proxy uses.
 */
export class PathWorld implements AsyncDisposable {
  /** Description of each step, for error messages. */
  readonly steps: string[] = [];
  readonly #random: Random;
  readonly #clock = new VirtualClock();
  readonly #cluster = new FailoverCluster(this.#clock, [{ ...HTTP, targetPort: 8080 }]);
  readonly #movesTraffic: boolean;
  /** Whether a NetworkPolicy of the service refuses the daemon, and admits the clients. */
  readonly #isDaemonRefused: boolean;
  readonly #hasOwnPods: boolean;
  readonly #hasPolicy: boolean;
  readonly #rttMs: number;
  /** The addresses in west that respond. */
  readonly #running = new Set<string>();
  /** The addresses that west has published last. */
  #published: Record<"daemons" | "pods", readonly string[]> = { daemons: [], pods: [] };
  #addressCount = 0;
  #west: { readonly verdict: PeerState; readonly sinceMs: number } = { verdict: "connected", sinceMs: 0 };
  #isPathBroken = false;
  /** Whether failed connections are refused. Otherwise they time out. */
  #isRefusing = false;
  #daemon: FailoverDaemon | undefined;

  constructor(seed: string) {
    const random = seededRandom(seed);
    this.#random = random;
    this.#movesTraffic = random() < 0.9;
    this.#isDaemonRefused = random() < 0.15;
    this.#hasOwnPods = random() < 0.8;
    this.#hasPolicy = random() < 0.4;
    this.#rttMs = pick(random, [0, 0, 40, 300]);
  }

  async begin(): Promise<void> {
    const settings = { movesTraffic: this.#movesTraffic, isDaemonRefused: this.#isDaemonRefused };
    this.steps.push(
      JSON.stringify({ ...settings, hasOwnPods: this.#hasOwnPods, hasPolicy: this.#hasPolicy }),
    );
    this.#cluster.serve(CART, false);
    this.#cluster.setPods(CART, this.#hasOwnPods ? [makeEndpoint("10.1.0.1")] : []);
    this.#replace("daemons");
    this.#replace("pods");
    await this.#restartOwnDaemon();
    await this.#clock.advance(6_000);
  }

  /** Applies an outage or a harmless change, repairs it, and checks that the traffic returns. */
  async step(): Promise<void> {
    const random = this.#random;
    await this.#rollOutPods();
    await this.#keepsTraffic(between(random, 1_000, 5_000));
    this.#isRefusing = random() < 0.3;
    await pick(random, [
      () => this.#breakPath(),
      () => this.#breakPath(),
      () => this.#shutDown(),
      () => this.#shutDown(),
      () => this.#loseDaemon(),
      () => this.#pauseDaemon(),
    ])();
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#finish(this.#daemon?.[Symbol.asyncDispose]());
    this.#cluster.close();
  }

  async #breakPath(): Promise<void> {
    this.steps.push("the path breaks");
    this.#isPathBroken = true;
    await this.#failsOver(BROKEN_PATH_MS, 4_000);
    if (this.#random() < 0.4) await this.#rollOutPods();
    if (this.#random() < 0.6) await this.#restartOwnDaemon();
    await this.#failsOver(0, 10_000);
    this.steps.push("the path is repaired");
    this.#isPathBroken = false;
    if (this.#hasPolicy && this.#mayFailOver)
      await this.#observe(5_000, () => assert.ok(!this.#usesWest, "the hold applies"));
    await this.#returns();
  }

  async #shutDown(): Promise<void> {
    this.#stopDaemon("restarting");
    await this.#keepsTraffic(between(this.#random, 0, 30_000));
    this.steps.push("the pods of west stop");
    this.#stop("pods");
    await this.#failsOver(STOPPED_PODS_MS, 5_000);
    this.#replace("pods");
    this.#startDaemon();
    await this.#returns();
  }

  /** The daemon of west is down, and its pods work. Without evidence, gossip demotes west, and no rule of the check applies. */
  async #loseDaemon(): Promise<void> {
    const isAnnounced = !this.#hasEvidence || this.#random() < 0.5;
    this.#stopDaemon(isAnnounced ? "restarting" : "suspect");
    await this.#keepsTraffic(isAnnounced ? between(this.#random, 1_000, RESTART_MS) : 1_000);
    if (this.#hasEvidence && this.#random() < 0.7) {
      this.#setWest("unreachable");
      await this.#keepsTraffic(15_000);
    }
    this.#startDaemon();
    await this.#keepsTraffic(8_000);
  }

  async #pauseDaemon(): Promise<void> {
    this.steps.push("the daemon of west pauses");
    this.#stop("daemons");
    await this.#keepsTraffic(3_000);
    for (const address of this.#published.daemons) this.#running.add(address);
    await this.#keepsTraffic(8_000);
  }

  /** The old pods stop before this cluster has received the addresses of the new ones. */
  async #rollOutPods(): Promise<void> {
    this.steps.push("west replaces its pods");
    const usedWest = this.#usesWest;
    this.#stop("pods");
    await this.#clock.advance(STEP_MS);
    this.#replace("pods");
    await this.#observe(2_000, () => assert.equal(this.#usesWest, usedWest, "a rollout moves no traffic"));
  }

  #stopDaemon(verdict: PeerState): void {
    this.#stop("daemons");
    this.#setWest(verdict);
  }

  #startDaemon(): void {
    this.#replace("daemons");
    this.#setWest("connected");
  }

  #setWest(verdict: PeerState): void {
    this.steps.push(`west is ${verdict}`);
    this.#west = { verdict, sinceMs: this.#clock.wall() };
    this.#publish();
  }

  #stop(kind: "daemons" | "pods"): void {
    for (const address of this.#published[kind]) this.#running.delete(address);
  }

  #replace(kind: "daemons" | "pods"): void {
    const length = between(this.#random, 1, kind === "pods" ? 5 : 2);
    this.#published[kind] = Array.from({ length }, (_, at) => `10.2.0.${this.#addressCount + at + 1}`);
    this.#addressCount += length;
    for (const address of this.#published[kind]) this.#running.add(address);
    this.#publish();
  }

  #publish(): void {
    const { daemons, pods } = this.#published;
    const common = {
      instanceUid: "",
      addresses: [],
      softwareVersion: "",
      state: "alive",
      drainSeconds: 0,
      ...PLACE,
    } as const;
    const checkAddresses = daemons.map((host) => `${host}:${CHECK_PORT}`);
    const west = memberView(WEST, { ...this.#west, record: { ...common, cluster: WEST, checkAddresses } });
    const east = memberView(EAST, { record: { ...common, cluster: EAST } });
    this.#daemon?.setMembers([east, west], this.#west.verdict === "unreachable");
    this.#daemon?.setExports(WEST, [
      makeState(
        WEST,
        { ports: [HTTP] },
        pods.map((address) => makeEndpoint(address)),
      ),
    ]);
  }

  async #restartOwnDaemon(): Promise<void> {
    this.steps.push("the daemon of east starts");
    await this.#finish(this.#daemon?.[Symbol.asyncDispose]());
    const connect = (_cluster: unknown, address: HostPort) => this.#connect(address);
    this.#daemon = new FailoverDaemon({
      self: EAST,
      client: this.#cluster.client,
      clock: this.#clock,
      random: this.#random,
      expireAfterMs: 900_000,
      place: PLACE,
      userPolicies: {
        policies: () => (this.#hasPolicy ? [POLICY] : []),
        memberPolicyOf: () => ({ pinned: false, revoked: false }),
      },
      paths: { client: { connect, checkDaemon: connect }, movesTraffic: this.#movesTraffic },
    });
    await this.#finish(this.#daemon.begin());
    this.#publish();
  }

  async #finish(work: Promise<void> | undefined): Promise<void> {
    const finished = Promise.resolve(work).then(() => true);
    while (!(await Promise.race([finished, this.#clock.advance(100).then(() => false)])));
  }

  async #connect({ host, port }: HostPort): Promise<Outcome> {
    const isRefused = this.#isDaemonRefused && port !== CHECK_PORT;
    const isOk = this.#running.has(host) && !this.#isPathBroken && !isRefused;
    await this.#clock.sleep(isOk || this.#isRefusing ? this.#rttMs : TIMEOUT_MS);
    return isOk ? { kind: "responded" } : { kind: "failed", error: "no response" };
  }

  // The following methods check the rules.

  get #hasEvidence(): boolean {
    return this.#movesTraffic && !this.#isDaemonRefused;
  }

  get #mayFailOver(): boolean {
    return this.#hasEvidence && this.#hasOwnPods;
  }

  get #usesWest(): boolean {
    return this.#cluster.reached(CART, HTTP.name).some((address) => address.startsWith("10.2."));
  }

  /** Whether `status` has a critical problem about the service or the path. */
  get #isCritical(): boolean {
    const daemon = this.#daemon!;
    const code = pathProblemCode(daemon.pathTo(WEST)!, this.#west.verdict);
    const problems = importProblems({ imported: daemon.table!.get(CART)! });
    return [...problems, ...(code === undefined ? [] : [kindOf(code)])].some(
      ({ severity }) => severity === "critical",
    );
  }

  async #observe(forMs: number, check: () => void = () => {}): Promise<void> {
    for (let leftMs = forMs; leftMs > 0; leftMs -= STEP_MS) {
      await this.#clock.advance(Math.min(leftMs, STEP_MS));
      assert.notEqual(
        this.#cluster.reached(CART, HTTP.name).length,
        0,
        "the service keeps its last endpoints",
      );
      check();
    }
  }

  #keepsTraffic(forMs: number): Promise<void> {
    return this.#observe(forMs, () => {
      assert.ok(this.#usesWest, "west keeps its traffic while its pods work");
      assert.ok(!this.#isCritical, "no problem is critical while the pods work");
    });
  }

  async #failsOver(withinMs: number, forMs: number): Promise<void> {
    await this.#observe(withinMs);
    await this.#observe(forMs, () =>
      assert.equal(
        this.#usesWest,
        !this.#mayFailOver,
        "traffic leaves west if and only if there is evidence and an alternative",
      ),
    );
    if (this.#hasEvidence)
      assert.equal(this.#isCritical, this.#usesWest, "a problem is critical if and only if clients fail");
  }

  async #returns(): Promise<void> {
    const endMs = this.#clock.now() + RETURN_MS;
    await this.#observe(3_000); // Until the next check, the reports may still describe the outage.
    const isBack = () =>
      this.#usesWest && !this.#isCritical && this.#daemon?.pathTo(WEST)?.state !== "broken";
    while (!isBack() && this.#clock.now() < endMs) await this.#observe(STEP_MS);
    assert.ok(isBack(), "traffic returns after the repair");
    await this.#keepsTraffic(3_000);
  }
}
