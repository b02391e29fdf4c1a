/** Outages of other clusters, as the person on call sees them. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { HELLO, headlessService, helloService } from "../support/hello.ts";
import { losePackets } from "../support/packets.ts";
import { Scene } from "../support/scene.ts";
import { openClusters } from "../support/test-cluster.ts";
import { ExportedService, ensureNamespace } from "./exported-service.ts";
import { OnCall } from "./on-call.ts";
import { reconfigure } from "./reconfigure.ts";

const { clusters } = openClusters();
const [east, west, north] = [clusters[0]!, clusters[1]!, clusters[2]!];
await ensureNamespace(clusters, "shop");
const onCall = await OnCall.open(clusters);

const CONNECTED_WITHIN_MS = 5_000;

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

// As in linkerd/linkerd2#11480.
test("a peer that only receives does not read, while two others exchange an export", async () => {
  {
    using _paused = north.daemon.paused();
    await using mail = await ExportedService.create(east, "mail");
    await mail.isIn(west);
    await onCall.runs(east, ["trace", "shop/mail"], /acknowledge west +\d/);
    await onCall.sees(east, {
      status: /unreachable since.*Cannot reach peer "north.us".*accepts connections/,
      alert: "CausewayPeerSilent north.us",
      log: /peer state changed peer=north.us .*to=unreachable/,
    });
  }
  await onCall.readsLog(north, /daemon did not run for several seconds/);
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
