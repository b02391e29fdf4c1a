/** Outages of other clusters, as the person on call sees them. */
import { test } from "node:test";
import { losePackets } from "../support/packets.ts";
import { openClusters } from "../support/test-cluster.ts";
import { ExportedService, ensureNamespace } from "./exported-service.ts";
import { OnCall } from "./on-call.ts";
import { reconfigure } from "./reconfigure.ts";

const { clusters } = openClusters();
const [east, west, north] = [clusters[0]!, clusters[1]!, clusters[2]!];
await ensureNamespace(clusters, "shop");
const onCall = await OnCall.open(clusters);

// As in submariner-io/lighthouse#1675, istio/istio#38440.
test("a daemon restarts while the exporting peer is down", async () => {
  await using cart = await ExportedService.create(east, "cart");
  await cart.isIn(west);
  using _down = east.daemon.stopped();
  await west.restart("SIGKILL");
  await onCall.sees(west, {
    status: /unreachable since.*Cannot reach peer "east".*no daemon listens/,
    alert: "CausewayPeerSilent east",
    log: /keeping the last known services of a peer until it connects peer=east count=1/,
  });
  await cart.isIn(west);
});

// As in submariner-io/lighthouse#1416.
test("a service is unexported while its daemon is down", async () => {
  await using orders = await ExportedService.create(east, "orders");
  await Promise.all([orders.isIn(east), orders.isIn(west)]);
  {
    using _down = east.daemon.stopped();
    await orders.unexport();
    await onCall.sees(west, {
      status: /Changes of its exports do not arrive here/,
      alert: "CausewayPeerSilent east",
      log: /peer state changed peer=east .*to=unreachable/,
    });
    await onCall.runs(east, ["status"], /The daemon does not answer/);
  }
  await onCall.readsLog(east, /ServiceExport was deleted while the daemon was not running.*shop\/orders/);
  await onCall.readsLog(west, /no longer imported from peer peer=east cause=the peer withdrew.*shop\/orders/);
  await orders.isGoneFrom(west);
});

// As in cilium/cilium#37231, istio/istio#30838.
test("behind a partition, an export is deleted and a daemon starts", async () => {
  await using search = await ExportedService.create(east, "search");
  await search.isIn(west);
  {
    const rules = [east, north].flatMap(({ facts }) => [
      `INPUT -s ${facts.coreDns}`,
      `OUTPUT -d ${facts.coreDns}`,
    ]);
    await using _partition = await losePackets(west, rules);
    await search.unexport();
    await west.restart("SIGKILL");
    await onCall.sees(west, {
      status: /At most half of the members are reachable.*check that firewalls permit/s,
      alert: "CausewayIsolated",
      log: /failed to connect to peer.*check that firewalls permit/,
    });
    await search.isIn(west);
  }
  await search.isGoneFrom(west);
});

// As in linkerd/linkerd2#11480.
test("a peer does not read", async () => {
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

test("a cluster stays dead", async () => {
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
