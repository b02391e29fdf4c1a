/** Follows the advice of runbooks, pages and messages in the situations in which it is given. The last tests stop west's daemon. */
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { PROJECT } from "../../../deploy/release/project.ts";
import type { RunningCluster } from "../../../src/demo/demo.ts";
import { awaitCommand, expectCommand } from "../../cli/common/expect-command.ts";
import { commandsInPage } from "../../cli/suggested-commands.ts";
import { RUNBOOKS } from "../../deploy/runbooks.ts";
import { causeway } from "../../support/run-command.ts";
import { blocksOf, runInShell } from "../documents.ts";
import { findKubectl } from "../kubectl.ts";
import { CONTEXTS, untilUndisturbed, useDemo } from "./demo.ts";

const { demo, folder, kubectl } = await useDemo({
  settings: { gossip: { heartbeatMs: 10_000 }, replica: { leaseMs: 60_000, renewMs: 40_000 } },
});
const [, west] = demo.clusters as [RunningCluster, RunningCluster];

/** Runs the command with which a line of the output ends. */
function follow(printed: string, code: number, ...patterns: readonly RegExp[]): Promise<string> {
  const [, line] = /: src\/cli\/causeway (.*)$/m.exec(printed) ?? assert.fail(`No command in:\n${printed}`);
  return expectCommand(line!, code, ...patterns);
}

test("the commands with which the runbooks move traffic work in the cluster that has the alert", async () => {
  const all = [...RUNBOOKS.values()].flatMap(commandsInPage).map((words) => words.join(" "));
  const moving = new Set(all.filter((line) => /^(drain|undrain|pause|resume)\b/.test(line)));
  assert.ok(moving.size >= 5);
  for (const line of moving) {
    const printed = await expectCommand(line, 0);
    if (!line.startsWith("drain")) continue;
    await awaitCommand(
      "explain shop/cart",
      0,
      /goes to (east|own cluster)[^,]*(, because west.*)?$/m,
      /west is drained/,
    );
    await follow(printed, 0, /is not drained/);
    await untilUndisturbed(demo);
  }
});

test("drain ends with reconnect, and does not run it", async () => {
  const drain = async (flags: string, ...patterns: readonly RegExp[]) =>
    expectCommand(`drain west ${flags}`, 0, /^Open connections to west stay.* docs clients$/m, ...patterns);
  const printed = await drain(CONTEXTS, /^Next, move the open connections:$/m);
  assert.equal(printed.trimEnd().split("\n").at(-1), `  src/cli/causeway reconnect west ${CONTEXTS}`);
  await awaitCommand(`reconnect west ${CONTEXTS} --dry-run`, 1, /^ +shop\/cart +cart +2 +east 2 /m);
  assert.doesNotMatch(await kubectl.ok("--context west -n shop get deployment cart -o json"), /restartedAt/);
  const { openConnections } = JSON.parse(await expectCommand(`drain west ${CONTEXTS} -o json`, 0));
  assert.deepEqual(openConnections.restarts, { deployments: ["shop/cart"], others: [] });
  {
    using _forbidden = west.api.faults.add(
      { resource: "deployments.apps", verbs: ["list"] },
      { kind: "answer", code: 403 },
    );
    await drain(
      "--context west",
      /^Next, once status in east and north shows the drain.*\n.* reconnect west/m,
    );
  }
  assert.doesNotMatch(await drain("--local --context east", /north: this drain does not apply/), /reconnect/);
  // East keeps half of the new connections, so `reconnect` would refuse to restart its pods.
  assert.doesNotMatch(await expectCommand(`undrain west ${CONTEXTS}`, 0), /reconnect/);
  await untilUndisturbed(demo);
});

test("undrain ends with reconnect for a cluster that some clients leave", async () => {
  const policy = [`${PROJECT}deploy/examples/cart-failover.yaml`];
  await kubectl.ok("--context west apply -f", policy);
  await expectCommand(`drain west ${CONTEXTS}`, 0);
  const printed = await expectCommand(`undrain west ${CONTEXTS}`, 0, /^Next, once the failback to west has/m);
  assert.equal(printed.trimEnd().split("\n").at(-1), `  src/cli/causeway reconnect east ${CONTEXTS}`);
  await kubectl.ok("--context west delete -f", policy);
  await untilUndisturbed(demo);
});

test("status, check and explain name a policy whose selector matches nothing, and stay healthy", async (t) => {
  const policy = {
    apiVersion: "causeway.dev/v1alpha1",
    kind: "FailoverPolicy",
    metadata: { name: "web", namespace: "shop" },
    spec: { targetRef: { selector: { matchLabels: { app: "cart" } } } },
  };
  await kubectl.ok("apply -f -", [], { input: JSON.stringify(policy) });
  t.after(() => kubectl.ok("-n shop delete failoverpolicy web"));
  for (const line of ["status", "status -n shop", "check --only services", "explain shop/cart"])
    await awaitCommand(line, 0, /- NoServiceImport:? FailoverPolicy shop\/web: .*exportedLabels/);
});

