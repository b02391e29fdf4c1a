import assert from "node:assert/strict";
import { mock } from "node:test";
import { KubectlTransport } from "../../src/cli/transport/kubectl-transport.ts";
import type { HttpSources } from "../../src/http/server.ts";
import type { ApiRequest } from "../../src/kubernetes/client/client.ts";
import { nameOf, type ServiceName } from "../../src/model/names.ts";
import { ATTACH_ANNOTATION } from "../../src/model/well-known-labels.ts";
import type { StatusFacts } from "../../src/problems/facts.ts";
import { systemClock } from "../../src/runtime/clock.ts";
import { type Reply, responseOf } from "../../test/cli/common/fake-api.ts";
import { factsOf, twoClusters } from "../../test/cli/failed-reads/two-clusters.ts";
import { BusyCluster, servicesNamed } from "../../test/daemon/busy/busy-cluster.ts";
import { EXPORTS, MEMBERS, SLICES, selectedPods } from "../../test/kubernetes/world.ts";
import { WEST } from "../../test/resolve/builders.ts";
import { SimulatedDaemon } from "../../test/sim/failover/daemon.ts";
import { causewayInColumns } from "../../test/support/run-command.ts";
import { checkFigure } from "../support/goal.ts";

// Measures the CPU time of commands, and of the daemon that answers them, with 100 and with 1,000 attached Services in one namespace.
// East has the real pipeline, forecasts and history in virtual time. All its Services have failed over to west and returned. West
// has a Deployment with three pods for each, and its API replaces them at once. Kubectl and the work to apply a drain are not counted.

const [FEW, MANY] = [100, 1_000];
const PODS_PER_SERVICE = 3;
const BOTH = "--contexts=east,west";
/** Each command, and a part of its output. */
const COMMANDS = [
  ["export --all --attach -n shop --context=west", /namespace shop attaches s0, /],
  [`whatif west ${BOTH}`, /may still be connected to west/],
  [`game-day west --zone=eu-a ${BOTH}`, /Drill 5 of 5/],
  [`reconnect west --dry-run ${BOTH}`, /shop\/s99 +s99 /],
  [`reconnect west --yes ${BOTH}`, /No recorded failback remains/],
  [`drain west --force ${BOTH}`, /move the open connections/],
] as const;

function readCpuMs(): number {
  const { user, system } = process.threadCpuUsage();
  return (user + system) / 1_000;
}

class Clusterset implements AsyncDisposable {
  readonly #east = new BusyCluster();
  readonly #parts = new AsyncDisposableStack();
  readonly #services: readonly ServiceName[];
  readonly #startMs = this.#east.clock.wall();
  /** When each Deployment of west was restarted. */
  readonly #restartsMs = new Map<string, number>();
  #isDrained = false;
  #uncountedMs = 0;

  constructor(count: number) {
    this.#services = servicesNamed("s", count);
  }

