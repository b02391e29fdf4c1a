/** The alerts and the history during the life of the manual's databases. Real daemons produce the metrics, in virtual time. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { PROJECT } from "../../../deploy/release/project.ts";
import { EAST, NORTH, WEST } from "../../resolve/builders.ts";
import { DatabaseScene, type DatabaseShape } from "../../sim/failover/database-scene.ts";
import { readManifests } from "../../support/manifests.ts";
import { assertRuleTests, onlyFired } from "./promtool.ts";

interface Service {
  readonly ports: readonly { readonly name: string; readonly port: number }[];
  readonly clusterIP?: string;
  readonly publishNotReadyAddresses?: boolean;
}

/** Reads the shape of a database from its manifest in deploy/examples. */
function shapeOf(example: string): DatabaseShape {
  const services = readManifests(`${PROJECT}deploy/examples/${example}/member.yaml`)
    .filter(({ kind }) => kind === "Service")
    .map(({ spec }) => spec as unknown as Service);
  const headless = services.find(({ clusterIP }) => clusterIP === "None");
  assert.ok(headless?.publishNotReadyAddresses, `${example} does not publish its unready pods`);
  const ports = Object.fromEntries(headless.ports.map(({ name, port }) => [name, port]));
  return { ports, ...(services.length > 1 && { hasBootstrap: true }) };
}

const RECIPES = {
  etcd: shapeOf("etcd"),
  Redis: { ports: { redis: 6379, sentinel: 26_379 } },
  Kafka: shapeOf("kafka"),
  MongoDB: shapeOf("mongodb"),
} as const satisfies Record<string, DatabaseShape>;

const SCRAPE_SECONDS = 15;
/** The metrics that depend on services, pods and peers. */
const SCRAPED = /^causeway_(import|service_state|problems|peer_state)/;
/** An alert continues for three minutes after its state has ended, so it can begin in that time too. */
const AFTERWARDS_SECONDS = 260;

/** Scrapes the daemons of a scene. @returns a function that asserts which alerts have fired in all clusters */
function monitor(scene: DatabaseScene): (...alerts: readonly string[]) => void {
  const renderers = scene.clusters.map((cluster) => ({ cluster, render: scene.metricsOf(cluster) }));
  const values = new Map<string, string[]>();
  let seconds = 0;
  scene.onSecond = async () => {
    const at = seconds++ / SCRAPE_SECONDS;
    if (!Number.isInteger(at)) return;
    for (const { cluster, render } of renderers)
      for (const line of (await render()).split("\n").filter((each) => SCRAPED.test(each))) {
        const [, name, labels = "", value] = /^(\w+)(?:\{(.*)\})? (\S+)$/.exec(line)!;
        values.getOrInsert(`${name}{cluster="${cluster}",pod="a",${labels}}`, [])[at] = value!;
      }
  };
  return (...alerts) => {
    const length = Math.ceil(seconds / SCRAPE_SECONDS);
    const series = Array.from(values, ([name, known]) => ({
      series: name,
      values: Array.from({ length }, (_, at) => known[at] ?? "stale").join(" "),
    }));
    const tests = {
      input_series: [...series, { series: 'up{job="causeway"}', values: `1x${length}` }],
      promql_expr_test: [onlyFired(Math.floor(seconds / 60), alerts, scene.clusters.length)],
    };
    // The defaults of Prometheus evaluate the rules less often, which rounds their times differently.
    for (const interval of ["15s", "1m"])
      assertRuleTests(interval, [{ ...tests, interval: `${SCRAPE_SECONDS}s` }]);
  };
}

/** Asserts that no entry is ongoing, and that the last one about each service does not report a failure or an unready pod. */
async function assertHealthyHistory(scene: DatabaseScene): Promise<void> {
  for (const cluster of scene.clusters) {
    const lines = await scene.history(cluster);
    const all = `the history of ${cluster}:\n${lines.join("\n")}`;
    assert.doesNotMatch(all, /ongoing/);
    for (const service of ["shop/db", "shop/bootstrap"]) {
      const last = lines.findLast((line) => line.includes(service)) ?? "";
      assert.doesNotMatch(last, /^[!✗?]|0 of 1|has no endpoints|(?<!no longer) as a last resort/, all);
    }
  }
}

/** @param pendingSeconds how long the pods wait for their volumes and images. They have no addresses in that time */
async function startDatabase(scene: DatabaseScene, pendingSeconds: number): Promise<void> {
  for (const cluster of scene.clusters) scene.apply(cluster);
  await scene.run(pendingSeconds);
  for (const cluster of [EAST, WEST]) scene.setPod(cluster, "unready");
  await scene.run(295 - pendingSeconds);
  for (const cluster of [EAST, WEST]) scene.setPod(cluster, "ready");
  await scene.run(2);
  scene.setPod(NORTH, "unready");
  await scene.run(2);
  scene.setPod(NORTH, "ready");
}

for (const [recipe, shape] of Object.entries(RECIPES)) {
  test(`a start of ${recipe} in under five minutes, and its rollout, fire no alert and leave a true history`, async () => {
    await using scene = await DatabaseScene.start(shape);
    const assertFired = monitor(scene);
    await startDatabase(scene, 1);
    await scene.run(10);
    await assertHealthyHistory(scene);
    for (const cluster of scene.clusters) {
      await scene.replacePod(cluster);
      await scene.run(40);
      scene.setPod(cluster, "ready");
      await scene.run(10);
    }
    await scene.run(AFTERWARDS_SECONDS);
    await assertHealthyHistory(scene);
    assertFired();
  });

  test(`a start of ${recipe} whose pods are pending for four minutes fires no alert`, async () => {
    await using scene = await DatabaseScene.start(shape);
    const assertFired = monitor(scene);
    await startDatabase(scene, 240);
    await scene.run(AFTERWARDS_SECONDS);
    await assertHealthyHistory(scene);
    assertFired();
  });
}

test("a database whose members all crash fires its alerts, even in its first ten minutes", async () => {
  await using scene = await DatabaseScene.start(RECIPES.Kafka);
  const assertFired = monitor(scene);
  for (const cluster of scene.clusters) scene.apply(cluster);
  for (const cluster of scene.clusters) scene.setPod(cluster, "ready");
  await scene.run(20);
  for (const cluster of scene.clusters) scene.setPod(cluster, "unready");
  await scene.run(240);
  assertFired("ServiceHasNobody");
  await scene.run(360);
  assertFired("ServiceHasNobody", "OnLastResort");
});

test("a new database that never becomes ready fires its alerts late", async () => {
  await using scene = await DatabaseScene.start(RECIPES.Kafka);
  const assertFired = monitor(scene);
  for (const cluster of scene.clusters) scene.apply(cluster);
  for (const cluster of scene.clusters) scene.setPod(cluster, "unready");
  await scene.run(11 * 60);
  assertFired("OnLastResort");
  await scene.run(3 * 60);
  assertFired("ServiceHasNobody", "OnLastResort");
});
