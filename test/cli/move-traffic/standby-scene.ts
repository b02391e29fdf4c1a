import type { Mock, TestContext } from "node:test";
import { Session } from "../../../src/cli/common/session.ts";
import type { HttpSources } from "../../../src/http/server.ts";
import { type ServiceName, serviceName } from "../../../src/model/names.ts";
import type { StatusFacts } from "../../../src/problems/facts.ts";
import { systemClock } from "../../../src/runtime/clock.ts";
import { RecordingCluster } from "../../daemon/history/recording-cluster.ts";
import { facts, member } from "../../http/facts.ts";
import { CART, HTTP, makeEndpoint, makeState, WEST } from "../../resolve/builders.ts";
import type { FakeCluster } from "../common/fake-cluster.ts";
import { twoClusters } from "../failed-reads/two-clusters.ts";

const PRE_STOP = { lifecycle: { preStop: { sleep: { seconds: 5 } } } };

/** A Deployment in west, with a Service of its name. The objects replace fields of the defaults. */
export interface Workload {
  metadata?: object;
  spec?: object;
  podSpec?: object;
  status?: object;
  /** More fields for the metadata of its pod. */
  pod?: object;
  selector?: object;
  /** After a restart, its old pod stays, or its new pod does not become available. */
  stuck?: "oldPod" | "newPod" | undefined;
}

/**
 * East has the real pipeline and history on a virtual clock, and its Services are attached. West is their standby. Its API
 * replaces the pod of a Deployment as soon as that is restarted.
 */
export class StandbyScene {
  readonly east = new RecordingCluster();
  readonly workloads: ReadonlyMap<string, Workload>;
  /** Replaces facts of east's status. */
  changes: Partial<StatusFacts> = {};
  /** Runs before each status of east. */
  onStatus: (() => void) | undefined;
  api!: FakeCluster;
  readonly #startMs = this.east.clock.wall();
  readonly #restarted: string[] = [];
  #seenRequests = 0;
  readonly #restartTimes = new Map<string, number>();
  readonly #restrictions = new Map(facts().restrictions);

  /** @param names of the services in namespace shop; the first must be cart */
  static async open(t: TestContext, names: readonly string[] = ["cart"]): Promise<StandbyScene> {
    const scene = new StandbyScene(names);
    t.after(() => scene.east[Symbol.asyncDispose]());
    await scene.#start(t);
    return scene;
  }

  private constructor(names: readonly string[]) {
    this.workloads = new Map(names.map((name) => [name, {}]));
  }

  /** Sets the number of ready pods in east, and lets a minute pass. */
  async scaleEast(count: number, names: Iterable<string> = this.workloads.keys()): Promise<void> {
    this.setPods(count, names);
    await this.east.pass(60);
  }

  setPods(count: number, names: Iterable<string>, generation = 1): void {
    for (const name of names) {
      const block = [...this.workloads.keys()].indexOf(name);
      const pods = Array.from({ length: count }, (_, at) =>
        makeEndpoint(`10.1.${block}.${10 * generation + at}`),
      );
      this.east.cluster.setPods(serviceOf(name), pods);
    }
  }

  async failOverAndBack(names: readonly string[] = [...this.workloads.keys()]): Promise<void> {
    await this.scaleEast(0, names);
    await this.scaleEast(1, names);
  }

  async drainWest(): Promise<void> {
    this.east.cluster.setMember(WEST, { drain: {} });
    this.#restrictions.set(WEST, { kind: "draining", reason: "", by: "us" });
    await this.east.pass(60);
  }