  async start(): Promise<void> {
    const east = this.#parts.use(this.#east);
    for (const name of this.#services.map(nameOf)) {
      east.api.put("services", {
        ...serviceOf(name),
        metadata: { ...metadataOf(name), annotations: { [ATTACH_ANNOTATION]: name } },
      });
      east.api.put(EXPORTS, { metadata: metadataOf(name), spec: {} });
    }
    east.setPods(WEST, this.#services, PODS_PER_SERVICE);
    const daemon = await east.start(true, {
      start: (options) => SimulatedDaemon.start({ ...options, keepsHistory: true }),
    });
    for (const hasPods of [true, false, true]) {
      for (const [at, name] of this.#services.map(nameOf).entries())
        east.api.put(SLICES, selectedPods(name, hasPods ? [`10.1.${at >> 7}.${1 + (at & 127)}`] : []));
      await this.#settle();
    }
    this.#parts.defer(() => mock.reset());
    await twoClusters({ mock, after: (end) => this.#parts.defer(end as () => void) }, undefined, (id) =>
      id === "east"
        ? this.#sourcesOf(daemon)
        : {
            status: () => this.#statusOf("west", "east"),
            known: () => daemon.pipeline.resolver.forecaster.known(),
          },
    );
    mock.method(systemClock, "sleep", async () => {});
    const request = Reflect.get(KubectlTransport.prototype, "request");
    const respond = this.#respondInWest.bind(this);
    mock.method(
      KubectlTransport.prototype,
      "request",
      async function (this: KubectlTransport, each: ApiRequest) {
        const reply = this.kubectl.context === "west" ? await respond(each) : undefined;
        return reply === undefined ? request.call(this, each) : responseOf(reply);
      },
    );
  }

  /** @returns the CPU time in milliseconds */
  async measure(command: string, expected: RegExp): Promise<number> {
    globalThis.gc?.();
    this.#uncountedMs = 0;
    const beforeMs = readCpuMs();
    const { stdout, stderr } = await causewayInColumns(
      Infinity,
      ...command.split(" "),
      "--request-timeout=100s",
    );
    const cpuMs = readCpuMs() - beforeMs - this.#uncountedMs;
    assert.match(stdout + stderr, expected);
    return cpuMs;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.#parts.disposeAsync();
  }

  /** Long work takes many turns of the event loop, however much virtual time passes. */
  async #settle(): Promise<void> {
    const { api, clock } = this.#east;
    for (let before = -1; before !== api.writes.length;) {
      before = api.writes.length;
      for (let turn = 0; turn < 100; turn += 1) await clock.advance(0);
      await this.#east.pass(30_000, 1_000);
    }
  }

  #statusOf(cluster: string, peer: string): StatusFacts {
    const drain = { kind: "draining", reason: "", by: "itself" } as const;
    const restrictions = new Map(this.#isDrained ? [[WEST, drain]] : []);
    return { ...factsOf(cluster, peer, `${cluster}-0`), imports: [], restrictions };
  }

  #sourcesOf({ kubernetes, pipeline, history }: SimulatedDaemon): Partial<HttpSources> {
    const { resolver } = pipeline;
    const { attached } = kubernetes.controllers!;
    return {
      status: () => ({
        ...this.#statusOf("east", "west"),
        imports: Array.from(resolver.table.values(), (imported) => kubernetes.reports.importFacts(imported)),
        attached: attached.reports(),
        objectsOf: (service) => kubernetes.reports.objectsOf(service),
      }),
      history: (query) => history!.report(query),
      known: () => resolver.forecaster.known(),
      whatIf: (losses, client, withUsage) =>
        resolver.forecaster.forecast(losses, client, (service) => attached.services.of(service), withUsage),
    };
  }

  /** @returns undefined for a request that concerns none of the services */
  async #respondInWest({ method, path, query }: ApiRequest): Promise<Reply | undefined> {
    if (method === "PATCH" && path.endsWith("/clustersetmembers/west")) await this.#applyDrain();
    const [, resource, name] = /\/shop\/(services|pods|deployments)(?:\/(.+))?$/.exec(path) ?? [];
    if (resource === undefined) return undefined;
    if (method === "PATCH") this.#restartsMs.set(name!, this.#east.clock.wall() + 60_000);
    if (name !== undefined) return deploymentOf(name);
    const selected = /^app=(.+)$/.exec(String(query?.labelSelector))?.[1];
    const names = selected === undefined ? this.#services.map(nameOf) : [selected];
    if (resource !== "pods") return { items: names.map(resource === "services" ? serviceOf : deploymentOf) };
    return { items: names.flatMap((each) => podsOf(each, this.#restartsMs.get(each) ?? this.#startMs)) };
  }

  async #applyDrain(): Promise<void> {
    const beforeMs = readCpuMs();
    this.#isDrained = true;
    this.#east.api.put(MEMBERS, { metadata: { name: WEST }, spec: { drain: {} } });
    await this.#settle();
    this.#uncountedMs += readCpuMs() - beforeMs;
  }
}

function metadataOf(name: string): { readonly namespace: string; readonly name: string } {
  return { namespace: "shop", name };
}

function serviceOf(name: string): object {
  const ports = [{ name: "http", protocol: "TCP", port: 80, targetPort: 8_080 }];
  return { metadata: metadataOf(name), spec: { selector: { tier: "web", app: name }, ports } };
}

function deploymentOf(name: string): object {
  const template = { metadata: { labels: { tier: "web", app: name } }, spec: { containers: [{}] } };
  const replicas = PODS_PER_SERVICE;
  return {
    metadata: metadataOf(name),
    spec: { replicas, selector: { matchLabels: { app: name } }, template },
    status: { replicas, updatedReplicas: replicas, readyReplicas: replicas, availableReplicas: replicas },
  };
}

function podsOf(name: string, createdMs: number): readonly object[] {
  return Array.from({ length: PODS_PER_SERVICE }, (_, at) => ({
    kind: "Pod",
    metadata: {
      ...metadataOf(`${name}-${createdMs}-${at}`),
      labels: { tier: "web", app: name, "pod-template-hash": "5f7" },
      ownerReferences: [{ kind: "ReplicaSet", name: `${name}-5f7`, controller: true }],
      creationTimestamp: new Date(createdMs).toISOString(),
    },
    status: { phase: "Running" },
  }));
}

async function measureAll(count: number): Promise<readonly number[]> {
  await using clusterset = new Clusterset(count);
  await clusterset.start();
  const timesMs: number[] = [];
  for (const [command, expected] of COMMANDS) timesMs.push(await clusterset.measure(command, expected));
  return timesMs;
}

// The first run includes the time of the compiler.
await measureAll(FEW);
const [few, many] = [await measureAll(FEW), await measureAll(MANY)];
for (const [at, [command]] of COMMANDS.entries()) {
  console.log(`${command}: ${Math.round(few[at]!)} and ${Math.round(many[at]!)} ms`);
  checkFigure("CPU time with 1,000 Services", many[at]! / few[at]!, " × with 100", { atMost: 15 });
}
