import { once } from "node:events";
import { setTimeout as sleep } from "node:timers/promises";
import { parseArgs } from "node:util";
import { isMainThread, parentPort, Worker, workerData } from "node:worker_threads";
import type { Demo, RunningCluster } from "../../src/demo/demo.ts";
import type { EndpointSlice } from "../../src/embedded-kubernetes/api/kinds/service-types.ts";
import type { ResourceName } from "../../src/embedded-kubernetes/api/objects.ts";
import { patchMember, status } from "../../test/daemon/demo-clusters.ts";
import { integer } from "../../test/sim/options.ts";
import { eventually } from "../../test/support/eventually.ts";
import { AdsClient } from "../../test/xds/ads-client.ts";
import { clusterOf, metrics, withDemo } from "../support/demo.ts";
import { checkFigure } from "../support/goal.ts";
import { create, exportOne, readyImports } from "../support/many-services.ts";

// East and west export the same 500 services, and north prefers west. 1,000 xDS streams, each on its own connection, watch 10 of
// the services at north's daemon. West is drained, which changes all services. The bench measures when the last stream has the
// new endpoints of all its services, and when the last EndpointSlice in north's API server has changed. The streams run in
// another thread than the API servers, and dial no endpoint. Options: `--streams 1000`, `--services 500`.

const TARGETS_PER_STREAM = 10;
const STREAMS_PER_ADDRESS = 100;
const ROUNDS = 3;
const SLICES: ResourceName<EndpointSlice> = "endpointslices.discovery.k8s.io";
const SOURCE = "multicluster.kubernetes.io/source-cluster";
const IMPORT = "multicluster.kubernetes.io/service-name";
/** The start of the addresses that `exportOne` gives a cluster's endpoints. */
const PREFIXES = { east: "10.10.", west: "10.20." } as const;
type Exporter = keyof typeof PREFIXES;

interface Load {
  readonly port: number;
  readonly streams: number;
  readonly services: number;
}

/** A time that all threads share. */
function nowMs(sinceOriginMs = performance.now()): number {
  return performance.timeOrigin + sinceOriginMs;
}

/** Runs in the thread of the streams. Answers the name of a cluster with the time at which all streams used that cluster. */
function runStreams({ port, streams, services }: Load): void {
  const clients = Array.from({ length: streams }, (_, at) => {
    const targets = Array.from(
      { length: TARGETS_PER_STREAM },
      (_, each) => `many-${(at * 7 + each * 47) % services}.shop.svc.clusterset.local:80`,
    );
    const address = `127.0.1.${1 + Math.floor(at / STREAMS_PER_ADDRESS)}`;
    return { targets, client: new AdsClient(port, address).watch(targets) };
  });
  const untilAllUse = async (cluster: Exporter): Promise<void> => {
    await eventually(`all streams use ${cluster}`, () =>
      clients.every(({ client, targets }) =>
        targets.every((target) => client.chosen.get(target)?.[0]?.startsWith(PREFIXES[cluster])),
      ),
    );
    parentPort!.postMessage(nowMs(Math.max(...clients.map(({ client }) => client.receivedAtMs))));
  };
  parentPort!.on("message", (cluster: Exporter) => void untilAllUse(cluster));
}

async function streamsUse(thread: Worker, cluster: Exporter): Promise<number> {
  thread.postMessage(cluster);
  return ((await once(thread, "message")) as [number])[0];
}

/** @returns the time of the last write, once only the slices of this cluster have ready endpoints */
async function slicesUse({ api }: RunningCluster, cluster: Exporter, services: number): Promise<number> {
  const readySlices = new Map<string, string | undefined>();
  const note = ({ metadata: { name, labels }, endpoints }: EndpointSlice): void => {
    const isReady =
      labels?.[IMPORT]?.startsWith("many-") && endpoints?.some(({ conditions }) => conditions?.ready);
    if (isReady) readySlices.set(name, labels?.[SOURCE]);
    else readySlices.delete(name);
  };
  let writtenMs = 0;
  for (const slice of api.storage.list(SLICES)) note(slice);
  using _subscription = api.storage.subscribe(SLICES, ({ object }) => {
    note(object);
    writtenMs = nowMs();
  });
  await eventually(
    `the slices use ${cluster}`,
    () => readySlices.size === services && readySlices.values().every((source) => source === cluster),
  );
  return writtenMs;
}

