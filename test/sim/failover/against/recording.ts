import type { KubeClient } from "../../../../src/kubernetes/client/client.ts";
import type { Problem } from "../../../../src/problems/problem.ts";
import { MemoryApi } from "../../../kubernetes/memory-api.ts";
import type { VirtualClock } from "../../../support/virtual-clock.ts";
import { CLIENT_FACTS } from "../client-facts.ts";
import { SimulatedDaemon } from "../daemon.ts";
import { type Route, readRoutes } from "./routes.ts";
import type { Version } from "./version.ts";

export const SAMPLE_MS = 1_000;

/** What clients and `status` see at one time. */
export interface Sample {
  readonly atMs: number;
  /** See `ClientFacts.describe`. */
  readonly situation: string;
  readonly routes: ReadonlyMap<string, Route>;
  /** The warnings and critical problems. Each object begins with the daemon's cluster, as in `east: shop/cart`. */
  readonly problems: readonly Pick<Problem, "severity" | "code" | "object">[];
}

/** What happened on one virtual clock. */
export interface Trace {
  readonly samples: readonly Sample[];
  /** The number of writes to the API servers, by resource. Events do not count. */
  readonly writes: ReadonlyMap<string, number>;
}

/** Until it is disposed of, `SimulatedDaemon.start` starts the given version, and the clusters of those daemons are observed. */
export class Recording implements Disposable {
  readonly #start = SimulatedDaemon.start.bind(SimulatedDaemon);
  readonly #observers = new Map<VirtualClock, Observer>();

  constructor(version: Version) {
    SimulatedDaemon.start = async (options, prepare) => {
      const { clock, client, member } = options;
      const observer = this.#observers.getOrInsertComputed(clock, () => new Observer(clock, version));
      const daemon = await version.start(options, prepare);
      observer.add(member.cluster, daemon, client);
      return daemon;
    };
  }

  /** One trace for each clock, in the order of their first daemons. */
  get traces(): readonly Trace[] {
    return Array.from(this.#observers.values(), ({ trace }) => trace);
  }

  [Symbol.dispose](): void {
    SimulatedDaemon.start = this.#start;
  }
}

class Observer {
  readonly #clock: VirtualClock;
  readonly #version: Version;
  readonly #samples: Sample[] = [];
  /** The cluster of each API server. */
  readonly #apis = new Map<MemoryApi, string>();
  /** The cluster of each running daemon. */
  readonly #daemons = new Map<SimulatedDaemon, string>();

  constructor(clock: VirtualClock, version: Version) {
    this.#clock = clock;
    this.#version = version;
    clock.setTimer(SAMPLE_MS, () => this.#takeSample());
  }

  get trace(): Trace {
    const requests = [...this.#apis.keys()].flatMap(({ writes }) => writes);
    const byResource = Map.groupBy(requests, ({ resource }) => resource);
    const writes = new Map(Array.from(byResource, ([resource, { length }]) => [resource, length]));
    return { samples: this.#samples, writes };
  }

  /** @param client its routes and writes are recorded only if it is a `MemoryApi`, or has one in the field `api` */
  add(cluster: string, daemon: SimulatedDaemon, client: KubeClient): void {
    const api: unknown = Reflect.get(client, "api") ?? client;
    if (api instanceof MemoryApi) this.#apis.set(api, cluster);
    this.#daemons.set(daemon, cluster);
    const stop = daemon[Symbol.asyncDispose].bind(daemon);
    daemon[Symbol.asyncDispose] = () => {
      this.#daemons.delete(daemon);
      return stop();
    };
  }

  #takeSample(): void {
    this.#clock.setTimer(SAMPLE_MS, () => this.#takeSample());
    const apis = [...this.#apis];
    this.#samples.push({
      atMs: this.#clock.now(),
      situation: apis.flatMap(([api]) => CLIENT_FACTS.get(api)?.describe?.() ?? []).join("; "),
      routes: new Map(apis.flatMap(([api, cluster]) => [...readRoutes(api, cluster)])),
      problems: this.#readProblems(),
    });
  }

  #readProblems(): Sample["problems"] {
    return [...this.#daemons].flatMap(([daemon, cluster]) =>
      this.#version
        .listProblems(daemon, this.#clock.wall())
        .filter(({ severity }) => severity !== "info")
        .map(({ severity, code, object }) => ({ severity, code, object: `${cluster}: ${object}` })),
    );
  }
}
