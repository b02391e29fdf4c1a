/** The reports about a database with one member in each cluster, whose headless Service has `publishNotReadyAddresses`. */
import assert from "node:assert/strict";
import { rmSync, writeFileSync } from "node:fs";
import { before, beforeEach, test } from "node:test";
import type { RunningCluster } from "../../../src/demo/demo.ts";
import { DEMO_HOST } from "../../../src/demo/ports.ts";
import { awaitCommand, expectCommand } from "../../cli/common/expect-command.ts";
import { dig } from "../../daemon/demo-clusters.ts";
import { EXPORTS, IMPORTS } from "../../daemon/kinds.ts";
import { eventually } from "../../support/eventually.ts";
import { inspectPage, openPage, startBrowser, untilText } from "../monitoring/browser.ts";
import { CONTEXTS, useDemo } from "./demo.ts";

const { demo, folder, kubectl } = await useDemo({
  hasLinks: true,
  settings: { replica: { leaseMs: 60_000, renewMs: 40_000 } },
});
const [east, west, north] = demo.clusters as [RunningCluster, RunningCluster, RunningCluster];
const NAME = "kafka.shop.svc.clusterset.local";
const metadata = { name: "kafka", namespace: "shop" };
const ports = [{ name: "broker", port: 9092 }];
const ADDRESSES: Readonly<Record<string, string>> = {
  east: "10.10.9.1",
  west: "10.20.9.1",
  north: "10.30.9.1",
};

async function apply({ id }: RunningCluster, ...items: readonly object[]): Promise<void> {
  const input = JSON.stringify({ apiVersion: "v1", kind: "List", items });
  await kubectl.ok(`--context ${id} apply -f -`, [], { input });
}

/** Writes the EndpointSlices as Kubernetes does for such a Service, because the pods of the demo cannot fail. */
async function setReady(...ready: readonly RunningCluster[]): Promise<void> {
  const written = demo.clusters.map((cluster) => {
    const conditions = { ready: true, serving: ready.includes(cluster), terminating: false };
    return apply(cluster, {
      apiVersion: "discovery.k8s.io/v1",
      kind: "EndpointSlice",
      metadata: { ...metadata, labels: { "kubernetes.io/service-name": "kafka" } },
      addressType: "IPv4",
      ports,
      endpoints: [{ addresses: [ADDRESSES[cluster.id]], hostname: "kafka-0", conditions }],
    });
  });
  await Promise.all(written);
}

function cutOff({ id }: RunningCluster): Disposable {
  const links = ["east-west", "east-north", "west-north"].filter((link) => link.includes(id));
  for (const link of links) rmSync(`${folder}/links/${link}`);
  return {
    [Symbol.dispose]() {
      for (const link of links) writeFileSync(`${folder}/links/${link}`, "");
    },
  };
}

function urlOf(cluster: RunningCluster, path: string): string {
  return `http://${DEMO_HOST}:${cluster.ports.http}${path}`;
}

function expectMetric(pattern: RegExp): Promise<void> {
  return eventually(`west has the metric ${pattern}`, async () => {
    assert.match(await (await fetch(urlOf(west, "/metrics"))).text(), pattern);
  });
}

function expectAnswers(...clusters: readonly RunningCluster[]): Promise<void> {
  return eventually("the name has these clusters", async () => {
    assert.equal(await dig(west, NAME), clusters.map(({ id }) => ADDRESSES[id]).join(" "));
    const targets = clusters.map(({ id }) => `9092 kafka-0.${id}.${NAME}`).sort();
    assert.equal(await dig(west, `_broker._tcp.${NAME}`, "SRV"), targets.join(" "));
  });
}

before(async () => {
  const spec = { clusterIP: "None", publishNotReadyAddresses: true, ports };
  const exported = { apiVersion: "multicluster.x-k8s.io/v1beta1", kind: "ServiceExport", metadata };
  for (const cluster of demo.clusters)
    await apply(cluster, { apiVersion: "v1", kind: "Service", metadata, spec }, exported);
  await expectMetric(/^causeway_imports\{type="Headless",state="starting"\} 1$/m);
});

beforeEach(async () => {
  await setReady(east, west, north);
  await awaitCommand(`status ${CONTEXTS}`, 0);
  for (const { id } of demo.clusters)
    await awaitCommand(
      `status -n shop --context ${id}`,
      0,
      /east 1\/1, (north 1\/1, west|west 1\/1, north) 1\/1/,
    );
  await expectAnswers(east, west, north);
});

