/** Outages of other clusters, as the person on call sees them. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { assertNoneLost, Clients } from "../failures/clients.ts";
import { HELLO, headlessService, helloService } from "../support/hello.ts";
import { losePackets } from "../support/packets.ts";
import { Scene } from "../support/scene.ts";
import { openClusters, type TestCluster } from "../support/test-cluster.ts";
import { ExportedService, ensureNamespace } from "./exported-service.ts";
import { OnCall } from "./on-call.ts";
import { reconfigure } from "./reconfigure.ts";

const { clusters } = openClusters();
const [east, west, north] = [clusters[0]!, clusters[1]!, clusters[2]!];
await ensureNamespace(clusters, "shop");
const onCall = await OnCall.open(clusters);

const UNREACHABLE_WITHIN_MS = 8_000;
const CONNECTED_WITHIN_MS = 5_000;

/** Exports a service without a policy from these clusters, and waits until north reaches it. @returns the address of the pod in each */
async function exportFrom(scene: Scene, exporters: readonly TestCluster[], service = helloService()) {
  const deployed = await Promise.all(exporters.map((cluster) => scene.deploy(cluster, { service })));
  for (const cluster of exporters) await scene.export(cluster);
  const addresses = deployed.map(([address]) => address!);
  await scene.connected(north, `pod ip ${addresses[0]}`, scene.name);
  return addresses;
}

/** Exports a service with a running pod from east, and waits until west has imported it. @returns the pod's first address */
async function exportHello(scene: Scene, service = headlessService()): Promise<string> {
  const [address] = await scene.deploy(east, { service });
  await scene.export(east);
  await scene.slices(west, east, 1);
  await scene.ready(west, "True", "Ready"); // The daemon writes this condition last.
  return address!;
}

// As in submariner-io/lighthouse#1675, istio/istio#38440.
test("a daemon restarts while the exporting peer is down and another peer runs", async () => {
  await using cart = await ExportedService.create(east, "cart");
  await cart.isIn(west);
  using _down = east.daemon.stopped();
  await west.restart("SIGKILL");
  await onCall.sees(west, {
    status: /unreachable since.*Cannot reach peer "east".*no daemon listens/,
    alert: "CausewayPeerSilent east",
    log: /keeping the last known services of a peer until it connects peer=east count=[1-9]/,
  });
  await cart.isIn(west);
});

// As in submariner-io/lighthouse#1416.
test("a daemon is killed, and services are unexported before its replacement starts", async () => {
  await using orders = await ExportedService.create(east, "orders");
  await Promise.all([orders.isIn(east), orders.isIn(west)]);
  await using deleted = await Scene.open(clusters);
  await using kept = await Scene.open(clusters);
  const [, address] = await Promise.all([exportHello(deleted), exportHello(kept, helloService())]);
  await kept.connected(west, `pod ip ${address}`, kept.name);
  const isReached = async () => new RegExp(`pod ip ${address}\\b`).test(await kept.connect(west, kept.name));
  const { pid } = east.daemon;
  {
    using _down = east.daemon.stopped();
    await kept.stays(3_000, "the pod is reached after the kill", isReached);
    await orders.unexport();
    await deleted.unexport(east);
    await east.api.delete(deleted.path("services", HELLO));
    await deleted.stays(3_000, "the import stays", async () => (await deleted.importOf(west)) !== undefined);
    await onCall.sees(west, {
      status: /Changes of its exports do not arrive here/,
      alert: "CausewayPeerSilent east",
      log: /peer state changed peer=east .*to=unreachable/,
    });
    await onCall.runs(east, ["status"], /The daemon does not answer/);
  }
  const untilReplaced = async () => {
    await east.waitUntilReady(pid);
    await west.waitForPeerState(east, "connected", CONNECTED_WITHIN_MS);
  };
  await Promise.all([
    untilReplaced(),
    kept.stays(3_000, "the pod is reached during the start", isReached),
    deleted.notImported(),
  ]);
  assert.ok(await isReached());
  await onCall.readsLog(east, /ServiceExport was deleted while the daemon was not running.*shop\/orders/);
  await onCall.readsLog(west, /no longer imported from peer peer=east cause=the peer withdrew.*shop\/orders/);
  await orders.isGoneFrom(west);
});

