/** Outages inside a cluster, as the person on call sees them. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { Changes, NOTICED_WITHIN_MS } from "../failures/changes.ts";
import { writes } from "../support/audit.ts";
import { blackholeApiConnections } from "../support/packets.ts";
import { openClusters, resourcePath } from "../support/test-cluster.ts";
import { waitFor } from "../wait.ts";
import { ExportedService, ensureNamespace } from "./exported-service.ts";
import { OnCall, waitForResult } from "./on-call.ts";
import { WatchProxy } from "./watch-proxy.ts";

const { clusters } = openClusters();
const [east, west] = [clusters[0]!, clusters[1]!];
const RESTORED_WITHIN_MS = 5_000;
const API_OUTAGE_MS = 15_000;
/** Maximum time from the first answer of the API server until all changes are applied. */
const APPLIED_WITHIN_MS = 5_000;

await ensureNamespace(clusters, "shop");
const onCall = await OnCall.open(clusters);

// As in submariner-io/lighthouse#1472 and #696.
test("an import is deleted by hand", async () => {
  await using stock = await ExportedService.create(east, "stock");
  await stock.isIn(west);
  const before = (await west.serviceImport("shop", "stock"))!;
  assert.ok(before.spec.ips?.length);
  await west.api.delete(resourcePath("serviceimports", "shop", "stock"));
  const isRestored = async () => {
    const found = await west.serviceImport("shop", "stock");
    return found?.metadata.uid !== before.metadata.uid && found?.spec.ips?.join() === before.spec.ips!.join();
  };
  await waitFor("the import to be restored with its IPs", isRestored, { timeoutMs: RESTORED_WITHIN_MS });
  await onCall.sees(west, {
    status: /Another client deleted ServiceImport stock/,
    alert: "CausewayWarning ObjectDeleted",
    log: /another client deleted objects.*kind=ServiceImport .*shop\/stock/,
  });
  await stock.isIn(west);
});

// As in submariner-io/lighthouse#685.
test("a namespace is deleted and created again", async () => {
  await ensureNamespace(clusters, "pay");
  await using cards = await ExportedService.create(east, "cards", "pay");
  await cards.isIn(west);
  await west.api.delete("/api/v1/namespaces/pay");
  const isDeleted = async () => (await west.api.find("/api/v1/namespaces/pay")) === undefined;
  await waitFor("the namespace to be deleted", isDeleted, { timeoutMs: 30_000 });
  await onCall.sees(west, {
    status: /The namespace does not exist here/,
    page: /because west lacks the namespace: pay\/cards/,
    log: /no longer imported.*their namespace was deleted in this cluster.*pay\/cards/,
  });
  await ensureNamespace([west], "pay");
  const hasIps = async () => ((await west.serviceImport("pay", "cards"))?.spec.ips?.length ?? 0) > 0;
  await waitFor("the import with its IPs", hasIps, { timeoutMs: 20_000 });
  await onCall.readsLog(west, /services imported.*their namespace was created/);
  await cards.isIn(west);
});

// As in linkerd/linkerd2#14433.
test("a namespace is missing", async () => {
  await ensureNamespace([east], "lab");
  await using _model = await ExportedService.create(east, "model", "lab");
  await using other = await ExportedService.create(east, "reviews");
  await other.isIn(west);
  await onCall.sees(west, {
    status: /^✓.*1 imported\n.*lab\/model: The namespace does not exist here/,
    page: /because west lacks the namespace: lab\/model/,
    log: /services not imported: their namespace does not exist.*lab\/model/,
  });
});

// As in linkerd/linkerd2#9265.
test("a watch restarts", async () => {
  await using proxy = await WatchProxy.start(west, "endpointslices");
  await using prices = await ExportedService.create(east, "prices");
  await prices.isIn(west);
  const sinceMs = Date.now();
  proxy.expireWatches();
  await onCall.sees(west, {
    status: /^✓ west/,
    page: /Healthy/,
    log: /objects listed again kind=endpointslices.*410 Gone.* changed=0/,
  });
  assert.deepEqual(
    writes(west, sinceMs).filter((write) => write.includes("endpointslices")),
    [],
  );
});

// As in kubernetes-client/javascript#596.
test("the connections to the API server are half-open", async () => {
  await using changes = await Changes.prepare([east, west]);
  await using _muted = await blackholeApiConnections(west);
  await using login = await ExportedService.create(west, "login");
  await changes.deleteImport();
  await changes.waitUntilApplied(await changes.make(), NOTICED_WITHIN_MS);
  await onCall.sees(west, {
    status: /the connection stayed open but delivered no events/,
    alert: "CausewayWarning WatchUnreliable",
    log: /watch was unreliable.*check load balancers and firewalls/,
  });
  await login.isIn(east);
});

// As in kubernetes-client/javascript#1933.
test("every watch ends at once", async () => {
  await using proxy = await WatchProxy.start(west, "serviceexports");
  await using tax = await ExportedService.create(west, "tax");
  await tax.isIn(east);
  proxy.endsWatchesAtOnce = true;
  proxy.expireWatches();
  await onCall.sees(west, {
    status: /cannot be watched: the server ended the watch immediately/,
    alert: "CausewayWarning KindNotWatched",
    log: /list or watch failed kind=serviceexports.*ended the watch immediately/,
  });
});

// As in etcd-io/etcd#15271 and #17529.
test("a watch goes back in time, and loses an event", async () => {
  await using proxy = await WatchProxy.start(west, "serviceexports");
  const history: string[] = [];
  proxy.rewrite = (event) => {
    if (event.includes('"name":"lost"')) return [];
    history.push(event);
    return history.toReversed();
  };
  await using lost = await ExportedService.create(west, "lost");
  await using later = await ExportedService.create(west, "later");
  await later.isIn(east);
  await onCall.sees(west, {
    status: /it sent repeated or outdated events.*check etcd/,
    alert: "CausewayWarning WatchUnreliable",
    log: /watch was unreliable kind=serviceexports.*outdated events/,
  });
  proxy.rewrite = (event) => [event];
  proxy.expireWatches(); // Without this, the periodic list finds the lost event after half an hour.
  await onCall.readsLog(west, /it lost events, which a later list found/);
  await onCall.runs(west, ["status"], /it lost events/);
  await lost.isIn(east);
});

// This test is the last, because the controllers of Kubernetes need up to a minute to recover from it.
// As in cilium/cilium#48050.
test("exports are added, changed and removed while the importer's API server is down", async () => {
  await using coupons = await ExportedService.create(east, "coupons");
  await coupons.isIn(west);
  await using changes = await Changes.prepare([east, west]);
  let addresses: readonly string[];
  {
    using _down = west.apiServer.stopped();
    await coupons.unexport();
    addresses = await changes.make();
    await changes.waitUntilAnswered(addresses);
    await west.waitForProblem("ApiUnavailable");
    const outage = sleep(API_OUTAGE_MS);
    await onCall.sees(west, {
      status: /^\? west: .*(server|connection)/,
      page: /The Kubernetes API does not answer/,
      alert: "CausewayProblem ApiUnavailable",
      log: /Kubernetes API does not answer/,
    });
    await outage;
  }
  await west.waitUntilApiIsReady();
  await changes.waitUntilApplied(addresses, APPLIED_WITHIN_MS);
  await onCall.readsLog(west, /Kubernetes API answers again/);
  await coupons.isGoneFrom(west);
  await waitForResult("the import to be deleted", async () => !(await west.serviceImport("shop", "coupons")));
});
