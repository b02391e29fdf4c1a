import type { Result } from "../../../src/health/handshake/result.ts";
import { CLOSED_PORT } from "../../../src/health/scopes.ts";
import type { PeerState } from "../../../src/model/member.ts";
import { parseServiceName } from "../../../src/model/names.ts";
import type { HostPort } from "../../../src/model/network/host-port.ts";
import type { Random } from "../../../src/runtime/random.ts";
import { CHECK_PORT, Network } from "../../health/network.ts";
import { nodeOf } from "../../health/path-network.ts";
import { CART, EAST, HTTP, makeState, WEST } from "../../resolve/builders.ts";
import { VirtualClock } from "../../support/virtual-clock.ts";
import { between, pick, seededRandom } from "../world/random.ts";
import { CLIENT_FACTS } from "./client-facts.ts";
import { FailoverCluster } from "./cluster.ts";
import { type DaemonOptions, SimulatedDaemon } from "./daemon.ts";
import { memberRecord } from "./gossip.ts";
import { judgeLosses, type Losses } from "./judge/losses.ts";
import { podAt } from "./own-pods/own-scene.ts";
import { type Contact, publishWest } from "./west.ts";

const STEP_MS = 100;
const SETTLED_MS = 35_000;
/** The connections of this time are compared. */
const INCIDENT_MS = 45_000;
/** Connections that a pod serves per second. */
const CAPACITY = 10;
const DAEMONS = ["10.2.0.101", "10.2.1.102"];
/** Another tenant, whose pods are idle. */
const NEIGHBOUR = parseServiceName("blog/web");

export const INCIDENTS = ["stall", "repeatedStall", "deadNode", "deadCluster", "longRoundTrip"] as const;
export type Incident = (typeof INCIDENTS)[number];

/** Everything that is random about an incident, so that both runs get the same. */
interface Plan {
  readonly incident: Incident;
  /** The pods of shop/cart. Addresses are `10.CLUSTER.NODE.NUMBER`. */
  readonly west: readonly string[];
  readonly east: readonly string[];
  readonly neighbours: readonly string[];
  /** The pods that stall, or whose first one is on the node that dies. */
  readonly affected: readonly string[];
  readonly durationMs: number;
  /** The clients' connections, as a share of what all pods can serve. */
  readonly load: number;
  /** Connections that can wait for a pod. Its kernel drops further SYNs. */
  readonly backlog: number;
  /** Whether a NetworkPolicy admits the daemon only at the port of the service. */
  readonly dropsClosedPorts: boolean;
  /** Whether a proxy near the daemon accepts every handshake with west. */
  readonly hasProxy: boolean;
}

/**
 * Plays one incident under load with and without the health check, and compares what the clients lose. An incident of pods or nodes
 * happens first in west, and then in east.
 * @throws Error if the check has made it worse
 */
export async function compareLosses(seed: string): Promise<void> {
  for (const plan of plansOf(seed)) {
    const harm = judgeLosses(await play(seed, plan, true), await play(seed, plan, false));
    if (harm !== undefined) throw new Error(`${seed}: ${harm}\n${JSON.stringify(plan)}`);
  }
}

/** Plays the incidents of {@link compareLosses} only with the health check. @returns their descriptions */
export async function playIncidents(seed: string): Promise<readonly string[]> {
  const plans = plansOf(seed);
  for (const plan of plans) await play(seed, plan, true);
  return plans.map((plan) => JSON.stringify(plan));
}

async function play(seed: string, plan: Plan, hasCheck: boolean): Promise<Losses> {
  await using world = new LoadWorld(seed, plan, hasCheck);
  return await world.play();
}

function plansOf(seed: string): readonly Plan[] {
  const remote = planOf(seededRandom(seed));
  const canBeLocal = remote.incident !== "deadCluster" && remote.incident !== "longRoundTrip";
  return canBeLocal ? [remote, mirrored(remote)] : [remote];
}

