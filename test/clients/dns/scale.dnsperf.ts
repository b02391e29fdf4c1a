import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { promisify } from "node:util";
import { DEMO_HOST } from "../../../src/demo/ports.ts";
import { dig, exportService, openDemoClusters } from "../../daemon/demo-clusters.ts";
import { requireInstalled } from "../../dns/reference/programs.ts";
import { eventually } from "../../support/eventually.ts";
import { findKubectl, Kubectl } from "../kubectl.ts";

const QUESTIONS = 100_000;
/** Queries per second. At this rate, the test lasts long enough for `kubectl` to change the service several times. */
const PER_SECOND = 10_000;
const DB = "db.shop.svc.clusterset.local";
const ASKED = [
  `${DB} A`,
  `_redis._tcp.${DB} SRV`,
  "cart.shop.svc.clusterset.local A",
  "cart.shop.svc.clusterset.local AAAA",
];

test("the demo loses none of 100,000 questions by dnsperf while kubectl scale changes the answers", async () => {
  requireInstalled("dnsperf");
  await using demo = await openDemoClusters();
  const [east, north] = [demo.of("east"), demo.of("north")];
  const kubectl = new Kubectl(await findKubectl(), demo.demo.kubeconfig, demo.folder);
  exportService(east, "db");
  await eventually("north answers db", async () => !(await dig(north, DB)).startsWith("rcode"));

  const file = join(demo.folder, "questions");
  writeFileSync(
    file,
    Array.from({ length: QUESTIONS }, (_, i) => ASKED[i % ASKED.length])
      .join("\n")
      .concat("\n"),
  );
  const target = ["-s", DEMO_HOST, "-p", String(north.ports.dns), "-d", file];
  const pace = ["-n", "1", "-Q", String(PER_SECOND), "-c", "8"];
  const load = { isOver: false };
  const asking = promisify(execFile)("dnsperf", [...target, ...pace]).finally(() => {
    load.isOver = true;
  });
  let scaled = 0;
  for (let replicas = 1; !load.isOver; replicas = 1 + (replicas % 4)) {
    await kubectl.ok(`--context east -n shop scale statefulset db --replicas=${replicas}`);
    await eventually(
      `${replicas} addresses`,
      async () => (await dig(north, DB)).split(" ").length === replicas,
    );
    scaled += 1;
  }
  const { stdout } = await asking;
  assert.match(stdout, new RegExp(`Queries completed:\\s+${QUESTIONS} `));
  assert.match(stdout, /Queries lost:\s+0 /);
  assert.match(stdout, /Response codes:\s+NOERROR \d+ \(100\.00%\)/);
  assert.ok(scaled > 1, `scaled ${scaled} times`);
});
