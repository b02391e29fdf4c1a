/** Follows the page "Make an application fail over" on the demo, in another namespace. Each test continues from the one before. */
import assert from "node:assert/strict";
import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { test } from "node:test";
import { PROJECT } from "../../../deploy/release/project.ts";
import { reportNamespace } from "../../../src/cli/inspect/namespace-report.ts";
import { Kubectl } from "../../../src/cli/kubectl.ts";
import { awaitCommand, expectCommand } from "../../cli/common/expect-command.ts";
import { service, workload } from "../../cli/export/objects.ts";
import { causeway } from "../../support/run-command.ts";
import { matchesSample } from "../../support/samples.ts";
import { blocksOf, runInShell } from "../documents.ts";
import { findKubectl } from "../kubectl.ts";
import { useDemo } from "./demo.ts";

// With slow heartbeats and a long Lease, a busy machine causes no failure that the commands would report.
const { demo, folder, kubectl } = await useDemo({
  settings: { gossip: { heartbeatMs: 10_000 }, replica: { leaseMs: 60_000, renewMs: 40_000 } },
});
const PAGE = readFileSync(`${PROJECT}deploy/manual/guide/application.md`, "utf8").replaceAll("shop", "store");
const [FIRST = "", KEEP_LOCAL = "", FROM_GIT = ""] = blocksOf(PAGE, "console");
const IN_EAST = "--context east -n store";
const APPLICATION = [
  { apiVersion: "v1", kind: "Namespace", metadata: { name: "shop" } },
  ...["cart", "frontend"].flatMap((name) => [service(name), workload("Deployment", name)]),
  service("redis", {}, { ports: [{ port: 6379 }] }),
  workload("Deployment", "redis"),
];

function listOf(items: readonly object[], namespace = "store"): string {
  return JSON.stringify({ apiVersion: "v1", kind: "List", items }).replaceAll("shop", namespace);
}

async function run(commands: string): Promise<string> {
  const setup = `export KUBECONFIG=${demo.kubeconfig} PATH="${PROJECT}src/cli:$PATH"\n`;
  return runInShell(folder, await findKubectl(), setup + commands.replaceAll(/^\$ /gm, ""));
}

/** Runs the commands of kubectl that a command has printed. */
async function runAdvice(output: string): Promise<void> {
  const commands = output.match(/^ {2}kubectl --context .*/gm);
  assert.ok(commands, output);
  await run(commands.join("\n"));
}

test("export --attach attaches an application in both clusters, and its advice ends the warning about Redis", async () => {
  for (const context of ["east", "west"])
    await kubectl.ok(`--context ${context} apply -f -`, [], { input: listOf(APPLICATION) });
  const [command = "", ...sample] = FIRST.split("\n");
  const output = await expectCommand(
    command.replace("$ kubectl causeway ", ""),
    0,
    /Do not export the clients/,
  );
  assert.ok(matchesSample(sample.join("\n"), output), output);
  await awaitCommand(
    `status ${IN_EAST}`,
    1,
    /NotAttached .*store\/redis/,
    /store\/cart +cart +traffic goes to east, with west in reserve/,
    /store\/frontend +frontend +traffic goes to east, with west in reserve/,
  );
  await runAdvice(output);
  await awaitCommand("status --contexts east,west -n store", 0);
  await kubectl.fails(`${IN_EAST} get serviceexport redis`);
  await expectCommand("uninstall --context east --dry-run", 0, /store\/cart, store\/frontend/);
});

test("the objects of the namespace show which Services it attaches, without the daemon", async () => {
  await using client = new Kubectl("east");
  const { attachedServices = [] } = await reportNamespace(client, "store");
  assert.deepEqual(
    attachedServices.map(({ name }) => name),
    ["store/cart", "store/frontend"],
  );
});

test("a Service that is added later is reported until the repeated command exports it", async () => {
  const input = listOf([service("checkout"), workload("Deployment", "checkout")]);
  await kubectl.ok("--context east apply -f -", [], { input });
  await awaitCommand(
    `status ${IN_EAST}`,
    1,
    /NotAttached .*store\/checkout/,
    /keep it local .*, or export it/,
  );
  await expectCommand(`export --all --attach ${IN_EAST}`, 0, /attaches cart, checkout, frontend$/m);
  // No other cluster exports it, so it has no added slice.
  const name = "checkout.store.svc.cluster.local";
  await awaitCommand(`explain ${name} --context east`, 0, /Service store\/checkout is attached to checkout/);
});

test("the page's commands keep the clients of a database local", async () => {
  await run(KEEP_LOCAL.replaceAll("kubectl", "kubectl --context east"));
  await awaitCommand("explain cart.store.svc.cluster.local --context east", 1, /reaches no other cluster/);
  await expectCommand(`export --all --attach ${IN_EAST}`, 0, /store attaches frontend$/m);
});

test("export --all without --attach still selects a Service whose usual name stays local", async () => {
  await expectCommand(`export --all --dry-run ${IN_EAST}`, 0, /name: cart$/m, /name: checkout$/m);
});

test("export --attach refuses to attach an exported Service that it leaves out, until that is marked", async () => {
  const inBank = "--context east -n bank";
  const objects = [
    ...APPLICATION,
    service("mail", { labels: { tier: "web" } }),
    service("db"),
    workload("StatefulSet", "db"),
  ];
  await kubectl.ok("--context east apply -f -", [], { input: listOf(objects, "bank") });
  await expectCommand(`export cart db ${inBank}`, 0);
  await expectCommand(
    `export --all --attach ${inBank}`,
    2,
    /would also attach these exported Services: db\n/,
  );
  const { code, stderr } = await causeway(...`export -l tier=web --attach ${inBank}`.split(" "));
  assert.deepEqual([code, /these exported Services: (.*)/.exec(stderr)?.[1]], [2, "cart, db"]);
  await kubectl.fails(`${inBank} get serviceexport mail`);
  await runAdvice(stderr);
  await expectCommand(
    `export -l tier=web --attach --dry-run ${inBank}`,
    0,
    /name: mail/,
    /annotate their Namespace/,
  );
  assert.doesNotMatch(await kubectl.ok("--context east get namespace bank -o yaml"), /causeway\.dev\/attach/);
  await expectCommand(
    `export -l tier=web --attach ${inBank}`,
    0,
    /skipped bank\/frontend, because the selector does not match it/,
    /bank attaches mail$/m,
    /annotate service frontend redis causeway.dev\/attach=false/,
  );
});

test("the page's lines for Git attach the application in a third cluster, and export no marked Service", async () => {
  for (const name of ["base", "store"]) mkdirSync(`${folder}/${name}`);
  const withClient = [...APPLICATION, service("checkout"), workload("Deployment", "checkout")];
  writeFileSync(`${folder}/base/application.json`, listOf(withClient));
  writeFileSync(`${folder}/base/kustomization.yaml`, "resources: [application.json]\n");
  const marked = blocksOf(PAGE, "yaml")[0]!.replace(
    /^.*name: redis}\n.*/m,
    (patch) => `${patch}\n${patch.replaceAll("redis", "checkout")}`,
  );
  writeFileSync(`${folder}/store/kustomization.yaml`, marked);
  await run(`${FROM_GIT}\n${FROM_GIT}\nkubectl --context north apply -k store`);
  const exports = await kubectl.ok("--context north -n store get serviceexports -o name");
  assert.deepEqual(exports.match(/(?<=\/).*/g), ["cart", "frontend"]);
  await awaitCommand(
    "status --context north -n store",
    0,
    /store\/frontend +frontend +traffic goes to north, with east.*west in reserve/,
  );
});