/** The same incident in east, the clients' own cluster. */
function mirrored(plan: Plan): Plan {
  const toEast = (address: string) => address.replace("10.2.", "10.1.");
  return {
    ...plan,
    east: plan.west.map(toEast),
    west: plan.east.map((address) => address.replace("10.1.", "10.2.")),
    neighbours: plan.neighbours.map(toEast),
    affected: plan.affected.map(toEast),
  };
}

function describe({ incident, affected, east, neighbours }: Plan): string {
  const text = `${incident} of ${affected.join(" ")}`;
  if (isInWest(affected[0]!)) return `in west: ${text}`;
  const others = [...east, ...neighbours].filter((each) => !affected.includes(each));
  const isShared = affected.every((each) => others.some((other) => nodeOf(each) === nodeOf(other)));
  return `in east: ${text}${isShared && incident !== "deadNode" ? ", each beside a responding pod" : ""}`;
}

function isInWest(address: string): boolean {
  return address.startsWith("10.2.");
}

function planOf(random: Random): Plan {
  const incident = pick(random, INCIDENTS);
  const nodeCount = between(random, 2, 6);
  const west = Array.from({ length: between(random, 2, 8) }, (_, at) => `10.2.${at % nodeCount}.${at + 1}`);
  const eastCount = incident === "deadCluster" || random() < 0.3 ? between(random, 1, 6) : 0;
  return {
    incident,
    west,
    east: Array.from({ length: eastCount }, (_, at) => `10.1.0.${at + 1}`),
    neighbours: Array.from({ length: nodeCount }, (_, at) => `10.2.${at}.50`).filter(() => random() < 0.3),
    affected: west.slice(-between(random, 1, west.length)),
    durationMs: between(random, 3_000, 12_000),
    load: between(random, 50, 90) / 100,
    backlog: pick(random, [2, 5, 16]),
    dropsClosedPorts: random() < 0.3,
    hasProxy: random() < (incident === "deadCluster" ? 0.5 : 0.1),
  };
}

/** The real health check, resolver and controllers of east, and clients that spread their connections as kube-proxy does. */
class LoadWorld implements AsyncDisposable {
  readonly #plan: Plan;
  readonly #random: Random;
  readonly #clock = new VirtualClock();
  readonly #cluster = new FailoverCluster(this.#clock, [{ ...HTTP, targetPort: 8080 }]);
  readonly #network: Network;
  readonly #options: DaemonOptions;
  #daemon: SimulatedDaemon | undefined;
  /** For each pod: the connections in its backlog, and the share of its SYNs that it has just dropped. */
  readonly #queues = new Map<string, { waiting: number; droppedRatio: number }>();
  #contact: Contact = { verdict: "connected", sinceMs: 0 };
  #stalled: readonly string[] = [];
  #isDead: (host: string) => boolean = () => false;
  #losses = { opened: 0, lost: 0 };

