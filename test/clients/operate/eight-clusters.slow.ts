import assert from "node:assert/strict";
import { mkdtempDisposableSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname } from "node:path";
import { after, type TestContext, test } from "node:test";
import type { ServiceRow } from "../../../src/http/status/service-states.ts";
import { awaitCommand, expectCommand } from "../../cli/common/expect-command.ts";
import { status } from "../../daemon/demo-clusters.ts";
import { eventually } from "../../support/eventually.ts";
import { causewayInColumns } from "../../support/run-command.ts";
import { findKubectl } from "../kubectl.ts";
import { inspectPage, openPage, startBrowser, untilText } from "../monitoring/browser.ts";
import { startUi } from "../monitoring/ui.ts";
import { contextOf, startEightClusters } from "./eight-clusters.ts";

// The tests build on each other: the last one stops a cluster.

const PROD = "--contexts */prod-*";
const MAX_LINES = 40;
const parts = new AsyncDisposableStack();
after(() => parts.disposeAsync());
const folder = parts.use(mkdtempDisposableSync(`${tmpdir()}/causeway-eight-`)).path;
const kubectl = await findKubectl();
const eight = parts.use(await startEightClusters(folder));
Object.assign(process.env, {
  KUBECONFIG: eight.userKubeconfig,
  KUBECACHEDIR: `${folder}/cache`,
  PATH: `${dirname(kubectl)}:${process.env.PATH}`,
});
const clusterOf = (id: string) => eight.clusters.find((cluster) => cluster.id === id)!;

function assertShort(t: TestContext, output: string): void {
  t.diagnostic(`\n${output}`);
  assert.ok(output.trimEnd().split("\n").length <= MAX_LINES, output);
}

async function assertStatusFitsTerminal(t: TestContext): Promise<void> {
  assertShort(
    t,
    (await causewayInColumns(100, "status", ...PROD.split(" "), "--request-timeout=100s")).stdout,
  );
}

async function readServices(options: string, code: number): Promise<readonly ServiceRow[]> {
  return JSON.parse(await expectCommand(`services ${options} -o json`, code)).services;
}

test("status with a pattern leaves out the unrelated context, and describes eight healthy clusters on one screen", async (t) => {
  const output = await awaitCommand(
    `status ${PROD}`,
    0,
    /^✓ 8 clusters of clusterset demo: all healthy\n/,
    /^ {2}- NamespaceMissing 20 services in analytics: .* \(in ap-1 and ap-2\)$/m,
    /^ {2}- \d+ services without a policy send traffic to other regions .*failover: \{default: \{\}\}/m,
    /^ {2}✓ ap-1 +ap-south-1 +7 of 7 reachable .* 180 /m,
  );
  assertShort(t, output);
  await assertStatusFitsTerminal(t);
  await expectCommand(
    "status --all-contexts",
    3,
    /^\? 9 clusters of clusterset demo: 8 healthy, 1 without an answer\n {2}\? sandbox: /,
  );
  const { clusters } = JSON.parse(await expectCommand(`status ${PROD} -o json`, 0));
  assert.equal(clusters.length, 8);
  assert.equal(clusters[0].problems.length, 20);
});

test("check prints each finding of eight clusters once, and a repair for each cluster that needs it", async (t) => {
  const output = await expectCommand(`check --only services ${PROD}`, 0, /^✓ 8 clusters: all healthy\n/);
  assertShort(t, output);
  assert.equal(output.match(/NamespaceMissing/g)?.length, 1);
  assert.equal(output.match(/NotImportedEverywhere: 20 services in analytics: /g)?.length, 1);
  for (const id of ["ap-1", "ap-2"])
    assert.ok(output.includes(`kubectl --context ${contextOf(id)} create namespace analytics\n`), id);
});

