import assert from "node:assert/strict";
import { setTimeout as sleep } from "node:timers/promises";
import type { NodeFacts } from "../../harness/facts.ts";
import { resourcePath, type TestCluster } from "../../support/test-cluster.ts";
import { type Pace, PRINT_DELAY_MS, Traffic, type TrafficStats } from "../../support/traffic.ts";
import { deletePods, type Pod, SHOP_POD, startPods, until, untilRulesExist } from "./pods.ts";
import { FIRST_CHECKS_MS } from "./service-cases.ts";
import { ACTIVE_PASSIVE } from "./services.ts";
import { CONTROL, PORT } from "./shop.ts";
import type { Stage } from "./stage.ts";

export const CHECKED = "checked";

export interface TrialOptions {
  readonly namespace: string;
  /** Each of the two services has one pod on each of these nodes of the server. */
  readonly nodes: readonly NodeFacts[];
  readonly podSpec?: object;
  readonly pace: Pace;
  readonly exportAnnotations?: Readonly<Record<string, string>>;
  /** If present, the client's cluster has one such pod as the standby of the checked service. */
  readonly standbySpec?: object;
  /** Runs for the pods of both services before any daemon knows them. */
  readonly prepare?: (pod: Pod) => Promise<unknown>;
}

/**
 * Two services with equal pods in the server's cluster, and equal load from one client. One is exported. The control is a Service
 * of the client's cluster that lists the addresses of its pods, so Causeway does not know it.
 */
export class Trial {
  /** The server's pods of the checked service, and those of the control. */
  pods!: readonly [checked: readonly Pod[], control: readonly Pod[]];
  readonly #stage: Stage;
  readonly #options: TrialOptions;
  #traffic!: Traffic;
  #startTraffic!: (pace?: Pace) => Traffic;

  private constructor(stage: Stage, options: TrialOptions) {
    this.#stage = stage;
    this.#options = options;
  }

  static async open(stage: Stage, options: TrialOptions): Promise<Trial> {
    const trial = new Trial(stage, options);
    await trial.#open();
    return trial;
  }

  /** Applies a change, and waits for the results of the connections that began during it. */
  async measure(
    apply: () => Promise<unknown>,
  ): Promise<Readonly<Record<"checked" | "control", TrafficStats>>> {
    const sinceMs = Date.now();
    await apply();
    await sleep(this.#options.pace.timeoutMs + PRINT_DELAY_MS);
    const statsOf = (target: string) => this.#traffic.stats(target, sinceMs, this.#stage.server);
    return { checked: statsOf(CHECKED), control: statsOf(CONTROL) };
  }

  /** Proves that the checked pods limit new connections: at 20 per second, some are lost. */
  async exceedLimit(): Promise<void> {
    using burst = this.#startTraffic();
    await until("a connection above the limit", () => assert.ok(burst.stats(CHECKED, 0).lost > 0));
  }

  async #open(): Promise<void> {
    const { server, client, undo } = this.#stage;
    const { namespace, nodes, podSpec = SHOP_POD, pace, standbySpec, prepare } = this.#options;
    const node = client.facts.nodes[0]!;
    await this.#stage.createNamespace(namespace);
    const [checked, control, [clientPod]] = await Promise.all([
      this.#startPods(server, CHECKED, nodes, podSpec),
      this.#startPods(server, CONTROL, nodes, podSpec),
      this.#startPods(client, "client", [node], {}),
      standbySpec && this.#startPods(client, CHECKED, [node], standbySpec),
    ]);
    this.pods = [checked, control];
    for (const pod of this.pods.flat()) await prepare?.(pod);
    const ips = { [CHECKED]: await this.#export(), [CONTROL]: await this.#createControl(control) };
    await untilRulesExist(node, this.pods.flat());
    await sleep(2 * FIRST_CHECKS_MS);
    const targets = Object.fromEntries(Object.entries(ips).map(([name, ip]) => [name, `tcp=${ip}`]));
    this.#startTraffic = (chosen) =>
      new Traffic(client, targets, { namespace, pod: clientPod!.name }, chosen);
    this.#traffic = undo.use(this.#startTraffic(pace));
    await until("the first connections", () => assert.ok(this.#traffic.since(0).length > 0));
  }

  async #startPods(cluster: TestCluster, app: string, nodes: readonly NodeFacts[], spec: object) {
    const pods = await startPods(cluster, this.#options.namespace, app, nodes, spec);
    this.#stage.undo.defer(() => deletePods(cluster, this.#options.namespace, pods));
    return pods;
  }

  /** @returns the ClusterSet IP */
  async #export(): Promise<string> {
    const { server, client, undo } = this.#stage;
    const { namespace, standbySpec, exportAnnotations: annotations = {} } = this.#options;
    const metadata = { name: CHECKED };
    if (standbySpec !== undefined)
      await client.create(resourcePath("failoverpolicies", namespace), {
        apiVersion: "causeway.dev/v1alpha1",
        kind: "FailoverPolicy",
        metadata,
        spec: { targetRef: metadata, ...ACTIVE_PASSIVE.policy!(server.id, client.id) },
      });
    for (const cluster of standbySpec ? [server, client] : [server]) {
      const spec = { selector: { app: CHECKED }, ports: [PORT] };
      await cluster.create(resourcePath("services", namespace), { metadata, spec });
      await cluster.export(namespace, CHECKED, { metadata: { ...metadata, annotations } });
      undo.defer(() => cluster.unexport(namespace, CHECKED));
    }
    const readIp = async () => (await client.serviceImport(namespace, CHECKED))?.spec.ips?.[0];
    await until("the ClusterSet IP", async () => assert.ok(await readIp()));
    return (await readIp())!;
  }

  /** @returns the ClusterIP */
  async #createControl(pods: readonly Pod[]): Promise<string> {
    const { client } = this.#stage;
    const { namespace } = this.#options;
    await client.create(resourcePath("services", namespace), {
      metadata: { name: CONTROL },
      spec: { ports: [PORT] },
    });
    await client.create(resourcePath("endpointslices", namespace), {
      metadata: { name: CONTROL, labels: { "kubernetes.io/service-name": CONTROL } },
      addressType: "IPv4",
      ports: [PORT],
      endpoints: pods.map(({ address }) => ({ addresses: [address] })),
    });
    return (await client.service(namespace, CONTROL))!.spec.clusterIP!;
  }
}
