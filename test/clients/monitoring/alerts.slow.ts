import assert from "node:assert/strict";
import { createSocket } from "node:dgram";
import { appendFileSync, writeFileSync } from "node:fs";
import { dirname } from "node:path";
import { test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { createAuthority } from "../../../src/certificates/authority.ts";
import { credentialFiles } from "../../../src/demo/credentials.ts";
import type { RunningCluster } from "../../../src/demo/demo.ts";
import { SERVICES } from "../../../src/embedded-kubernetes/api/kinds/resources.ts";
import { awaitCommand } from "../../cli/common/expect-command.ts";
import { exportService, unexportService } from "../../daemon/demo-clusters.ts";
import { DASHBOARD_QUERIES } from "../../deploy/dashboard-queries.ts";
import { eventually } from "../../support/eventually.ts";
import { replicasOf, targetsOf, useMonitoredShop } from "./monitored-shop.ts";

const DAY_MS = 86_400_000;

const { shop, prometheus, expectAlerts, everywhere } = await useMonitoredShop({ replicas: 2 });
const { east, west, north, kubectl } = shop;

test("a healthy clusterset fires only the watchdog", async () => {
  await expectAlerts();
  assert.equal(
    (await prometheus.query('ALERTS{alertname="CausewayWatchdog",alertstate="firing"}')).length,
    1,
  );
});

test("a service without pods fires once in each cluster, and every panel of the dashboards has data", async () => {
  await kubectl.ok("--context east -n shop scale deployment orders --replicas=0");
  for (const { annotations } of await expectAlerts(...everywhere("CausewayServiceHasNobody")))
    assert.match(annotations.summary, /^Service shop\/orders has no endpoint/);
  for (const query of DASHBOARD_QUERIES)
    await eventually(query, async () => (await prometheus.query(query)).length > 0);
  await kubectl.ok("--context east -n shop scale deployment orders --replicas=2");
});

test("the outage of a second service raises its own alert while that of the first fires", async () => {
  const failedInNorth = async () =>
    (await expectAlerts(...everywhere("CausewayServiceHasNobody")))
      .filter(({ labels }) => labels.cluster === "north")
      .map(({ labels }) => `${labels.service_namespace}/${labels.service_name}`)
      .sort();
  await kubectl.ok("--context east -n shop scale deployment orders --replicas=0");
  assert.deepEqual(await failedInNorth(), ["shop/orders"]);
  // A new service fires only if it has had an endpoint.
  await kubectl.ok("--context east -n shop expose deployment cart --name=empty --port=80");
  exportService(east, "empty");
  await awaitCommand("explain shop/empty --contexts east,west,north", 0);
  await kubectl.ok('--context east -n shop patch service empty -p {"spec":{"selector":{"app":"none"}}}');
  await eventually("a second alert fires", async () => (await failedInNorth()).length > 1);
  assert.deepEqual(await failedInNorth(), ["shop/empty", "shop/orders"]);
  unexportService(east, "empty");
  await kubectl.ok("--context east -n shop scale deployment orders --replicas=2");
});

test("a drain fires only for the service that has no other cluster", async () => {
  await kubectl.ok('--context west patch csm west --type merge -p {"spec":{"drain":{}}}');
  await expectAlerts(...everywhere("CausewayOnLastResort"));
  await kubectl.ok('--context west patch csm west --type merge -p {"spec":{"drain":null}}');
});

test("one cut link fires nothing, and the second one isolates the cluster", async () => {
  using _first = shop.cut("east-north");
  await eventually(
    "north is relayed",
    async () => (await prometheus.query('causeway_peer_state{state="relayed"}')).length > 0,
  );
  await expectAlerts();
  using _second = shop.cut("west-north");
  await expectAlerts(
    "north CausewayIsolated",
    "north CausewayProblem NoReachableEndpoint",
    "north CausewayPeerSilent east",
    "north CausewayPeerSilent west",
    "east CausewayPeerSilent north",
    "west CausewayPeerSilent north",
  );
});

test("one dead replica fires nothing; two are down, and absent once their pods are deleted", async () => {
  north.daemon.kill("SIGKILL");
  await expectAlerts();
  north.others[0]!.daemon.kill("SIGKILL");
  const silent = ["east CausewayPeerSilent north", "west CausewayPeerSilent north"];
  await expectAlerts("north CausewayDaemonDown", ...silent);
  prometheus.setTargets(targetsOf(east, west));
  await expectAlerts("north CausewayAbsent", ...silent);
  prometheus.setTargets(targetsOf(east, west, north));
  for (const { daemon } of replicasOf(north)) daemon.startAgain();
});

test("an API server that is down is critical in its own cluster, and a warning in the others", async () => {
  await north.api.faults.down();
  await sleep(30_000); // Peers learn of the outage only after this time.
  const warnings = [east, west].map(({ id }) => `${id} CausewayWarning PeerApiUnavailable`);
  await expectAlerts("north CausewayProblem ApiUnavailable", "north CausewayNoSequencer", ...warnings);
  await north.api.faults.clear();
});

const SLICE_WRITES = { resource: "endpointslices.discovery.k8s.io", verbs: ["create", "update"] } as const;

test("writes that the API server cannot store fire CausewayApiWritesFail", async () => {
  using _fault = north.api.faults.add(SLICE_WRITES, { kind: "answer", code: 503, retryAfterSeconds: 1 });
  await kubectl.ok("--context east -n shop scale deployment orders --replicas=3");
  await expectAlerts("north CausewayApiWritesFail");
});

test("a slow API server with many new services fires CausewayApiBehind", async () => {
  using _fault = north.api.faults.add(SLICE_WRITES, { kind: "slow", delayMs: 30_000 });
  const { selector, ports } = east.api.storage.get(SERVICES, { namespace: "shop", name: "cart" })!.spec;
  for (let at = 0; at < 20; at += 1) {
    const metadata = { namespace: "shop", name: `copy-${at}` };
    const service = {
      apiVersion: "v1",
      kind: "Service",
      metadata,
      spec: { clusterIP: "None", selector, ports },
    };
    await kubectl.ok("--context east create -f -", [], { input: JSON.stringify(service) });
    exportService(east, metadata.name);
  }
  await expectAlerts("north CausewayApiBehind");
});

test("an export without a Service fires the general warning", async () => {
  exportService(east, "missing");
  await expectAlerts("east CausewayWarning NoService");
  unexportService(east, "missing");
});

test("invalid DNS packets fire CausewayDnsDrops", async () => {
  await using socket = createSocket("udp4");
  using _timer = setInterval(() => socket.send("short", east.ports.dns, "127.0.0.1"), 100);
  await expectAlerts("east CausewayDnsDrops");
});

async function replaceCertificate(days: number, caDays: number): Promise<void> {
  const filesOf = ({ configFile }: RunningCluster) => credentialFiles(dirname(configFile));
  const authority = await createAuthority(`CA ${days} ${caDays}`, {
    notAfterMs: Date.now() + caDays * DAY_MS,
  });
  for (const cluster of shop.demo.clusters)
    appendFileSync(filesOf(cluster).ca, `\n${authority.certificatePem}`);
  const { certificatePem, keyPem } = await authority.issueCluster({
    trustDomain: "causeway.dev",
    clusterset: "demo",
    cluster: north.id,
    notAfterMs: Date.now() + days * DAY_MS,
  });
  // All daemons must have read the new CA before it is used.
  await sleep(3_000);
  writeFileSync(filesOf(north).key, keyPem);
  writeFileSync(filesOf(north).certificate, certificatePem);
}

test("a CA and a certificate that near their end fire one alert at a time", async () => {
  await replaceCertificate(30, 50);
  await expectAlerts("north CausewayCaExpires");
  await replaceCertificate(5, 365);
  await expectAlerts("north CausewayCertificateNotRenewed");
  await replaceCertificate(0.5, 365);
  await expectAlerts("north CausewayCertificateEnds");
  await replaceCertificate(90, 365);
});