test("services shows what is shared where with one context, and with several also what is not imported", async (t) => {
  const output = await expectCommand(
    "services",
    0,
    /^SERVICE +ap-1 +ap-2 +eu-1 +eu-2 +eu-3 +us-1 +us-2 +us-3 +STATE$/m,
    /^shop\/db +\. +\. +2 +\. +\. +\. +\. +\. +no standby$/m,
    /^shop\/cart +\. +\. +\. +\. +4 +4 +\. +4 +normal$/m,
    /^✓ 200 services in 8 clusters: 0 not normal, 10 without a standby$/m,
  );
  assert.equal(output.match(/^[a-z]+\/[a-z]+ /gm)?.length, 200);
  assertShort(t, await expectCommand(`services -n analytics ${PROD}`, 0, /^analytics\/db +N +N /m));
  const lacking = await readServices(`${PROD} --only no-standby`, 0);
  assert.deepEqual(
    lacking.map(({ service }) => service.split("/")[1]),
    Array.from({ length: 10 }, () => "db"),
  );
  await expectCommand("services -n shpo", 3, /did you mean shop\?/);
});

test("whatif sums up the loss of a region, and lists each service once", async (t) => {
  const output = await expectCommand(
    `whatif region:eu-west-1 ${PROD}`,
    2,
    /^✗ Without region:eu-west-1, for the clients in 8 clusters: \d+ services would have no endpoints/,
    /NO ENDPOINTS +shop\/queue: .* -> 0$/m,
  );
  assertShort(t, output);
  assert.equal(output.match(/shop\/queue/g)?.length, 1);
});

test("explain says that a name in cluster.local does not reach the other clusters", async (t) => {
  t.diagnostic(
    await expectCommand("explain cart.shop.svc.cluster.local", 2, /cart\.shop\.svc\.clusterset\.local/),
  );
});

test("drain with a pattern names the contexts, and services marks the drained cluster", async (t) => {
  const cart = `us-1 --service shop/cart ${PROD}`;
  assertShort(
    t,
    await expectCommand(`drain ${cart}`, 0, /^Contexts that match \*\/prod-\*:\n( {2}arn:.*\n){8}/m),
  );
  await expectCommand("services --only not-normal", 0, /STATE\nshop\/cart .* 4 +4D +\. +4 +moved\n\n/);
  await expectCommand(`undrain ${cart}`, 0);
});

test("status and the page name a dead cluster, and never show its last state as current", async (t) => {
  const dead = clusterOf("us-1");
  await using ui = await startUi(eight.userKubeconfig, ["*/prod-*"]);
  await using browser = await startBrowser();
  await using page = await openPage(browser, `${ui.url}?context=${contextOf("eu-1")}`);
  await untilText(page, "#banner", "Healthy: 8 clusters, 200 services");
  await untilText(page, "#services tbody tr", /^analytics\/db(.*not imported){2}/s);
  assert.equal(await page.locator("#services tbody tr").count(), 50);
  await inspectPage(page, "eight-healthy");

  // A stopped process lets requests hang, as a lost cluster does.
  dead.daemon.kill("SIGSTOP");
  await untilText(page, "h1", /^No daemon answers in us-1\. Requests from eu-1 to /);
  await untilText(page, "#connections tbody tr", /^us-1.*no answer/s);
  await untilText(page, "#banner", "No daemon in us-1 answers");
  await untilText(page, "#services tbody tr", /^media\/db.*failed/s);
  await inspectPage(page, "eight-stopped");

  dead.daemon.kill("SIGKILL");
  for (const cluster of eight.clusters.filter((each) => each !== dead))
    await eventually(`${cluster.id} has lost us-1`, async () =>
      (await status(cluster)).peers.some(({ verdict }) => verdict === "unreachable"),
    );
  const output = await expectCommand(
    `status ${PROD}`,
    2,
    /^✗ 8 clusters of clusterset demo: 7 critical, 1 without an answer\. Requests from .* to \S+\/db/,
    /PeerSilent us-1: unreachable since/,
  );
  assertShort(t, output);
  assert.equal(output.match(/PeerSilent/g)?.length, 1);
  await assertStatusFitsTerminal(t);
  assertShort(t, await expectCommand(`services -n media ${PROD}`, 2, /^media\/db .* 2F .*✗ failing$/m));
});