  constructor(seed: string, plan: Plan, hasCheck: boolean) {
    this.#plan = plan;
    this.#random = seededRandom(`${seed} packets`);
    this.#network = new Network(this.#clock, this.#random);
    this.#network.faults.add((address) => this.#resultAt(address));
    const { options } = this.#network;
    const prove: typeof options.prove = async (cluster, address) =>
      this.#isDead(address.host) ? { kind: "failed", error: "no proof" } : options.prove(cluster, address);
    this.#options = {
      member: memberRecord(EAST),
      client: this.#cluster.client,
      clock: this.#clock,
      random: seededRandom(`${seed} daemon`),
      ...(hasCheck && { network: { ...options, prove } }),
    };
    CLIENT_FACTS.set(this.#cluster.api, {
      lossAt: ({ host }) => (this.#isStopped(host) ? 1 : (this.#queues.get(host)?.droppedRatio ?? 0)),
      describe: () => describe(plan),
    });
  }

  async play(): Promise<Losses> {
    this.#cluster.api.put("namespaces", { metadata: { name: "blog" } });
    for (const service of [CART, NEIGHBOUR]) this.#cluster.serve(service, false);
    this.#cluster.setPods(CART, this.#plan.east.map(podAt));
    this.#cluster.setPods(NEIGHBOUR, this.#plan.neighbours.filter((each) => !isInWest(each)).map(podAt));
    this.#daemon = await SimulatedDaemon.start(this.#options);
    this.#publish();
    await this.#clock.advance(SETTLED_MS);
    const endMs = this.#clock.now() + INCIDENT_MS;
    await this.#run(1_000);
    await this.#stage(this.#plan);
    await this.#run(endMs - this.#clock.now());
    return this.#losses;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#daemon?.[Symbol.asyncDispose]();
    this.#cluster.close();
  }

  async #stage({ incident, affected, durationMs }: Plan): Promise<void> {
    if (incident === "stall" || incident === "repeatedStall") {
      for (let left = incident === "stall" ? 1 : 2; left > 0; left -= 1) {
        this.#stalled = affected;
        await this.#run(durationMs);
        this.#stalled = [];
        await this.#run(8_000);
      }
    } else if (incident === "deadNode") {
      this.#isDead = (host) =>
        isInWest(host) === isInWest(affected[0]!) && nodeOf(host) === nodeOf(affected[0]!);
    } else if (incident === "deadCluster") {
      this.#isDead = isInWest;
      await this.#run(1_000);
      this.#setContact("suspect");
      await this.#run(1_500);
      this.#setContact("unreachable");
    } else {
      this.#network.rttMs = 600;
      await this.#run(durationMs); // Gossip averages the round trips.
      this.#publish();
    }
  }

  #setContact(verdict: PeerState): void {
    this.#contact = { verdict, sinceMs: this.#clock.wall() };
    this.#publish();
  }

  #publish(): void {
    const stateOf = (service: typeof CART, addresses: readonly string[]) =>
      makeState(WEST, { service, ports: [HTTP] }, addresses.map(podAt));
    publishWest(this.#daemon!, { ...this.#contact, rttMs: this.#network.rttMs }, DAEMONS, [
      stateOf(CART, this.#plan.west),
      stateOf(NEIGHBOUR, this.#plan.neighbours.filter(isInWest)),
    ]);
  }

  #resultAt({ host, port }: HostPort): Result | undefined {
    if (this.#plan.hasProxy && isInWest(host)) return "accepted";
    if (this.#isDead(host)) return "timedOut";
    if (port === CHECK_PORT) return undefined;
    const isDropped =
      port === CLOSED_PORT
        ? this.#plan.dropsClosedPorts && [...this.#plan.west, ...this.#plan.east].includes(host)
        : this.#random() < (this.#queues.get(host)?.droppedRatio ?? 0);
    return isDropped ? "timedOut" : undefined;
  }

  #isStopped(pod: string): boolean {
    return this.#stalled.includes(pod) || this.#isDead(pod);
  }

  async #run(forMs: number): Promise<void> {
    const { west, east, load, backlog } = this.#plan;
    const pods = [...west, ...east];
    const perStep = (CAPACITY * STEP_MS) / 1_000;
    for (let leftMs = forMs; leftMs > 0; leftMs -= STEP_MS) {
      await this.#clock.advance(STEP_MS);
      const reached = this.#cluster.reached(CART, HTTP.name);
      const opened = load * pods.length * perStep;
      this.#losses.opened += opened;
      if (reached.length === 0) this.#losses.lost += opened;
      for (const pod of pods) {
        const arrived = reached.includes(pod) ? opened / reached.length : 0;
        const isStopped = this.#isStopped(pod);
        const wanted = (this.#queues.get(pod)?.waiting ?? 0) + arrived - (isStopped ? 0 : perStep);
        const dropped = this.#isDead(pod) ? arrived : Math.max(0, wanted - backlog);
        const droppedRatio = isStopped && wanted >= backlog ? 1 : dropped && dropped / arrived;
        this.#queues.set(pod, { waiting: Math.min(Math.max(0, wanted), backlog), droppedRatio });
        this.#losses.lost += dropped;
      }
    }
  }
}