async function prepare(demo: Demo, services: number): Promise<void> {
  const north = clusterOf(demo, "north");
  create(north, "failoverpolicies.causeway.dev", {
    apiVersion: "causeway.dev/v1alpha1",
    kind: "FailoverPolicy",
    metadata: { namespace: "shop", name: "west-first" },
    spec: { targetRef: { selector: {} }, tiers: [{ type: "Clusters", clusters: ["west"] }] },
  });
  // The exporters must not import from each other: their writes would compete with those of north for the same cores.
  for (const [id, other] of [
    ["east", "west"],
    ["west", "east"],
  ] as const) {
    await patchMember(clusterOf(demo, id), other, { grants: { namespaces: [] } });
  }
  for (let at = 0; at < services; at += 1) {
    for (const id of ["east", "west"]) exportOne(clusterOf(demo, id), at, 2);
    if (at % 50 === 0) await sleep(1);
  }
  await eventually("north has imported all services", () => readyImports(north) >= services);
  await slicesUse(north, "west", services);
  await sleep(3_000);
}

/** The state of each peer in each cluster, with the time of its last change. A suspicion would change that time. */
async function peerStates({ clusters }: Demo): Promise<readonly string[]> {
  const all = await Promise.all(clusters.map(status));
  return all.flatMap(({ self, peers }) =>
    peers.map(({ cluster, verdict, since }) => `${self.cluster} ${cluster} ${verdict} ${since}`),
  );
}

async function measure(demo: Demo, { streams, services }: Omit<Load, "port">): Promise<void> {
  const north = clusterOf(demo, "north");
  const residentMib = async () => (await metrics(north))("process_resident_memory_bytes") / 2 ** 20;
  await prepare(demo, services);
  const statesBefore = await peerStates(demo);
  const mibBefore = await residentMib();
  const port = Number((await status(north)).xds!.listening.split(":").at(-1));
  const thread = new Worker(new URL(import.meta.url), { workerData: { port, streams, services } });
  await streamsUse(thread, "west");
  console.log(`${streams} streams with ${TARGETS_PER_STREAM} of ${services} services each`);
  for (let round = 0; round < ROUNDS; round += 1) {
    await sleep(2_000);
    const wanted = round % 2 === 0 ? "east" : "west";
    const arrivals = Promise.all([streamsUse(thread, wanted), slicesUse(north, wanted, services)]);
    const startMs = nowMs();
    const drain = wanted === "east" ? { reason: "benchmark" } : null;
    await patchMember(clusterOf(demo, "west"), "west", { drain });
    const [streamMs, sliceMs] = (await arrivals).map((atMs) => atMs - startMs) as [number, number];
    console.log(
      `  ${drain ? "drain" : "end of the drain"}: last stream ${streamMs.toFixed(0)} ms, last EndpointSlice ${sliceMs.toFixed(0)} ms, ratio ${(streamMs / sliceMs).toFixed(2)}`,
    );
  }
  console.log(
    `  memory of the daemon: ${mibBefore.toFixed(0)} MiB without streams, ${(await residentMib()).toFixed(0)} MiB with them`,
  );
  const changed = (await peerStates(demo)).filter((state) => !statesBefore.includes(state));
  checkFigure("peers that were suspected", changed.length, "", { atMost: 0 });
  await thread.terminate();
}

if (isMainThread) {
  const { values } = parseArgs({
    options: { streams: { type: "string", default: "1000" }, services: { type: "string", default: "500" } },
  });
  const load = {
    streams: integer("--streams", values.streams, 1, 3_000),
    services: integer("--services", values.services, 1, 2_000),
  };
  await withDemo({ xdsPortOf: () => 0 }, (demo) => measure(demo, load));
} else runStreams(workerData as Load);
