/** Compares what Causeway reports with what a client in a pod gets, while one fault after another is applied. */
import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import { awaitCommand, expectCommand } from "../../cli/common/expect-command.ts";
import { IMAGE } from "../harness/images.ts";
import { Shell, startShop } from "../install/user.ts";
import { seconds } from "../log.ts";
import { type ClientPod, clustersetName, DROPPED } from "../policies/workloads.ts";
import { openClusters } from "../support/test-cluster.ts";
import { Client } from "./client.ts";
import { dropAllExceptGossip, FAULTS, restartCoreDns, untilPath, untilRolledOut } from "./faults.ts";
import { ADMITTING, BLOCKING, NAMESPACE, startMasqueradedClient } from "./masquerading.ts";
import { Reports } from "./reports.ts";

const { clusters } = openClusters();
const scene = { server: clusters[0]!, client: clusters[1]! };
/**
 * The client behind masquerading connects in the other direction. So the minute until its warning passes during the other tests,
 * which read only the reports of their own client's cluster.
 */
const reversed = { server: scene.client, client: scene.server };
const shell = new Shell();
const parts = new AsyncDisposableStack();
/** The clusters are joined behind a firewall. The first test that needs a working client removes it. */
const firstFirewall = parts.use(new AsyncDisposableStack());
let client: Client;
let masqueradedClient: ClientPod;
let reports: Reports;

before(async () => {
  shell.useInThisProcess();
  await dropAllExceptGossip({ ...scene, undo: firstFirewall });
  await startShop(shell, scene.server, scene.client);
  [masqueradedClient] = await Promise.all([
    startMasqueradedClient({ ...reversed, undo: parts }),
    ...clusters.map((cluster) => shell.run(`causeway install --image ${IMAGE}`, cluster)),
  ]);
  await Promise.all([restartCoreDns(scene.client), untilRolledOut(scene.server, "shop", "orders")]);
  await scene.server.export("shop", "orders");
  for (const name of [ADMITTING, BLOCKING]) await reversed.server.export(NAMESPACE, name);
  await shell.run(`causeway join --contexts ${clusters.map(({ id }) => id).join()} --timeout 4m`);
  reports = parts.use(await Reports.open(scene.client));
  client = parts.use(new Client(scene.client));
});
after(() => parts.disposeAsync());

async function untilHealthy(): Promise<void> {
  await firstFirewall.disposeAsync();
  await reports.untilRecovered();
  await client.untilWorking();
}

test("a path that never worked is not shown as healthy", async () => {
  await client.untilFailure(0);
  await reports.untilPageShows(await reports.untilProblem(1, /^PathNotVerified east: .* verify.*timed out/));
  await expectCommand(
    "check --context west --only peers",
    1,
    /! PathNotVerified/,
    /next: .* verify --contexts/,
  );
  await expectCommand("explain shop/orders --context west", 1, /path: not verified/);
  await expectCommand("peers --context west", 1, /! path not verified/);
  await untilPath(scene.client, scene.server, "NotVerified");
});

for (const { name, apply, cause } of FAULTS) {
  test(`status, the page and an alert report that ${name}`, async (t) => {
    await untilHealthy();
    {
      const { problems: earlier } = await reports.status();
      await using undo = new AsyncDisposableStack();
      const startMs = performance.now();
      const reported = reports
        .untilProblem(2, cause)
        .then((problem) => ({ problem, atMs: performance.now() }));
      const steps = [apply({ ...scene, undo }), client.untilFailure(startMs), reported] as const;
      await Promise.allSettled(steps); // No step may outlast its test.
      const [, failedMs, { problem, atMs }] = await Promise.all(steps);
      const [alert] = await Promise.all([reports.untilAlert(problem), reports.untilPageShows(problem)]);
      t.diagnostic(await reports.untilOneCause(earlier));
      const delay = ((atMs - failedMs) / 1_000).toFixed(1);
      t.diagnostic(
        `reported ${delay} s after the first failed request: ${alert}, ${problem.code}: ${problem.message}`,
      );
    }
    const repairedMs = performance.now();
    await reports.untilRecovered();
    t.diagnostic(`the report ended ${seconds(repairedMs)} after the repair`);
  });
}

test("behind masquerading, the manual's policy admits a client, and a service that never worked is reported", async () => {
  await firstFirewall.disposeAsync();
  await masqueradedClient.untilServedBy(reversed.server, clustersetName(ADMITTING, NAMESPACE));
  assert.match(await masqueradedClient.connect(clustersetName(BLOCKING, NAMESPACE)), DROPPED);
  const silence = new RegExp(`EndpointsSilent: ${NAMESPACE}/${BLOCKING}`);
  await awaitCommand("check --context east", 1, silence, /masquerad/i, /next: .*verify .*-n bank/);
  assert.doesNotMatch(await expectCommand(`explain ${NAMESPACE}/${BLOCKING} --context east`, 1), /✓/);
  await awaitCommand(`explain ${NAMESPACE}/${ADMITTING} --context east`, 0, /✓/);
  await expectCommand(
    "verify --contexts east,west --only connect",
    0,
    /east to west +172\.30\.1\.\d \(the client's node\)/,
    /west to east +10\.20\.\S+ \(the client's pod\)/,
    /NetworkPolicies and firewalls in west must admit/,
  );
});