test("no report calls a database healthy whose members have all crashed, and its names still resolve", async () => {
  await setReady();
  await awaitCommand(`status ${CONTEXTS}`, 1, /LastResort/, /shop\/kafka/, /west has 0 of 1 endpoints ready/);
  await awaitCommand(`services ${CONTEXTS}`, 1, /^shop\/kafka +0F +0F +0F +! warning/m);
  await awaitCommand(
    "history shop/kafka --context west",
    0,
    /! .*as a last resort: .* 0 of 1 endpoints ready \(ongoing\)$/m,
  );
  await expectCommand(`promote shop/kafka --to west --dry-run ${CONTEXTS}`, 2, /west has no ready endpoint/);
  await expectMetric(/^causeway_imports\{type="Headless",state="unready"\} 1$/m);
  await expectMetric(/^causeway_service_state\{.*"kafka",state="last_resort"\} 1$/m);
  await eventually("the conditions say so", async () => {
    const reasons = [EXPORTS, IMPORTS].map(
      (kind) =>
        west.api.storage
          .get(kind, metadata)
          ?.status?.conditions?.find(({ type }) => type === "EndpointsAvailable")?.reason,
    );
    assert.deepEqual(reasons, ["NothingReady", "LastResort"]);
  });
  await expectAnswers(east, west, north);
  assert.equal(await dig(west, `kafka-0.east.${NAME}`), ADDRESSES.east);

  await using browser = await startBrowser();
  const page = await openPage(browser, urlOf(west, "/"));
  await untilText(page, "#services tr", /shop\/kafka.*Warning.*last resort/);
  await page.getByRole("checkbox", { name: "east" }).press("Space");
  await untilText(page, "#what-if", /NAMES shop\/kafka: 1 of 3 named pods .* 0 would be ready/);
  await inspectPage(page, "unready-members");

  await setReady(north);
  await awaitCommand(`status ${CONTEXTS}`, 0);
  await awaitCommand(
    "history shop/kafka --context west",
    0,
    /✓ .*no longer as a last resort: north has 1 of 1/,
  );
});

test("explain describes the pod whose name it gets, and lists the named pods of a service", async () => {
  const explainPod = (id: string) => `explain kafka-0.${id}.${NAME}:9092 --context west`;
  await expectCommand(explainPod("east"), 0, /^✓ west/, /resolves to 10.10.9.1 in east: ready$/m);
  await setReady(east, west);
  await awaitCommand(explainPod("north"), 1, /^! west/, /resolves to 10.30.9.1 in north: not ready$/m);
  using _ = cutOff(east);
  const output = await awaitCommand(
    explainPod("east"),
    1,
    /in east: last known as ready; east is unreachable/,
  );
  assert.doesNotMatch(output, /goes to/);
  await expectCommand(explainPod("west"), 0, /in west: ready$/m);
  await expectCommand(
    "explain shop/kafka --context west",
    0,
    /^ +kafka-0.east +10.10.9.1 +last known as ready; east is unreachable/m,
    /^ +kafka-0.north +10.30.9.1 +not ready$/m,
    /^ +kafka-0.west +10.20.9.1 +ready$/m,
  );
});

test("a member that is starting does not replace the members of unreachable clusters", async () => {
  await setReady(east, north);
  using _ = cutOff(west);
  await awaitCommand(
    "explain shop/kafka --context west",
    1,
    /east has been unreachable/,
    /north has been unreachable/,
    /LastResort/,
  );
  await expectAnswers(east, west, north);
  await setReady(east, west, north);
  await expectAnswers(west);
});

test("whatif, drain and the history say that the clients of named pods do not move", async () => {
  await expectCommand(
    "whatif east,north --context west",
    0,
    /^! west/,
    /NAMES +shop\/kafka: 2 of 3 named pods \(kafka-0.east, kafka-0.north\) would be lost, and clients that use their names do not move. 1 would be ready, which is no majority$/m,
  );
  await expectCommand(`whatif north ${CONTEXTS}`, 0, /1 of 3 named pods .* 2 would be ready$/m);
  await expectCommand(
    `drain east --yes ${CONTEXTS}`,
    0,
    /NAMES +shop\/kafka: 1 of 3 named pods \(kafka-0.east\) would stay in use: clients that use their names do not move/,
    /shop\/kafka: new connections still go to the drained pods/,
  );
  await awaitCommand(
    "history shop/kafka --context west",
    0,
    /to north, west, except for clients that use the names of pods: east is drained/,
  );
  await expectCommand(`undrain east ${CONTEXTS}`, 0);
});

test("drain refuses to leave only unready members", async () => {
  await setReady(east);
  await awaitCommand(`drain east --dry-run ${CONTEXTS}`, 2, /LAST RESORT +shop\/kafka/);
  await expectCommand(`drain east ${CONTEXTS}`, 2, /east was not drained/);
});
