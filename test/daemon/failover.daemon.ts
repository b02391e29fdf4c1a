import assert from "node:assert/strict";
import { after, before, describe, test } from "node:test";
import type { RunningCluster } from "../../src/demo/demo.ts";
import { DEMO_HOST } from "../../src/demo/ports.ts";
import { DEPLOYMENTS, NODES, SERVICES } from "../../src/embedded-kubernetes/api/kinds/resources.ts";
import type { KubeObject, ResourceName } from "../../src/embedded-kubernetes/api/objects.ts";
import { eventually } from "../support/eventually.ts";
import { crashAndRestart, type DemoClusters, dig, openDemoClusters, status } from "./demo-clusters.ts";
import { EVENTS, IMPORTS, MEMBERS, SLICES } from "./kinds.ts";

interface FailoverPolicy extends KubeObject {
  readonly spec: object;
  readonly status?: { readonly active?: string };
}

const POLICIES: ResourceName<FailoverPolicy> = "failoverpolicies.causeway.dev";
const CART = { namespace: "shop", name: "cart" };
const CART_NAME = "cart.shop.svc.clusterset.local";

describe("failover", () => {
  let clusters: DemoClusters;
  let east: RunningCluster;
  let west: RunningCluster;
  let north: RunningCluster;

  before(async () => {
    clusters = await openDemoClusters();
    [east, west, north] = ["east", "west", "north"].map((id) => clusters.of(id)) as [
      RunningCluster,
      RunningCluster,
      RunningCluster,
    ];
    for (const { api, id } of [east, west, north]) {
      // North's policy names the cluster west, because the order by round-trip times is not reliable on a busy machine.
      const tiers = id === "north" ? { tiers: [{ type: "Clusters", clusters: ["west"] }] } : {};
      const spec = { targetRef: { name: "cart" }, ...tiers };
      const draft = { apiVersion: "causeway.dev/v1alpha1", kind: "FailoverPolicy", metadata: CART, spec };
      api.storage.create(POLICIES, draft);
    }
    await eventually("east has its own pods first, and west's in reserve", async () => {
      const { storage } = east.api;
      const isTold = storage.get(POLICIES, CART)?.status?.active === "own cluster";
      // Events need an existing ServiceImport.
      const isImported = storage.get(IMPORTS, CART)?.status?.clusters?.length === 2;
      if (!isTold || !isImported || reached(east) !== "east") return false;
      return / {2}reserve: /.test(await ask(east, "/explain/shop/cart"));
    });
  });
  after(() => clusters[Symbol.asyncDispose]());

  function derivedOf({ api }: RunningCluster) {
    const [derived] = api.storage.list(SERVICES, {
      namespace: "shop",
      labelSelector: "causeway.dev/managed-by=causeway",
    });
    return derived ?? assert.fail("there is no derived Service");
  }

  /** Clusters to which kube-proxy sends traffic for cart: those with ready endpoints, else those with terminating ones. */
  function reached(cluster: RunningCluster): string {
    const endpoints = cluster.api.storage
      .list(SLICES, { labelSelector: `kubernetes.io/service-name=${derivedOf(cluster).metadata.name}` })
      .flatMap((slice) => slice.endpoints ?? []);
    const ready = endpoints.filter(({ conditions }) => conditions?.ready);
    const last = endpoints.filter(({ conditions }) => conditions?.serving && conditions.terminating);
    const used = (ready.length > 0 ? ready : last).map(({ addresses }) => ownerOf(addresses[0] ?? ""));
    return [...new Set(used)].sort().join(" ");
  }

  function ownerOf(address: string): string {
    return /^(10\.10\.|fd00:10:)/.test(address) ? "east" : "west";
  }

  function relabel({ api }: RunningCluster, node: string, label: "region" | "zone", value: string): void {
    const labels = { [`topology.kubernetes.io/${label}`]: value };
    api.storage.patch(NODES, { name: node }, { metadata: { labels } });
  }

  function scale({ api }: RunningCluster, replicas: number): void {
    api.storage.patch(DEPLOYMENTS, CART, { spec: { replicas } });
  }

  async function ask({ ports }: RunningCluster, path: string): Promise<string> {
    const answer = await fetch(`http://${DEMO_HOST}:${ports.http}${path}`, {
      headers: { accept: "text/plain" },
    });
    return answer.text();
  }

  test("traffic moves to the next tier when the own pods fail, with an Event, and returns", async () => {
    const address = await dig(east, CART_NAME);
    scale(east, 0);
    await eventually("west takes over", () => reached(east) === "west");
    await eventually("the status of the policy shows the move", () => {
      const active = east.api.storage.get(POLICIES, CART)?.status?.active;
      return active === "west (same region)";
    });
    await eventually("an Event reports the move", () =>
      east.api.storage.list(EVENTS, { namespace: "shop" }).some(({ reason }) => reason === "TrafficMoved"),
    );
    assert.match(
      await ask(east, "/explain/shop/cart"),
      /because east \(own cluster\) has (no|only terminating) endpoints/,
    );
    assert.equal(await dig(east, CART_NAME), address);
    scale(east, 2);
    await eventually("east uses its own pods again", () => reached(east) === "east");
  });

  test("traffic moves to the next tier while no daemon runs, and a deleted policy leaves nothing behind", async () => {
    await eventually(
      "Kubernetes writes the slices of east's own pods",
      () => builtInSlices(east) > 0 && reached(east) === "east",
    );
    await eventually(
      "the handover to those slices is complete",
      () => derivedOf(east).metadata.labels?.["causeway.dev/own-endpoints"] === "kubernetes",
    );
    process.kill(east.daemon.pid ?? assert.fail("no daemon"), "SIGSTOP");
    try {
      scale(east, 0);
      await eventually("the reserve takes over by itself", () => reached(east) === "west");
      scale(east, 2);
      await eventually("the traffic returns to east", () => reached(east) === "east");
    } finally {
      process.kill(east.daemon.pid ?? 0, "SIGCONT");
    }
    const { spec, metadata } = east.api.storage.get(POLICIES, CART) ?? assert.fail("no policy");
    east.api.storage.delete(POLICIES, CART);
    await eventually("every ready endpoint is used", () => reached(east) === "east west");
    await eventually("the slices of Kubernetes are deleted", () => builtInSlices(east) === 0);
    const draft = { apiVersion: "causeway.dev/v1alpha1", kind: "FailoverPolicy", metadata: CART, spec };
    assert.equal(east.api.storage.create(POLICIES, draft).metadata.name, metadata.name);
    await eventually("a new policy moves the traffic again", () => reached(east) === "east");
  });

  function builtInSlices(cluster: RunningCluster): number {
    const managed = "endpointslice.kubernetes.io/managed-by=endpointslice-controller.k8s.io";
    const service = `kubernetes.io/service-name=${derivedOf(cluster).metadata.name}`;
    return cluster.api.storage.list(SLICES, { labelSelector: `${managed},${service}` }).length;
  }

  test("a maintenance moves traffic in all clusters until its end time", async () => {
    const say = (expiresAt: string) => {
      const maintenance = { expiresAt, reason: "a test" };
      west.api.storage.patch(MEMBERS, { name: "west" }, { spec: { maintenance } });
    };
    await eventually("north follows its policy", () => reached(north) === "west");
    say("2100-01-01T00:00:00Z");
    await eventually("north uses another cluster", () => reached(north) === "east");
    assert.match(await ask(north, "/explain/shop/cart"), /west is in maintenance until 2100.*: a test/);
    say(new Date(Date.now() + 1_000).toISOString());
    await eventually("west is back", () => reached(north) === "west");
  });

  test("/whatif lists services that would move and those without endpoints", async () => {
    // The maintenance of the previous test can end later in east than in north.
    await eventually(async () =>
      assert.match(
        await ask(east, "/whatif?without=east"),
        /^moves {9}shop\/cart: east -> west; \d+ pods? -> \d+, .* load on each pod$/m,
      ),
    );
    assert.match(await ask(north, "/whatif?without=region:eu"), /^NO ENDPOINTS {2}shop\/cart: now /m);
  });

  test("a policy for one region warns while a peer also has a node in another region", async () => {
    const { storage } = north.api;
    const { spec } = storage.get(POLICIES, CART)!;
    const hasWarning = async () =>
      (await status(north)).problems.some(({ message }) =>
        message.includes("west has nodes in several regions (apac, eu)"),
      );
    storage.patch(POLICIES, CART, {
      spec: { tiers: [{ type: "Regions", regions: ["eu"] }], after: "Nothing" },
    });
    const metadata = { name: "far", labels: { "topology.kubernetes.io/region": "apac" } };
    west.api.storage.create(NODES, { apiVersion: "v1", kind: "Node", metadata });
    await eventually("the warning appears", hasWarning);
    west.api.storage.delete(NODES, { name: "far" });
    await eventually("the warning ends", async () => !(await hasWarning()));
    storage.patch(POLICIES, CART, { spec: { after: null, ...spec } });
  });

  test("the tier of a peer follows the labels of the nodes, without a restart", async () => {
    const untilWestIsIn = (tier: string) =>
      eventually(`west is in the tier "${tier}"`, async () =>
        (await ask(east, "/explain/shop/cart")).includes(`west: connected, ${tier}`),
      );
    await untilWestIsIn("same region");
    relabel(west, "west-1", "region", "us");
    await untilWestIsIn("other clusters");
    await eventually("the region is stored for a restart", () => {
      assert.partialDeepStrictEqual(east.api.storage.get(MEMBERS, { name: "west" })?.status, {
        region: "",
        nodeRegion: "us",
      });
      return true;
    });
  });

  function untilStored({ api }: RunningCluster, name: string, expected: RegExp): Promise<void> {
    return eventually(`the status of ${name} has ${expected}`, () =>
      expected.test(JSON.stringify(api.storage.get(MEMBERS, { name })?.status)),
    );
  }

  test("a cluster that loses one of its two zones announces none, also after a restart", async () => {
    relabel(east, "east-2", "zone", "eu-a");
    await untilStored(east, "east", /emptySince/);
    await crashAndRestart(east);
    const { self } = await status(east);
    assert.equal(self.zone, "");
    assert.match(self.location ?? "", /zone eu-a \(node labels\), zone eu-b \(no nodes; counted until /);
    relabel(east, "east-2", "zone", "eu-b");
    await untilStored(east, "east", /\{"name":"eu-b"\}/);
  });

  test("a cluster that returns with fewer pods shares its traffic, also after a restart", async () => {
    scale(east, 0);
    // Clients reach west through the reserve before the daemon has noticed the outage.
    await eventually(
      "the daemon moves the traffic to west",
      () => east.api.storage.get(POLICIES, CART)?.status?.active?.startsWith("west") === true,
    );
    scale(east, 1);
    await untilStored(east, "east", /smallerSince/);
    await eventually("the slices have the pods of both clusters", () => reached(east) === "east west");
    await crashAndRestart(east);
    assert.match(await ask(east, "/explain/shop/cart"), /east is in failback: 1 of 2 pods/);
    assert.equal(reached(east), "east west");
  });

  test("the drain and weight that a peer has announced apply after a restart without that peer", async () => {
    west.api.storage.patch(
      MEMBERS,
      { name: "west" },
      { spec: { drain: { reason: "an upgrade" }, weight: 7 } },
    );
    await untilStored(north, "west", /an upgrade/);
    for (const { daemon } of [east, west]) daemon.kill("SIGKILL");
    await crashAndRestart(north);
    assert.match(await ask(north, "/explain/shop/cart"), /^west: .*weight 7$/m);
    // The daemon is ready a moment before it lists its peers.
    await eventually(async () => {
      const peer = (await status(north)).peers.find(({ cluster }) => cluster === "west");
      assert.partialDeepStrictEqual(peer?.restriction, { kind: "draining", reason: "an upgrade" });
    });
  });
});
