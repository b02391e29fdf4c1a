import assert from "node:assert/strict";
import { setTimeout as sleep } from "node:timers/promises";
import type { NodeFacts } from "../../harness/facts.ts";
import type { KubeObject } from "../../support/api-client.ts";
import { resourcePath } from "../../support/test-cluster.ts";
import { PRINT_DELAY_MS, Traffic, type TrafficStats } from "../../support/traffic.ts";
import { deletePods, type Pod, SHOP_POD, startPods, until, untilServiceRulesExist } from "./pods.ts";
import { seconds } from "./results.ts";
import { FIRST_CHECKS_MS } from "./service-cases.ts";
import { CLIENT_TIMEOUT_MS, CONTROL, PORT } from "./shop.ts";
import type { Stage } from "./stage.ts";
import { CHECKED } from "./trial.ts";

/** The client works, or is at home, after this time without an exception. */
const STEADY_MS = 3_000;
/** Far less than a failback for a pod that is wrongly expected. */
const HOME_SECONDS = 20;

interface Service extends KubeObject {
  readonly spec: { readonly selector?: object };
}

export interface LocalTrialOptions {
  readonly namespace: string;
  /** Default: `SHOP_POD`. */
  readonly podSpec?: object;
  /** Runs before any daemon knows the pods. */
  readonly beforeExport?: (trial: LocalTrial) => Promise<unknown>;
}

/**
 * A service with a pod on each node of the server's cluster, and a standby in the other cluster. Its client runs in the server's cluster
 * too, whose policy prefers the local pods. The control is the ClusterIP of the exported Service, which has the same pods.
 */
export class LocalTrial {
  readonly namespace: string;
  /** The local pods, without those that are being deleted. */
  pods: readonly Pod[] = [];
  clientPod!: Pod;
  readonly #stage: Stage;
  #traffic!: Traffic;

  private constructor(stage: Stage, namespace: string) {
    this.#stage = stage;
    this.namespace = namespace;
  }

  static async open(stage: Stage, options: LocalTrialOptions): Promise<LocalTrial> {
    const trial = new LocalTrial(stage, options.namespace);
    await trial.#open(options);
    return trial;
  }

  /** The name of the import, as `status` shows it. */
  get service(): string {
    return `${this.namespace}/${CHECKED}`;
  }

  /** Applies a change, and waits for the results of the connections that began during it. */
  async measure(
    apply: () => Promise<unknown>,
  ): Promise<Readonly<Record<"checked" | "control", TrafficStats>>> {
    const sinceMs = Date.now();
    await apply();
    await sleep(CLIENT_TIMEOUT_MS + PRINT_DELAY_MS);
    return { checked: this.#statsOf(CHECKED, sinceMs), control: this.#statsOf(CONTROL, sinceMs) };
  }

  /** Applies a failure. The client's losses must end in time, while those of the control go on. */
  async expectLossesToEnd(limitSeconds: number, apply: () => Promise<unknown>): Promise<void> {
    const sinceMs = Date.now();
    await apply();
    await until("the losses of the local client to end", () => {
      const { lost, lastLostMs } = this.#statsOf(CHECKED, sinceMs);
      assert.ok(lost > 0, "the failure has no effect");
      assert.ok(this.#statsOf(CONTROL, sinceMs).lastLostMs >= lastLostMs + CLIENT_TIMEOUT_MS + STEADY_MS);
    });
    const { lost, lastLostMs } = this.#statsOf(CHECKED, sinceMs);
    const text = `the local client lost ${lost} connections, the last after ${seconds(lastLostMs)} s, of at most ${limitSeconds} s`;
    this.#stage.expectAtMost(lastLostMs, limitSeconds * 1_000, text);
  }

  /** Waits until only local pods answer the client, and Kubernetes writes their EndpointSlices. */
  expectAtHome(): Promise<void> {
    return this.#stage.expectWithin("all traffic to be at home", HOME_SECONDS, async () => {
      const { sent, lost, worse } = this.#statsOf(CHECKED, Date.now() - CLIENT_TIMEOUT_MS - STEADY_MS);
      assert.deepEqual({ isSending: sent > 0, lost, worse }, { isSending: true, lost: 0, worse: 0 });
      assert.ok((await this.derivedService()).spec.selector, "the derived Service has no selector");
    });
  }

