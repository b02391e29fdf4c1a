import { entryLine } from "../../../src/history/history-text.ts";
import { sumImports } from "../../../src/http/metrics/import-sums.ts";
import { createMetrics } from "../../../src/http/metrics/metrics.ts";
import type { FailoverRules } from "../../../src/model/failover.ts";
import { type ClusterId, parseServiceName } from "../../../src/model/names.ts";
import type { Conditions, Endpoint } from "../../../src/model/record.ts";
import { CHECK_PORT, Network } from "../../health/network.ts";
import { counters, facts } from "../../http/facts.ts";
import { memberView } from "../../kubernetes/world.ts";
import { EAST, makeEndpoint, NORTH, WEST } from "../../resolve/builders.ts";
import { VirtualClock } from "../../support/virtual-clock.ts";
import { seededRandom } from "../world/random.ts";
import { FailoverCluster } from "./cluster.ts";
import { finish, SimulatedDaemon } from "./daemon.ts";
import { memberRecord } from "./gossip.ts";
import { SECOND_MS } from "./scene.ts";

export const DB = parseServiceName("shop/db");
const BOOTSTRAP = parseServiceName("shop/bootstrap");

/** What Causeway sees of a replicated database: a headless Service with `publishNotReadyAddresses`, and one pod in each cluster. */
export interface DatabaseShape {
  readonly ports: Readonly<Record<string, number>>;
  /** Whether it also exports a Service with a ClusterIP, which lists only the ready pods. */
  readonly hasBootstrap?: true;
  /** Whether unready pods accept connections, as standbys do. */
  readonly listensWhileUnready?: true;
}

/** The conditions of a pod without `publishNotReadyAddresses`. A program that is `stopping` already fails its readiness probe. */
const CONDITIONS = {
  unready: { ready: false, serving: false, terminating: false },
  ready: { ready: true, serving: true, terminating: false },
  terminating: { ready: false, serving: true, terminating: true },
  stopping: { ready: false, serving: false, terminating: true },
} as const satisfies Record<string, Conditions>;

interface Site {
  readonly cluster: FailoverCluster;
  readonly prefix: string;
  daemon?: SimulatedDaemon;
  pod?: Endpoint | undefined;
  podCount: number;
}

/** Three clusters with real daemons, their health checks and their histories, on a virtual clock. Each has one member of a database. */
export class DatabaseScene implements AsyncDisposable {
  readonly clock = new VirtualClock();
  /** Called after each second. */
  onSecond = async (): Promise<void> => {};
  readonly #shape: DatabaseShape;
  readonly #random = seededRandom("database");
  readonly #network = new Network(this.clock, this.#random);
  readonly #sites: ReadonlyMap<ClusterId, Site>;

  /** Starts the daemons. Nothing is exported yet. */
  static async start(shape: DatabaseShape): Promise<DatabaseScene> {
    const scene = new DatabaseScene(shape);
    for (const id of scene.clusters) await scene.startDaemon(id);
    await scene.run(40);
    return scene;
  }

