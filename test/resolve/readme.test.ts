/** Runs the table of examples in src/resolve/README.md on the daemon's resolver. */
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { partOf } from "../clients/documents.ts";
import { ReturningService, xdsPercents } from "../daemon/resolver/return-fixture.ts";
import { EAST, NORTH, WEST } from "./builders.ts";

const CLUSTERS = [EAST, WEST, NORTH];
const PAGE = readFileSync(new URL("../../src/resolve/README.md", import.meta.url), "utf8");

/** The steps that change the pods of one cluster. Pods are letters, as in `ReturningService`. */
const POD_STEPS: Readonly<Record<string, (pods: string, count: number) => string>> = {
  "N fail in CLUSTER": (pods, count) => "f".repeat(count) + pods.slice(count),
  "N recover in CLUSTER": (pods, count) => "r".repeat(count) + pods.slice(count),
  "CLUSTER deletes N": (pods, count) => "-".repeat(count) + pods.slice(count),
  "CLUSTER starts N": (pods, count) => pods + "r".repeat(count),
  "CLUSTER starts N unready": (pods, count) => pods + "f".repeat(count),
};

/** @param setting such as `east 6, west 4 > north 10`, with the clusters in this order */
async function start(setting: string): Promise<ReturningService> {
  const service = new ReturningService();
  await service.members("connected", 0);
  await service.setPods(...setting.match(/\d+/g)!.map((count) => "r".repeat(Number(count))));
  const tiers = setting
    .split(">")
    .map((tier) => ({ kind: "clusters", clusters: CLUSTERS.filter((id) => tier.includes(id)) }) as const);
  if (!setting.startsWith("No policy")) await service.usePolicy({ tiers });
  return service;
}

async function play(service: ReturningService, step: string): Promise<unknown> {
  const count = Number(/\d+/.exec(step)?.[0]);
  const form = step.replace(/\d+/, "N");
  if (form === "N s pass") return service.wait(count);
  if (form === "`minReady` becomes N")
    return service.usePolicy({ ...service.policies[0]!.rules, minReady: count });
  if (form === "west has an outage") {
    await service.members("unreachable", service.clock.wall());
    await service.wait(10);
    return service.members("connected", service.clock.wall());
  }
  const at = CLUSTERS.findIndex((id) => step.includes(id));
  const change = POD_STEPS[form.replace(CLUSTERS[at]!, "CLUSTER")] ?? assert.fail(`Unknown step: ${step}`);
  return service.setPods(...service.pods.with(at, change(service.pods[at]!, count)));
}

const [, ...rows] = partOf(PAGE, "## Examples").matchAll(/^\| (.+?) \| (.+?) \| (.+?) \|/gm);
assert.ok(rows.length > 0, "The page has no examples");

for (const [, setting = "", steps = "", shares = ""] of rows)
  test(`the README's example has its shares: ${setting}; ${steps}`, async () => {
    const service = await start(setting);
    for (const step of steps.split("; ")) await play(service, step);
    assert.deepEqual(xdsPercents(service).split(", ").sort(), shares.split(", ").sort());
  });
