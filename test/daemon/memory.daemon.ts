import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { test } from "node:test";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import { credentialFiles } from "../../src/demo/credentials.ts";
import type { RunningCluster } from "../../src/demo/demo.ts";
import { DEMO_HOST } from "../../src/demo/ports.ts";
import { GOSSIP_LIMITS } from "../../src/gossip/context/limits.ts";
import { Gossip } from "../../src/gossip/driver.ts";
import { GrpcClient } from "../../src/grpc/client.ts";
import { TlsCredentials } from "../../src/grpc/tls-credentials.ts";
import { parseClusterId, parseServiceName } from "../../src/model/names.ts";
import { systemClock } from "../../src/runtime/clock.ts";
import { systemRandom } from "../../src/runtime/random.ts";
import { Store } from "../../src/store/store.ts";
import { exportState } from "../sim/world/exports.ts";
import { eventually } from "../support/eventually.ts";
import { silentLog } from "../support/silent-log.ts";
import {
  dig,
  exportService,
  openDemoClusters,
  ready,
  sampleUntil,
  status,
  unexportService,
} from "./demo-clusters.ts";
import { IMPORTS, MEMBERS } from "./kinds.ts";

const MIB = 1024 * 1024;
const HEAP_MIB = 80;
const CART = "cart.shop.svc.clusterset.local";

function memberOf({ api }: RunningCluster, { id }: RunningCluster) {
  return api.storage.get(MEMBERS, { name: id })?.status;
}

/** Takes the place of a cluster's daemon, so that its exports need no Kubernetes objects. */
async function replaceDaemon(
  replaced: RunningCluster,
  peer: RunningCluster,
  folder: string,
  stack: AsyncDisposableStack,
): Promise<{ store: Store; gossip: Gossip }> {
  const cluster = parseClusterId(replaced.id);
  const { certificate: certificateFile, key: keyFile, ca: caFile } = credentialFiles(folder);
  const common = { clock: systemClock, log: silentLog };
  const names = { cluster, clusterset: "demo", trustDomain: "causeway.dev" };
  const trust = [{ caFile, clusters: ["*" as const] }];
  const credentials = stack.use(
    await TlsCredentials.load({ ...common, ...names, certificateFile, keyFile, trust }),
  );
  const { instanceUid = "", head } = memberOf(peer, replaced) ?? {};
  const location = { addresses: [], region: "", zone: "", network: "" };
  const store = new Store(cluster);
  const gossip = new Gossip({
    ...common,
    self: { ...names, ...location, instanceUid, replica: "test", softwareVersion: "test" },
    store,
    identity: () => credentials.current.identity,
    verifier: credentials.current.verifier,
    transport: stack.use(new GrpcClient({ credentials, clock: systemClock })),
    seeds: [`${DEMO_HOST}:${peer.ports.gossip}`],
    replicaAddresses: [],
    isLeader: () => true,
    restoredMembers: [],
    claimEpoch: async (atLeast) => ({ epoch: atLeast + BigInt(head?.epoch ?? 0), nonce: "ab".repeat(16) }),
    policyOf: () => ({ pinned: false, revoked: false }),
    random: systemRandom,
    limits: { ...GOSSIP_LIMITS, pauseMs: 3_000 },
  });
  stack.use(gossip).handle({ kind: "complete" });
  return { store, gossip };
}

test("causeway daemon sizes its heap from the memory limit", {
  skip: process.platform !== "linux" && "needs Linux",
}, async () => {
  const command = fileURLToPath(new URL("../../src/cli/causeway", import.meta.url));
  const report =
    "data:text/javascript,console.error(process.getBuiltinModule('v8').getHeapStatistics().heap_size_limit)";
  const heapMibWith = async (options: string): Promise<number> => {
    // Node treats this limit like that of a container.
    const script = `ulimit -d ${2_048 * 1_024} && exec "$0" daemon --version`;
    const env = { ...process.env, NODE_OPTIONS: `--import="${report}" ${options}` };
    const { stderr } = await promisify(execFile)("sh", ["-c", script, command], { env });
    return Math.floor(Number.parseInt(stderr, 10) / MIB / 64) * 64; // Without the young generation.
  };
  assert.equal(await heapMibWith(""), 1_536);
  assert.equal(await heapMibWith("--max-old-space-size=256"), 256);
});

test("a daemon that receives more exports than fit into its heap keeps serving, and reports it", async (context) => {
  await using clusters = await openDemoClusters();
  const [east, west, north] = [clusters.of("east"), clusters.of("west"), clusters.of("north")];
  await eventually("north is known", () => memberOf(east, north)?.head?.epoch !== undefined);
  await eventually("north is known in west", () => memberOf(west, north) !== undefined);
  north.daemon.kill("SIGKILL");
  west.api.storage.patch(MEMBERS, { name: "north" }, { spec: { revoked: true } }); // Saves west the work.
  const { NODE_OPTIONS: options = "" } = process.env;
  context.after(() => {
    process.env.NODE_OPTIONS = options;
  });
  process.env.NODE_OPTIONS = `${options} --max-old-space-size=${HEAP_MIB}`;
  await east.daemon.replace();
  await ready(east);
  await eventually("cart is imported", async () => (await dig(east, CART)).startsWith("10."));
  const cart = await dig(east, CART);

  await using stack = new AsyncDisposableStack();
  const { store, gossip } = await replaceDaemon(north, east, `${clusters.folder}/north`, stack);
  const viewOfEast = () => gossip.view.members().find(({ cluster }) => cluster === "east");
  const problems = async () => (await status(east)).problems.filter(({ code }) => code === "MemoryFull");

  // All these exports would need about twice the heap. Their namespace does not exist, so the API server has no work.
  const names = Array.from({ length: 2_000 }, (_, at) => parseServiceName(`elsewhere/s${at}`));
  const endpoints = Array.from({ length: 600 }, (_, number) => ({ number, ready: true }));
  for (let at = 0; at < names.length && viewOfEast()?.changesRefused === undefined; at += 50) {
    for (const name of names.slice(at, at + 50))
      store.publish(exportState(store.self, name, { port: 80, endpoints }));
    await sampleUntil("east answers", () => {
      const view = viewOfEast();
      const isAccepted =
        !store.hasUnflushed && view?.ackedSeq !== undefined && view.ackedSeq === view.sentSeq;
      return isAccepted || view?.changesRefused !== undefined || !east.daemon.isRunning;
    });
    assert.ok(east.daemon.isRunning, "the daemon is alive");
  }
  assert.match(viewOfEast()?.changesRefused ?? "", /too little memory/);
  await eventually("east reports it", async () =>
    (await problems()).some(
      ({ object, message }) => object === "north" && message.includes("raise the memory limit"),
    ),
  );
  await eventually("cart has the same address", async () => (await dig(east, CART)) === cart);

  unexportService(west, "cart");
  const exportersOfCart = () =>
    east.api.storage.get(IMPORTS, { namespace: "shop", name: "cart" })?.status?.clusters;
  await eventually("the changes of other clusters still arrive", () => exportersOfCart()?.length === 1);

  // The export waits, unless a new measurement of the heap has just found some room.
  exportService(west, "cart");
  await eventually(
    "a new export is reported as waiting, or imported",
    async () => (await problems()).some(({ object }) => object === "west") || exportersOfCart()?.length === 2,
  );
  for (const name of names) store.retract(name);
  await eventually("there is room again", async () => (await problems()).length === 0);
  await eventually("the new export is imported", () => exportersOfCart()?.length === 2);
});