test("explain leads from a name that fails to one that works", async (t) => {
  t.after(() => kubectl.ok("-n shop delete serviceexport orders"));
  await follow(await expectCommand("explain shop/orders", 2), 0, /exported shop\/orders/);
  await awaitCommand("explain orders.shop.svc.clusterset.local --context north", 0, /goes to east/);
  await expectCommand("explain orders.shop.svc.cluster.local --context north", 2, /does not resolve/);
  await expectCommand("explain orders.shop.svc.cluster.local", 1, /reaches no other cluster/);
});

test("the repair that check prints deletes our ServiceExport, although another API group has the same kind", async (t) => {
  const group = "application-networking.k8s.aws";
  const theirs = `serviceexports.${group}`;
  const apply = (object: object) => kubectl.ok("apply -f -", [], { input: JSON.stringify(object) });
  await apply({
    apiVersion: "apiextensions.k8s.io/v1",
    kind: "CustomResourceDefinition",
    metadata: { name: theirs },
    spec: {
      group,
      scope: "Namespaced",
      names: { kind: "ServiceExport", plural: "serviceexports", singular: "serviceexport" },
      versions: [
        { name: "v1alpha1", served: true, storage: true, schema: { openAPIV3Schema: { type: "object" } } },
      ],
    },
  });
  t.after(async () => {
    await kubectl.ok(`delete crd ${theirs}`);
    await kubectl.ok("api-resources"); // Renews kubectl's cache.
    await kubectl.ok("-n shop delete service alias");
  });
  await kubectl.ok("-n shop create service externalname alias --external-name db.example.com");
  for (const apiVersion of [`${group}/v1alpha1`, "multicluster.x-k8s.io/v1alpha1"])
    await apply({ apiVersion, kind: "ServiceExport", metadata: { name: "alias", namespace: "shop" } });
  const found = await kubectl.ok("-n shop get serviceexport alias -o name");
  assert.equal(found.trim(), `serviceexport.${group}/alias`, "the name without a group means their object");

  const printed = await awaitCommand("check --only services", 1, /InvalidServiceType/);
  const [, repair = ""] = /repair: +kubectl (.* delete .*)/.exec(printed) ?? assert.fail(printed);
  await kubectl.ok(repair);
  assert.match(await kubectl.fails("-n shop get serviceexports.multicluster.x-k8s.io alias"), /NotFound/);
  await kubectl.ok(`-n shop get ${theirs} alias`);
});

test("export --selector exports what it finds, although one cluster has only clients", async () => {
  await kubectl.ok("--context west -n shop label service cart tier=shared");
  await expectCommand(
    `export -l tier=shared -n shop ${CONTEXTS}`,
    0,
    /west: shop\/cart is already/,
    /- north: No Service matches/,
  );
  await expectCommand(`export -l tier=none -n shop ${CONTEXTS}`, 2, /No Service matches/);
});

test("join says how to start the demo for it", async () => {
  await expectCommand("join --contexts east,west", 2, /start it with: npm start -- --separate/);
});

test("status and explain warn while unchecked endpoints get traffic in a cluster whose daemon stays away", async () => {
  await expectCommand("pause --context west", 0);
  await west.daemon[Symbol.asyncDispose]();
  const warning = /! PeerSilent west: Its daemon shut down .* shop\/cart still goes there/;
  await awaitCommand("status --context north", 1, /^! north: Requests from north to west may fail/, warning);
  await expectCommand("explain shop/cart --context north", 1, warning);
});

test("the policy to which drain refers takes one service out of a cluster without a daemon", async () => {
  await expectCommand(
    `drain west --service shop/cart ${CONTEXTS}`,
    3,
    /give west weight 0 .* docs service-rules/,
  );
  const page = readFileSync(`${PROJECT}deploy/runbooks/service-rules.md`, "utf8");
  const [copy, weight, , restore = ""] = blocksOf(page, "sh");
  const setup = `export KUBECONFIG=${demo.kubeconfig} PATH="${PROJECT}src/cli:$PATH"\n`;
  const run = async (lines: string) => runInShell(folder, await findKubectl(), setup + lines);
  await run(`${copy}${weight?.replace(/^kubectl causeway .*/m, "")}`);
  await awaitCommand("explain shop/cart --context north", 0, /goes to east/, /^ {2}west: .*weight 0/m);
  await run(restore);
});

test("drain gives the command that takes a whole cluster out without its daemon", async () => {
  const { stderr } = await causeway("drain", "west", "--for=1h", "--reason=lost", ...CONTEXTS.split(" "));
  await follow(
    stderr.split("\n").at(-2)!,
    0,
    /north: west is drained until .* \(only for local clients\): lost/,
  );
});

test("resume removes the pause of a cluster without a daemon", async () => {
  await expectCommand("resume --context west", 3, /No pause is set now/);
  assert.equal(await kubectl.ok("--context west get csm west -o jsonpath={.spec.pause}"), "");
});
