import assert from "node:assert/strict";
import { connect } from "node:net";
import { after, before, describe, test } from "node:test";
import type { RunningCluster } from "../../src/demo/demo.ts";
import { DEMO_HOST } from "../../src/demo/ports.ts";
import { recordText } from "../../src/kubernetes/endpoint-slice/record-annotation.ts";
import { makeRecord } from "../resolve/builders.ts";
import { eventually } from "../support/eventually.ts";
import {
  type DemoClusters,
  dig,
  exportService,
  openDemoClusters,
  ready,
  status,
  verdictOf,
} from "./demo-clusters.ts";
import { IMPORTS, MEMBERS, SLICES } from "./kinds.ts";

const NXDOMAIN = "rcode 3";
const ORDERS = "orders.shop.svc.clusterset.local";

describe("a daemon with a hostile tenant", () => {
  let clusters: DemoClusters;
  let north: RunningCluster;

  before(async () => {
    clusters = await openDemoClusters();
    north = clusters.of("north");
    exportService(clusters.of("east"), "orders");
    await eventually("north imports orders, and has written its members", () => {
      const { storage } = north.api;
      const imported = storage.get(IMPORTS, { namespace: "shop", name: "orders" });
      const members = storage.list(MEMBERS).filter(({ status }) => status?.head !== undefined);
      return imported?.status?.clusters?.length === 1 && members.length === 3;
    });
  });
  after(() => clusters[Symbol.asyncDispose]());

  /** Creates a slice that looks like one of Causeway's. */
  function forgeSlice(service: string, cluster: string, record: string): void {
    const labels = {
      "endpointslice.kubernetes.io/managed-by": "causeway.dev",
      "multicluster.kubernetes.io/service-name": service,
      "multicluster.kubernetes.io/source-cluster": cluster,
    };
    const annotations = { "causeway.dev/record": record };
    const metadata = { namespace: "shop", name: `${service}-${cluster}`, labels, annotations };
    const slice = { metadata, addressType: "IPv4", endpoints: [{ addresses: ["10.77.0.1"] }] };
    north.api.storage.create(SLICES, slice);
  }
  const memberNames = () =>
    north.api.storage
      .list(MEMBERS)
      .map(({ metadata }) => metadata.name)
      .sort();
  async function restart(whileStopped: () => void): Promise<void> {
    north.daemon.kill("SIGKILL");
    await eventually("the daemon has ended", () => !north.daemon.isRunning);
    whileStopped();
    north.daemon.startAgain();
    await ready(north);
  }

  test("stays ready while a client pipelines 1,800 requests for its metrics", async () => {
    const socket = connect(north.ports.http, DEMO_HOST).on("error", () => {});
    socket.resume().write("GET /metrics HTTP/1.1\r\nHost: x\r\n\r\n".repeat(1_800));
    await new Promise((resolve) => socket.once("close", resolve));
    assert.equal(socket.bytesRead, 0);
    await ready(north);
  });

  test("creates no member and no name for forged slices after a restart, and deletes them", async () => {
    const ghosts = ["ghost0", "ghost1", "ghost2", "ghost3"];
    await restart(() => {
      for (const ghost of ghosts)
        forgeSlice("x", ghost, recordText({ record: makeRecord({ type: "Headless" }) }));
      forgeSlice("deep", "west", `{"v":${'{"1":'.repeat(20_000)}1${"}".repeat(20_001)}`);
    });
    assert.equal(await dig(north, "x.shop.svc.clusterset.local"), NXDOMAIN);
    await eventually("the slices are deleted", () =>
      north.api.storage.list(SLICES).every(({ metadata }) => !/^(x|deep)-/.test(metadata.name)),
    );
    assert.deepEqual(memberNames(), ["east", "north", "west"]);
    assert.deepEqual((await status(north)).peers.map(({ cluster }) => cluster).sort(), ["east", "west"]);
  });

  test("keeps the services of a cluster whose ClusterSetMember is lost, until it is revoked", async () => {
    const { storage } = north.api;
    await eventually("orders has an address", async () => !(await dig(north, ORDERS)).startsWith("rcode"));
    const address = await dig(north, ORDERS);
    clusters.of("east").daemon.kill("SIGKILL");
    clusters.of("west").daemon.kill("SIGKILL");
    await restart(() => storage.delete(MEMBERS, { name: "east" }));
    await eventually("west is unreachable", async () => (await verdictOf(north, "west")) === "unreachable");
    assert.equal(await dig(north, ORDERS), address);
    assert.deepEqual(memberNames(), ["north", "west"]);
    const slices = storage
      .list(SLICES)
      .filter(({ metadata }) => metadata.labels?.["multicluster.kubernetes.io/service-name"] === "orders");
    assert(slices.some(({ endpoints }) => endpoints?.some(({ conditions }) => conditions?.ready)));

    const member = {
      apiVersion: "causeway.dev/v1alpha1",
      kind: "ClusterSetMember",
      metadata: { name: "east" },
    };
    storage.create(MEMBERS, { ...member, spec: { revoked: true } });
    await eventually(
      "the import is deleted",
      () => storage.get(IMPORTS, { namespace: "shop", name: "orders" }) === undefined,
    );
  });
});