  async derivedService(): Promise<Service> {
    const services = await this.#stage.server.api.list<Service>(resourcePath("services", this.namespace));
    return services.find(({ metadata }) => metadata.name !== CHECKED) ?? assert.fail("no derived Service");
  }

  /** Replaces the local pods one by one. Each is deleted as soon as its replacement is ready. */
  async rollOut(podSpec: object): Promise<void> {
    const removals: Promise<void>[] = [];
    for (const old of this.pods) {
      const added = await this.#startPods([old.node], podSpec);
      this.pods = [...this.pods.filter((pod) => pod !== old), ...added];
      removals.push(deletePods(this.#stage.server, this.namespace, [old]));
    }
    await Promise.all(removals);
  }

  /** Adds a local pod on the client's node. */
  async addPod(): Promise<void> {
    this.pods = [...this.pods, ...(await this.#startPods([this.clientPod.node], SHOP_POD))];
  }

  #statsOf(target: string, sinceMs: number): TrafficStats {
    return this.#traffic.stats(target, sinceMs, this.#stage.server);
  }

  #startPods(nodes: readonly NodeFacts[], spec: object): Promise<readonly Pod[]> {
    return startPods(this.#stage.server, this.namespace, CHECKED, nodes, spec);
  }

  async #open({ namespace, podSpec = SHOP_POD, beforeExport }: LocalTrialOptions): Promise<void> {
    const { server, client: standby, undo } = this.#stage;
    const node = server.facts.nodes[0]!;
    await this.#stage.createNamespace(namespace);
    const [pods, clients, standbys] = await Promise.all([
      this.#startPods(server.facts.nodes, podSpec),
      startPods(server, namespace, "client", [node]),
      startPods(standby, namespace, CHECKED, standby.facts.nodes.slice(0, 1), SHOP_POD),
    ]);
    this.pods = pods;
    this.clientPod = clients[0]!;
    undo.defer(async () => {
      await Promise.all([
        deletePods(server, namespace, [...this.pods, ...clients]),
        deletePods(standby, namespace, standbys),
      ]);
    });
    await beforeExport?.(this);
    const ips = await this.#export();
    await Promise.all([untilServiceRulesExist(node, Object.values(ips)), sleep(FIRST_CHECKS_MS)]);
    const targets = Object.fromEntries(Object.entries(ips).map(([name, ip]) => [name, `tcp=${ip}`]));
    this.#traffic = undo.use(new Traffic(server, targets, { namespace, pod: this.clientPod.name }));
    const sinceMs = Date.now();
    await until("the first connections", () =>
      assert.ok(this.#traffic.since(sinceMs + STEADY_MS).length > 0),
    );
    await this.expectAtHome();
  }

  /** @returns the ClusterSet IP and the ClusterIP */
  async #export(): Promise<Readonly<Record<string, string>>> {
    const { server, client: standby, undo } = this.#stage;
    const { namespace } = this;
    const metadata = { name: CHECKED };
    await server.create(resourcePath("failoverpolicies", namespace), {
      apiVersion: "causeway.dev/v1alpha1",
      kind: "FailoverPolicy",
      metadata,
      spec: { targetRef: metadata, hold: { initialSeconds: 1, maxSeconds: 1 } },
    });
    for (const cluster of [server, standby]) {
      const spec = { selector: { app: CHECKED }, ports: [PORT] };
      await cluster.create(resourcePath("services", namespace), { metadata, spec });
      await cluster.export(namespace, CHECKED);
      undo.defer(() => cluster.unexport(namespace, CHECKED));
    }
    let ip: string | undefined;
    await until("the import from both clusters", async () => {
      const imported = await server.serviceImport(namespace, CHECKED);
      assert.equal(imported?.status?.clusters?.length, 2);
      ip = imported.spec.ips?.[0] ?? assert.fail("it has no IP");
    });
    return { [CHECKED]: ip!, [CONTROL]: (await server.service(namespace, CHECKED))!.spec.clusterIP! };
  }
}
