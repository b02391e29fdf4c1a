/** From the demo's daemons through Prometheus and Alertmanager to the receivers. */
import assert from "node:assert/strict";
import { after, beforeEach, test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { SERVICES } from "../../../src/embedded-kubernetes/api/kinds/resources.ts";
import { exportService, ready } from "../../daemon/demo-clusters.ts";
import { RULES } from "../../deploy/alerts.ts";
import { eventually } from "../../support/eventually.ts";
import { type Notification, startAlertmanager } from "./alertmanager.ts";
import { replicasOf, targetsOf } from "./monitored-shop.ts";
import { startPrometheus } from "./prometheus.ts";
import { INFO_INHIBITOR, KUBE_PROMETHEUS_ROUTING, MANUAL_ROUTING, speedUp } from "./routings.ts";
import { openShop } from "./shop.ts";

/** The clocks of these programs cannot be moved, so all times of their configuration and of the tests are divided by this factor. */
const SPEED = Number(process.env.ALERT_SPEED ?? 4);

function pass(seconds: number): Promise<void> {
  return sleep((1_000 * seconds) / SPEED);
}

const parts = new AsyncDisposableStack();
after(() => parts.disposeAsync());
const { demo, west, kubectl } = parts.use(await openShop({ replicas: 2 }));
const manual = parts.use(await startAlertmanager(speedUp(MANUAL_ROUTING, SPEED)));
const kubePrometheus = parts.use(await startAlertmanager(speedUp(KUBE_PROMETHEUS_ROUTING, SPEED)));
const prometheus = parts.use(
  await startPrometheus(targetsOf(...demo.clusters), {
    ...speedUp(
      { rules: [...RULES, INFO_INHIBITOR], scrapeInterval: "30s", evaluationInterval: "30s" },
      SPEED,
    ),
    alertmanagers: [manual.address, kubePrometheus.address],
  }),
);

function scaleOrders(replicas: number): Promise<string> {
  return kubectl.ok(`--context east -n shop scale deployment orders --replicas=${replicas}`);
}

async function failOrders(seconds: number): Promise<void> {
  await scaleOrders(0);
  await Promise.all([pass(seconds - 5).then(() => scaleOrders(2)), pass(seconds)]);
}

/** For example `firing CausewayServiceHasNobody`. */
function summarize(notifications: readonly Notification[]): readonly string[] {
  return notifications.map(({ status, alerts }) =>
    [status, ...new Set(alerts.map(({ labels }) => labels.alertname))].join(" "),
  );
}

function servicesIn(
  notifications: readonly Notification[],
  alertname: string,
): ReadonlySet<string | undefined> {
  const labels = notifications.flatMap(({ alerts }) => alerts.map((alert) => alert.labels));
  return new Set(labels.filter((each) => each.alertname === alertname).map((each) => each.service_name));
}

beforeEach(() => {
  manual.forget();
  kubePrometheus.forget();
});

test("the watchdog keeps arriving while all is well, also under the inhibitions of kube-prometheus", async () => {
  await pass(420);
  // The first notification can overtake an inhibition. It can also be late: if Prometheus has not yet discovered an Alertmanager,
  // it sends the alert again after a minute of real time.
  for (const alertmanager of [manual, kubePrometheus]) {
    await eventually("a third notification", () => alertmanager.sentTo("heartbeat").length >= 3);
    assert.deepEqual(
      new Set(summarize(alertmanager.sentTo("heartbeat"))),
      new Set(["firing CausewayWatchdog"]),
    );
  }
});

test("a single outage of 60 s, and a rollout of a service and of all daemons, notify nobody", async () => {
  await failOrders(60);
  await kubectl.ok("--context east -n shop rollout restart deployment orders");
  for (const replica of demo.clusters.flatMap(replicasOf)) {
    await replica.daemon.replace();
    await ready(replica);
  }
  await pass(360);
  for (const receiver of ["platform-pager", "shop-team"])
    assert.deepEqual(summarize(manual.sentTo(receiver)), []);
  assert.deepEqual(summarize(kubePrometheus.sentTo("critical")), []);
});

test("a service that flaps raises one continuous alert, which reaches its team and is resolved within five minutes", async () => {
  for (let round = 0; round < 5; round += 1) {
    await pass(30);
    await failOrders(90);
  }
  await pass(300);
  const [firing, resolved] = ["firing CausewayServiceHasNobody", "resolved CausewayServiceHasNobody"];
  for (const receiver of ["platform-pager", "shop-team"]) {
    const ofEast = manual.sentTo(receiver).filter(({ alerts }) => alerts[0]?.labels.cluster === "east");
    assert.deepEqual(summarize(ofEast), [firing, resolved], receiver);
  }
  // This route groups the alerts of all clusters. They are scraped at different times, so a notification can repeat some of them.
  const ofTeam = kubePrometheus.sentTo("shop-team").flatMap(({ alerts }) => alerts);
  for (const cluster of ["east", "west", "north"]) {
    const own = ofTeam.filter(({ labels }) => labels.cluster === cluster);
    const states = new Set(own.map(({ status, labels }) => `${status} ${labels.alertname}`));
    assert.deepEqual([...states], [firing, resolved], cluster);
    assert.equal(new Set(own.map(({ startsAt }) => startsAt)).size, 1, cluster);
  }
  assert.deepEqual(
    servicesIn(kubePrometheus.sentTo("critical"), "CausewayServiceHasNobody"),
    new Set(["orders"]),
  );
});

test("a dead cluster with 100 services pages once and by its name; teams get their alerts, and another failure pages again", async (t) => {
  const { selector, ports } = west.api.storage.get(SERVICES, { namespace: "shop", name: "cart" })!.spec;
  const names = Array.from({ length: 99 }, (_, at) => `copy-${at}`);
  const items = names.map((name) => ({
    apiVersion: "v1",
    kind: "Service",
    metadata: { name },
    spec: { selector, ports },
  }));
  await kubectl.ok("--context west -n shop create -f -", [], {
    input: JSON.stringify({ apiVersion: "v1", kind: "List", items }),
  });
  for (const name of names) exportService(west, name);
  await eventually(
    "all replicas import the services",
    async () =>
      (await prometheus.query('sum by (pod) (causeway_imports{state="ready"}) == 102')).length === 6,
  );

  const startMs = performance.now();
  for (const { daemon } of replicasOf(west)) daemon.kill("SIGKILL");
  while (manual.sentTo("platform-pager").length === 0 && performance.now() < startMs + 600_000 / SPEED)
    await pass(5);
  t.diagnostic(`The page arrived after ${Math.round(((performance.now() - startMs) * SPEED) / 1_000)} s.`);
  await pass(420);
  // Alerts that wait for an hour are sent now.
  const pending = await prometheus.query('max without (alertstate) (ALERTS{alertstate="pending"})');
  await manual.fire(pending.map(({ metric }) => metric));
  await pass(180);

  const pages = manual.sentTo("platform-pager");
  assert.equal(pages.length, 1, summarize(pages).join("\n"));
  assert.deepEqual(
    pages[0]!.alerts.slice(0, 3).map(({ annotations }) => annotations.summary),
    [
      "No daemon of cluster west answers Prometheus",
      "Cluster west is unreachable",
      "Cluster west is unreachable",
    ],
  );
  // The alerts that end in "Slow" measure the speed of the machine.
  assert.deepEqual(
    summarize(manual.sentTo("platform-chat")).filter((each) => !each.endsWith("Slow")),
    [],
  );
  for (const ofTeam of [manual.sentTo("shop-team"), kubePrometheus.sentTo("shop-team")]) {
    assert.deepEqual(servicesIn(ofTeam, "CausewayProblem"), new Set([...names, "db"]));
    assert.deepEqual(servicesIn(ofTeam, "CausewayOnLastResort"), new Set());
  }

  await scaleOrders(0);
  await pass(270);
  assert.deepEqual(
    servicesIn(manual.sentTo("platform-pager"), "CausewayServiceHasNobody"),
    new Set(["orders"]),
  );
});