// As in cilium/cilium#37231, istio/istio#30838.
test("behind a partition, an export is deleted and a daemon starts", async () => {
  await using search = await ExportedService.create(east, "search");
  await search.isIn(west);
  await using scene = await Scene.open(clusters);
  await exportHello(scene);
  {
    const rules = [east, north].flatMap(({ facts }) => [
      `INPUT -s ${facts.coreDns}`,
      `OUTPUT -d ${facts.coreDns}`,
    ]);
    await using _partition = await losePackets(west, rules);
    await search.unexport();
    await west.restart("SIGKILL");
    await scene.unexport(east);
    await onCall.sees(west, {
      status: /^(?=.*At most half of the members are reachable)(?=.*check that firewalls permit)/s,
      alert: "CausewayIsolated",
      log: /failed to connect to peer.*check that firewalls permit/,
    });
    await search.isIn(west);
    assert.ok(await scene.importOf(west));
  }
  await scene.notImported();
  await search.isGoneFrom(west);
});

// As in linkerd/linkerd2#11480, and in Submariner Lighthouse's test of an unhealthy cluster. These daemons have no health check.
test("a paused daemon delays no export between two others, and traffic leaves its cluster without a loss", async () => {
  await using clients = await Clients.open(clusters);
  await using only = await Scene.open(clusters);
  await using shared = await Scene.open(clusters);
  const [[onlyPod], [eastPod, northPod]] = await Promise.all([
    exportFrom(only, [east]),
    exportFrom(shared, [east, north], helloService({ sessionAffinity: "None", sessionAffinityConfig: null })),
  ]);
  await clients.prefer(east);
  await clients.answeredBy(east);
  const sinceMs = Date.now();
  {
    using _paused = east.daemon.paused();
    const exportMail = async () => {
      await using mail = await ExportedService.create(north, "mail");
      await mail.isIn(west);
      await onCall.runs(north, ["trace", "shop/mail"], /acknowledge west +\d/);
    };
    await Promise.all([exportMail(), north.waitForPeerState(east, "unreachable", UNREACHABLE_WITHIN_MS)]);
    await clients.answeredBy(north);
    await shared.within(10_000, "ten answers in a row from the cluster's own pod", async () => {
      const answers = await shared.answers(north, 10);
      return answers.length === 10 && answers.every(({ pod }) => pod === northPod);
    });
    await only.lookedUp(north, "A", ({ addresses }) => addresses.length === 1);
    assert.deepEqual(
      (await only.answers(north, 5)).map(({ pod }) => pod),
      Array(5).fill(onlyPod),
    );
    await onCall.sees(north, {
      status: /unreachable since.*Cannot reach peer "east".*accepts connections/,
      alert: "CausewayPeerSilent east",
      log: /peer state changed peer=east .*to=unreachable/,
    });
  }
  await north.waitForPeerState(east, "connected", CONNECTED_WITHIN_MS);
  await clients.answeredBy(east);
  assertNoneLost(clients.statsOf(sinceMs, undefined));
  await shared.connected(north, `pod ip ${eastPod}`, shared.name);
  await onCall.readsLog(east, /daemon did not run for several seconds/);
});

test("a cluster stays dead until its endpoints expire", async () => {
  await using _expiry = await reconfigure(west, { failover: { expireAfterSeconds: 10 } });
  await using onlyInEast = await ExportedService.create(east, "billing");
  await using inEast = await ExportedService.create(east, "web");
  await using inNorth = await ExportedService.create(north, "web");
  for (const service of [onlyInEast, inEast, inNorth]) await service.isIn(west);
  using _dead = east.daemon.stopped();
  await onCall.sees(west, {
    status: /Traffic goes to last resort: east/,
    alert: "CausewayProblem NoReachableEndpoint",
    log: /its endpoints are removed where other clusters have ready ones peer=east .*shop\/web/,
  });
  await onCall.readsLog(west, /traffic moved .*to=north.us cause=east/);
  await inEast.isGoneFrom(west);
  await onlyInEast.isIn(west);
});