  private constructor(shape: DatabaseShape) {
    this.#shape = shape;
    const ports = Object.entries(shape.ports).map(
      ([name, port]) => ({ name, protocol: "TCP", port, targetPort: port }) as const,
    );
    this.#sites = new Map(
      [EAST, WEST, NORTH].map((id, at) => {
        const cluster = new FailoverCluster(this.clock, ports);
        cluster.api.put("namespaces", { metadata: { name: "causeway-system" } });
        cluster.setMember(id, {});
        return [id, { cluster, prefix: `10.${at + 1}.`, podCount: 0 }];
      }),
    );
    const serves = (host: string) =>
      this.#sites
        .values()
        .some(({ pod }) => pod?.address === host && (pod.serving || shape.listensWhileUnready));
    this.#network.fail(({ host }) => host.split(".")[2] === "1" && !serves(host), "refused");
  }

  get clusters(): readonly ClusterId[] {
    return [...this.#sites.keys()];
  }

  /** Applies the Services and their exports in a cluster. */
  apply(id: ClusterId, rules?: FailoverRules): void {
    const { cluster } = this.#sites.get(id)!;
    cluster.serve(DB, true);
    cluster.annotate("db", {}, { publishNotReadyAddresses: true });
    cluster.setRules(DB, rules);
    if (this.#shape.hasBootstrap) cluster.serve(BOOTSTRAP, false);
    cluster.control();
  }

  /** @param state undefined deletes the pod. The next one has another address */
  setPod(id: ClusterId, state: keyof typeof CONDITIONS | undefined): void {
    const site = this.#sites.get(id)!;
    const address = site.pod?.address ?? `${site.prefix}1.${++site.podCount}`;
    site.pod = state && makeEndpoint(address, CONDITIONS[state]);
    const pods = site.pod ? [site.pod] : [];
    site.cluster.setPods(BOOTSTRAP, pods);
    site.cluster.setPods(
      DB,
      pods.map((pod) => ({ ...pod, ready: true, hostname: "db-0" })),
    );
  }

  /** Replaces the pod of a cluster as a StatefulSet does, and leaves the new one unready. */
  async replacePod(id: ClusterId): Promise<void> {
    const wasReady = this.#sites.get(id)!.pod?.serving;
    for (const state of [wasReady ? "terminating" : "stopping", "stopping", undefined, "unready"] as const) {
      this.setPod(id, state);
      await this.run(8);
    }
  }

  async stopDaemon(id: ClusterId): Promise<void> {
    const site = this.#sites.get(id)!;
    await site.daemon?.[Symbol.asyncDispose]();
    delete site.daemon;
  }

  async startDaemon(id: ClusterId): Promise<void> {
    const site = this.#sites.get(id)!;
    const { client, instanceUid } = site.cluster;
    site.daemon = await SimulatedDaemon.start({
      member: memberRecord(id, { checkAddresses: [`${site.prefix}0.250:${CHECK_PORT}`], instanceUid }),
      client,
      clock: this.clock,
      random: this.#random,
      keepsHistory: true,
      network: this.#network.options,
    });
    const members = this.clusters.map((each) => memberView(each));
    site.daemon.gossip.setMembers(members, false);
  }

  /** Lets time pass. The daemons exchange their logs each second. */
  async run(seconds: number): Promise<void> {
    for (let left = seconds; left > 0; left -= 1) {
      const gossips = [...this.#sites.values()].flatMap(({ daemon }) => daemon?.gossip ?? []);
      for (const from of gossips) for (const to of gossips) if (to !== from) to.receive(from.log);
      await this.clock.advance(SECOND_MS);
      await this.onSecond();
    }
  }

  /** The lines of a cluster's history about services, without durations. */
  async history(id: ClusterId): Promise<readonly string[]> {
    const report = this.#sites.get(id)!.daemon!.history!.report({});
    await finish(
      this.clock,
      report.then(() => {}),
    );
    const entries = (await report).entries.filter(({ count }) => count > 0);
    return entries.map((entry) => entryLine(entry).replace(/ \(after .*\)$/, ""));
  }

  /** @returns a function that renders the metrics of a cluster. Those about sockets and certificates are those of a healthy daemon */
  metricsOf(id: ClusterId): () => Promise<string> {
    const metrics = createMetrics(() => {
      const { pipeline, table, history, warnings } = this.#sites.get(id)!.daemon!;
      const own = facts({ members: pipeline.members(), clusterWarnings: warnings });
      const importSums = sumImports(table, [], history!.listStarting());
      return { facts: { ...own, importSums }, counters: counters() };
    });
    return async () => (await metrics.render()).text;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const [id, { cluster }] of this.#sites) {
      await this.stopDaemon(id);
      cluster.close();
    }
  }
}
