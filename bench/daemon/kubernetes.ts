import { spawn } from "node:child_process";
import { once } from "node:events";
import { createInterface } from "node:readline";
import { setTimeout as sleep } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import { writes } from "../../test/cluster/support/audit.ts";
import { HELLO, HELLO_PORTS, helloService } from "../../test/cluster/support/hello.ts";
import type { EndpointSlice } from "../../test/cluster/support/objects.ts";
import { Scene } from "../../test/cluster/support/scene.ts";
import type { TestCluster } from "../../test/cluster/support/test-cluster.ts";
import { ClusterPair } from "../bulk-import/cluster-pair.ts";
import { percentile } from "../support/demo.ts";

// Starts two clusters with real kube-apiservers and kube-proxies (test/README.md lists the requirements), and changes the
// readiness of an endpoint in east. Measures when west's API server has the change, and when the last new connection from west
// reaches the endpoint that is no longer ready.

/** Number of changes, for example `node bench/daemon/kubernetes.ts 40`. */
const CHANGES = Number(process.argv[2] ?? 100);
const SLICE_TARGET_MS = 500;
const CONNECTION_TARGET_MS = 1_500;
const CALLER = fileURLToPath(new URL("kubernetes-caller.ts", import.meta.url));

const BY_HAND = "by-hand";

function wallMs(): number {
  return performance.timeOrigin + performance.now();
}

/**
 * Creates a Service without a selector, and an EndpointSlice with two pods. The benchmark sets their readiness in the slice.
 */
async function prepare(scene: Scene, east: TestCluster): Promise<readonly string[]> {
  const pods = await scene.deploy(east, { replicas: 2 });
  await east.api.delete(scene.path("services", HELLO));
  const { selector: _, ...spec } = helloService({
    sessionAffinity: "None",
    sessionAffinityConfig: null,
  }).spec;
  await east.create(scene.path("services"), { ...helloService(), spec });
  await east.create(scene.path("endpointslices"), {
    metadata: { name: BY_HAND, labels: { "kubernetes.io/service-name": HELLO } },
    addressType: "IPv4",
    ports: HELLO_PORTS,
    endpoints: endpointsOf(pods, true),
  });
  await scene.export(east);
  return pods;
}

function endpointsOf([first, ...others]: readonly string[], isReady: boolean) {
  return [
    { addresses: [first!], conditions: { ready: isReady, serving: isReady } },
    ...others.map((address) => ({ addresses: [address], conditions: { ready: true } })),
  ];
}

/** Watches west's EndpointSlices for the readiness of one address. */
class Slices implements Disposable {
  readonly #stopped = new AbortController();
  #isReady = true;
  #wake = Promise.withResolvers<void>();

  constructor(west: TestCluster, namespace: string, address: string) {
    const kubectl = west.kubectl.start(`get endpointslices -n ${namespace} -w --output-watch-events -o json`);
    this.#stopped.signal.addEventListener("abort", () => kubectl.kill());
    void this.#read(kubectl.stdout!, address);
  }

  async #read(stream: NodeJS.ReadableStream, address: string): Promise<void> {
    for await (const line of createInterface({ input: stream })) {
      const { object } = JSON.parse(line) as { readonly object: EndpointSlice };
      const found = object.endpoints?.find(({ addresses }) => addresses.includes(address));
      if (found === undefined) continue;
      this.#isReady = found.conditions?.ready !== false;
      this.#wake.resolve();
      this.#wake = Promise.withResolvers();
    }
  }

  async until(isReady: boolean): Promise<number> {
    while (this.#isReady !== isReady) await this.#wake.promise;
    return wallMs();
  }

  [Symbol.dispose](): void {
    this.#stopped.abort();
  }
}

/** Runs kubernetes-caller.ts on west's first node. */
async function startCaller(west: TestCluster, host: string): Promise<Answers> {
  const { namespace } = west.facts.nodes[0]!;
  const child = spawn("ip", ["netns", "exec", namespace, process.execPath, CALLER, host, "42"], {
    stdio: ["ignore", "pipe", "inherit"],
  });
  const lastMs = new Map<string, number>();
  const lines = createInterface({ input: child.stdout });
  lines.on("line", (line) => {
    const [atMs, pod] = line.split(" ");
    lastMs.set(pod!, Number(atMs));
  });
  await once(lines, "line");
  return { lastMs, [Symbol.dispose]: () => child.kill() };
}

interface Answers extends Disposable {
  /** For each pod, the start time of the last connection that it answered (wall clock, ms). */
  readonly lastMs: ReadonlyMap<string, number>;
}

async function measureChanges(scene: Scene, east: TestCluster, west: TestCluster): Promise<void> {
  const pods = await prepare(scene, east);
  const { spec } = await scene.imported(west, (found) => (found.spec.ips?.length ?? 0) > 0);
  await scene.slices(west, east, 2);
  using slices = new Slices(west, scene.namespace, pods[0]!);
  using answers = await startCaller(west, spec.ips![0]!);
  const written: number[] = [];
  const connected: number[] = [];
  const sinceMs = Date.now();
  for (let at = 0; at < CHANGES; at += 1) {
    for (const isReady of [false, true]) {
      await east.api.merge(scene.path("endpointslices", BY_HAND), { endpoints: endpointsOf(pods, isReady) });
      const changedAtMs = wallMs();
      written.push((await slices.until(isReady)) - changedAtMs);
      // kube-proxy syncs at most once per second. The random delay keeps the changes from aligning with this interval.
      await sleep((isReady ? 1_000 : 2_000) + Math.random() * 500);
      if (!isReady) connected.push(Math.max(0, (answers.lastMs.get(pods[0]!) ?? 0) - changedAtMs));
    }
  }
  print("EndpointSlice written in west", written, SLICE_TARGET_MS);
  print("last connection to the old endpoint", connected, CONNECTION_TARGET_MS);
  const count = writes(west, sinceMs).filter((write) => !/clustersetmembers|leases/.test(write)).length;
  console.log(`writes of west's daemon: ${(count / written.length).toFixed(2)} for each change`);
}

function print(what: string, samples: readonly number[], targetMs: number): void {
  const [p50, p99] = [0.5, 0.99].map((share) => percentile(samples, share).toFixed(0));
  console.log(`${what}: p50 ${p50} ms, p99 ${p99} ms (target ${targetMs} ms), of ${samples.length}`);
}

await using pair = await ClusterPair.start({ withDaemons: true });
await using scene = await Scene.open(pair.both);
await measureChanges(scene, pair.exporter, pair.importer);
