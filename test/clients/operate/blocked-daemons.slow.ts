/**
 * Tests what is reported about daemons that cannot reach a member or their API server. The clusters are not joined at first, and each test
 * depends on the tests before it.
 */
import assert from "node:assert/strict";
import { mkdtempDisposableSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname } from "node:path";
import { after, test } from "node:test";
import { parse } from "yaml";
import type { RunningCluster } from "../../../src/demo/demo.ts";
import { DEMO_HOST } from "../../../src/demo/ports.ts";
import { untilDaemonsReady } from "../../../src/demo/ready.ts";
import type { Overview } from "../../../src/http/page/overview.ts";
import { httpGet } from "../../../src/runtime/http-get.ts";
import { awaitCommand, expectCommand } from "../../cli/common/expect-command.ts";
import { eventually } from "../../support/eventually.ts";
import { causeway } from "../../support/run-command.ts";
import { startDemoOnFreePorts } from "../../support/start-demo.ts";
import { findKubectl, Kubectl } from "../kubectl.ts";
import { CONTEXTS, untilUndisturbed } from "./demo.ts";
import { cutLinks } from "./primaries.ts";

const FIRST_PORT_BASE = 17_300;
const parts = new AsyncDisposableStack();
after(() => parts.disposeAsync());
const folder = parts.use(mkdtempDisposableSync(`${tmpdir()}/causeway-blocked-`)).path;
const program = await findKubectl();
const settings = { gossip: { heartbeatMs: 2_000 } };
const demo = parts.use(
  await startDemoOnFreePorts(FIRST_PORT_BASE, { folder, settings, isSeparate: true, hasLinks: true }),
);
await untilDaemonsReady(demo, new AbortController().signal);
Object.assign(process.env, {
  KUBECONFIG: demo.kubeconfig,
  KUBECACHEDIR: `${folder}/cache`,
  PATH: `${dirname(program)}:${process.env.PATH}`,
});
const kubectl = new Kubectl(program, demo.kubeconfig, folder);
const [east, west] = demo.clusters as [RunningCluster, RunningCluster, RunningCluster];

async function readRoute({ ports }: RunningCluster, path: string, accept: string): Promise<string> {
  const url = `http://${DEMO_HOST}:${ports.http}/${path}`;
  return (await httpGet(url, new AbortController().signal, { accept })).body;
}

async function readPage(cluster: RunningCluster): Promise<Overview> {
  return JSON.parse(await readRoute(cluster, "page/overview", "application/json"));
}

test("a member without an address is information, and status --wait does not wait for it", async () => {
  const identity = parse(await expectCommand("identity --context north", 0));
  delete identity.spec.addresses;
  writeFileSync(`${folder}/north.json`, JSON.stringify(identity));
  await kubectl.ok(`--context east apply -f ${folder}/north.json`);
  await awaitCommand(
    "status --wait --context east",
    0,
    /0 of 1 peer reachable/,
    /- north has never connected/,
  );
  assert.match((await readPage(east)).headline.sentences.join(), /north has never connected/);
  await kubectl.ok("--context east delete clustersetmember north");
  await awaitCommand("status --context east", 0, /no other members/);
});

test("status --wait waits for the first dial of a new member, and reports its error", async () => {
  using _cut = cutLinks(folder, "east-west");
  writeFileSync(`${folder}/west.yaml`, await expectCommand("identity --context west", 0));
  await kubectl.ok(`--context east apply -f ${folder}/west.yaml`);
  await expectCommand("status --wait --timeout 2s --context east", 1, /^! east/m, /west.* never connected/);
  await awaitCommand("status --context east", 1, /PeerNotFound .*west.* never connected/);
});

test("join, status and peers show members that accept each other and have never connected", async () => {
  using _cut = cutLinks(folder, "east-west");
  const both = "--contexts east,west";
  const error = /127\.0\.0\.1:\d+: (?!no answer yet)\w/.source;
  await expectCommand(
    `join ${both} --timeout 2s`,
    1,
    new RegExp(`east is not connected to west: .*${error}`),
  );
  const status = await awaitCommand(`status ${both}`, 1, /east.* never connected/, /west.* never connected/);
  assert.doesNotMatch(status, /do not know each other|causeway join/);
  const peers = await expectCommand(
    `peers ${both}`,
    0,
    new RegExp(`^east +west +! never connected .*${error}`, "m"),
  );
  assert.doesNotMatch(peers, /not joined/);
  await expectCommand("explain shop/db --context east", 2, /west has never connected/);
});

test("the reports about traffic say so while a daemon cannot reach its API server", async () => {
  await expectCommand(`join ${CONTEXTS}`, 0);
  await untilUndisturbed(demo);
  {
    using _outage = west.api.faults.add({ userAgent: "causeway" }, { kind: "drop" });
    west.api.faults.dropConnections();
    await kubectl.ok("--context east -n shop rollout restart deployment cart");
    await kubectl.ok("--context east -n shop rollout status deployment cart");
    const status = await awaitCommand(
      "status --services --context west",
      2,
      /ApiUnavailable/,
      /\(not confirmed\)/,
    );
    assert.doesNotMatch(status, /still answers/);
    const unwritten = /cannot write .*ApiUnavailable/;
    await expectCommand(
      "explain shop/cart --context west",
      1,
      /^! west/,
      unwritten,
      /should go to/,
      /Next, repair the API/,
    );
    await expectCommand("services --context west", 2, /^shop\/cart .*not confirmed in west/m);
    await expectCommand("whatif north --context west", 0, /^! west/, unwritten);
    await expectCommand(`drain north ${CONTEXTS} --dry-run`, 0, unwritten);
    await expectCommand(`undrain north ${CONTEXTS}`, 0, /^! west: north is not drained/m, unwritten);
    await expectCommand(`game-day north ${CONTEXTS} --only drain`, 0, unwritten);
    assert.partialDeepStrictEqual((await readPage(west)).services, [
      { level: "warning", detail: "Not confirmed" },
    ]);
    assert.match(await readRoute(west, "explain/shop/cart", "text/plain"), unwritten);
    await expectCommand("explain shop/cart --context east", 0, /^✓ east/);
  }
  await awaitCommand("explain shop/cart --context west", 0, /^✓ west/, /goes to/);
});

test("the warning about the relayed data of a removed cluster ends when the relay has removed it too", async () => {
  west.daemon.kill("SIGKILL");
  await awaitCommand("status --context east", 1, /PeerSilent west: unreachable/);
  await kubectl.ok("--context east delete clustersetmember west");
  const relayed = /UntrustedAuthority north: It relays data of west/;
  const advice = /If you have removed it, delete its ClusterSetMember in all other clusters/;
  await awaitCommand("status --context east", 1, relayed, advice);
  const { stdout: findings } = await causeway("check", "--contexts=east,north");
  assert.match(findings, advice);
  assert.match(findings, /causeway peers -o wide --context north/);
  assert.doesNotMatch(findings, /causeway join --contexts east,north/);
  await kubectl.ok("--context north delete clustersetmember west");
  await eventually(async () => {
    const { stdout } = await causeway("status", "--context=east");
    assert.match(stdout, /1 of 1 peer reachable/);
    assert.doesNotMatch(stdout, /UntrustedAuthority north/);
  });
  const trusted = "--for=condition=Trusted --timeout=60s";
  await kubectl.ok(`--context east wait clustersetmember north ${trusted}`);
});