  /** The Deployments that were restarted, in order. */
  get restarted(): readonly string[] {
    const requests = this.api.requests();
    for (const line of requests.slice(this.#seenRequests)) {
      const name = /^west PATCH \S+\/deployments\/(\S+)/.exec(line)?.[1];
      if (name !== undefined) this.#restarted.push(name);
    }
    this.#seenRequests = requests.length;
    return this.#restarted;
  }

  async #start(t: TestContext): Promise<void> {
    const { east } = this;
    const names = [...this.workloads.keys()];
    for (const name of names) {
      if (serviceOf(name) !== CART) east.cluster.serve(serviceOf(name), false);
      east.cluster.annotate(name, { "causeway.dev/attach": name });
    }
    this.setPods(1, names);
    const others = names
      .slice(1)
      .map((name, at) =>
        makeState(WEST, { service: serviceOf(name), ports: [HTTP] }, [makeEndpoint(`10.2.1.${at + 1}`)]),
      );
    east.setWest({ others });
    await east.start();
    await east.pass(60);
    this.api = await twoClusters(t, undefined, (id) =>
      id === "east" ? this.#eastSources() : this.#westSources(),
    );
    (Session.prototype.poll as Mock<Session["poll"]>).mock.restore();
    t.mock.method(systemClock, "sleep", (ms: number) => east.clock.advance(ms));
    this.#serveWorkloads();
  }

  #eastSources(): Partial<HttpSources> {
    const { daemon, recorder } = this.east.leader;
    return {
      history: (query) => recorder.report(query),
      status: () => {
        this.onStatus?.();
        return facts({
          members: [member("east", { self: true }), member("west")],
          imports: Array.from(daemon.table.values(), (imported) =>
            daemon.kubernetes.reports.importFacts(imported),
          ),
          attached: daemon.kubernetes.controllers!.attached.reports(),
          restrictions: this.#restrictions,
          ...this.changes,
        });
      },
    };
  }

  /** West has no clients. */
  #westSources(): Partial<HttpSources> {
    const members = [member("west", { self: true }), member("east")];
    return {
      status: () =>
        facts({ self: { ...facts().self, cluster: "west", instanceUid: "uid-west" }, members, imports: [] }),
      history: async () => ({
        cluster: "west",
        peers: ["east"],
        nowMs: 0,
        beganMs: 0,
        entries: [],
        dropped: [],
      }),
    };
  }

  #serveWorkloads(): void {
    const list = (itemsOf: (name: string, workload: Workload) => readonly object[]) => {
      const read = () => [...this.workloads].flatMap(([name, workload]) => itemsOf(name, workload));
      return {
        get items() {
          return read();
        },
      };
    };
    const answer = (path: string, reply: object) =>
      this.api.answer(new RegExp(`^west GET \\S+/shop/${path} `), reply);
    answer(
      "services",
      list((name, { selector = { app: name } }) => [{ metadata: metadataOf(name), spec: { selector } }]),
    );
    answer(
      "pods",
      list((name, workload) => this.#podsOf(name, workload)),
    );
    answer(
      "deployments",
      list((name) => [this.#deploymentOf(name)]),
    );
    for (const name of this.workloads.keys()) {
      const read = () => this.#deploymentOf(name);
      answer(`deployments/${name}`, { toJSON: read });
    }
  }

  #deploymentOf(name: string): object {
    const { metadata, spec, podSpec, status, stuck } = this.workloads.get(name)!;
    const labels = { app: name };
    const availableReplicas = stuck === "newPod" && this.restarted.includes(name) ? 0 : 1;
    return {
      metadata: { ...metadataOf(name), ...metadata },
      spec: {
        selector: { matchLabels: labels },
        template: { metadata: { labels }, spec: { containers: [PRE_STOP], ...podSpec } },
        ...spec,
      },
      status: { replicas: 1, updatedReplicas: 1, readyReplicas: 1, availableReplicas, ...status },
    };
  }

  #podsOf(name: string, { stuck, pod }: Workload): readonly object[] {
    const podAt = (createdMs: number): object => ({
      metadata: {
        ...metadataOf(`${name}-${createdMs}`),
        labels: { app: name, "pod-template-hash": "5f7" },
        ownerReferences: [{ kind: "ReplicaSet", name: `${name}-5f7`, controller: true }],
        creationTimestamp: `${new Date(createdMs).toISOString().slice(0, 19)}Z`,
        ...pod,
      },
      status: { phase: "Running" },
    });
    if (!this.restarted.includes(name)) return [podAt(this.#startMs)];
    const next = podAt(this.#restartTimes.getOrInsert(name, this.east.clock.wall()));
    return stuck === "oldPod" ? [podAt(this.#startMs), next] : [next];
  }
}

function serviceOf(name: string): ServiceName {
  return serviceName("shop", name);
}

function metadataOf(name: string): object {
  return { namespace: "shop", name };
}
