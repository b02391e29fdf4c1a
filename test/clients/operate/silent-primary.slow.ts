/** The daemon of a primary falls silent while its pods run. The tests build on each other. */
import assert from "node:assert/strict";
import { after, test } from "node:test";
import type { RunningCluster } from "../../../src/demo/demo.ts";
import { awaitCommand, expectCommand } from "../../cli/common/expect-command.ts";
import { exportService, unexportService } from "../../daemon/demo-clusters.ts";
import { inspectPage, openPage, startBrowser, untilText } from "../monitoring/browser.ts";
import { startUi } from "../monitoring/ui.ts";
import { CONTEXTS, useDemo } from "./demo.ts";
import { expectUsedIn } from "./primaries.ts";
import { expectSameStep } from "./same-step.ts";

const { demo, kubectl } = await useDemo({
  settings: { gossip: { heartbeatMs: 3_000 }, replica: { leaseMs: 60_000, renewMs: 40_000 } },
});
const [east, west, north] = demo.clusters as [RunningCluster, RunningCluster, RunningCluster];
const OTHERS = "--contexts east,north";
const browser = await startBrowser();
after(() => browser.close());

test("whatif gives the load that remains after the lost cluster has expired", async () => {
  const create = (object: object) =>
    kubectl.ok("--context north -n shop create -f -", [], { input: JSON.stringify(object) });
  const metadata = { name: "cart" };
  await kubectl.ok("--context north -n shop scale deployment cart --replicas 8");
  exportService(north, "cart");
  await kubectl.ok("--context west -n shop scale deployment cart --replicas 6");
  const tiers = [{ type: "Clusters", clusters: ["east", "west"] }, { type: "OwnCluster" }];
  await create({
    apiVersion: "causeway.dev/v1alpha1",
    kind: "FailoverPolicy",
    metadata,
    spec: { targetRef: metadata, tiers },
  });
  await awaitCommand(
    "whatif west --context north",
    0,
    /-> east, gradually \(at first .*north.*; 8 pods -> 2, 4 times the load/,
    /^No forecast for east:/m,
  );
  unexportService(north, "cart");
  await kubectl.ok("--context north -n shop delete failoverpolicy cart");
  await expectUsedIn(demo.clusters, "cart", "east,west");
});

test("the forecast for a cluster that is already drained lists what has stayed there", async () => {
  exportService(west, "db");
  await expectUsedIn(demo.clusters, "db", "west");
  await expectCommand(`promote shop/cart --to west ${CONTEXTS}`, 0, /^1\. First stop the writes in east/);
  await expectCommand(`drain west --local --force ${OTHERS}`, 1);
  await expectCommand(
    `drain west --local --dry-run ${OTHERS}`,
    0,
    /^! Without west.* 2 only a last resort \(2 already\)/,
    /LAST RESORT +shop\/db: already so, because west is drained/,
  );
});

test("status and undrain name the clusters that they did not ask", async () => {
  await awaitCommand("status --contexts east,west", 1, /Not confirmed in north:/);
  await expectCommand("undrain west --context west", 0, /^Not confirmed in east, north: .*--local/m);
  assert.doesNotMatch(await expectCommand(`undrain west ${CONTEXTS}`, 0), /Not confirmed|already/);
});

test("all reports put the same precaution before a promotion, and none says that the cluster is down", async () => {
  west.daemon.kill("SIGSTOP");
  after(() => west.daemon.kill("SIGKILL"));
  await using ui = await startUi(demo.kubeconfig, ["east", "west", "north"]);
  await using page = await openPage(browser, `${ui.url}?context=north`);
  const reports = { context: "north", page, service: "shop/cart" };
  await expectSameStep(
    "NoReachableEndpoint",
    reports,
    /1\. (First stop the writes in west.*)\n +2\. Make the copy in east writable/,
  );
  await expectSameStep("PeerSilent", reports);
  await untilText(page, '#problems ol[start="3"]', "promote shop/cart --to east --contexts east,north");
  assert.doesNotMatch(await untilText(page, "#banner", "The pods there may still run"), /down/);
  await page.getByRole("checkbox", { name: "north" }).check();
  await untilText(page, "#what-if", /2 services would have no endpoints.*shop\/db: already so/);
  await inspectPage(page, "silent-primary");
});

test("drain counts what already fails as whatif does, and does not refuse because of it", async () => {
  const count = /^✗ Without west, for the clients in 2 clusters: 2 services would have no endpoints/;
  await awaitCommand("status --context east", 2, /PeerSilent/);
  await awaitCommand(`whatif west ${OTHERS}`, 0, count, /shop\/cart: already so/);
  await expectCommand(`drain west --local ${OTHERS}`, 0, count, /\(2 already\)/, /✓ north: west is drained/);
  await expectCommand(`undrain west ${OTHERS}`, 0);
});

test("the suggested promotion works, and a forecast gives no pods to clients without endpoints", async () => {
  const step = /Promote it: \S+ (promote .*)/;
  const printed = await expectCommand(`explain shop/cart ${OTHERS}`, 2, step);
  await expectCommand(step.exec(printed)![1]!, 0, /^1\. First stop the writes in west/);
  await expectUsedIn([east, north], "cart", "east");
  await expectCommand(`promote shop/cart --clear ${OTHERS}`, 0);
  await expectCommand(
    `whatif east ${OTHERS}`,
    2,
    /NO ENDPOINTS +shop\/cart: now east; 2 pods -> 0 \(in north\)/,
  );
});
