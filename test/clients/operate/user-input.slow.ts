/** A user's kubeconfig and kuberc, with three clusters that are not joined at first. The tests build on each other. */
import assert from "node:assert/strict";
import { mkdirSync, mkdtempDisposableSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname } from "node:path";
import { after, test } from "node:test";
import { parse } from "yaml";
import { untilDaemonsReady } from "../../../src/demo/ready.ts";
import { seedExample } from "../../../src/demo/seed.ts";
import { awaitCommand, expectCommand } from "../../cli/common/expect-command.ts";
import { eventually } from "../../support/eventually.ts";
import { KUBERC_HOME } from "../../support/kuberc.ts";
import { ShellCommand } from "../../support/shell.ts";
import { startDemoOnFreePorts } from "../../support/start-demo.ts";
import { findKubectl, Kubectl } from "../kubectl.ts";

const FIRST_PORT_BASE = 11_700;
const parts = new AsyncDisposableStack();
after(() => parts.disposeAsync());
const folder = parts.use(mkdtempDisposableSync(`${tmpdir()}/causeway-input-`)).path;
const program = await findKubectl();
const places = ["prod-eu", "prod-us", "preprod"].map((id) => ({
  id,
  region: "eu",
  zones: ["eu-a"],
  examples: [],
}));
// With slow heartbeats and a long Lease, a busy machine causes no failure that the commands would report.
const settings = { gossip: { heartbeatMs: 10_000 }, replica: { leaseMs: 60_000, renewMs: 40_000 } };
const demo = parts.use(
  await startDemoOnFreePorts(FIRST_PORT_BASE, { folder, places, settings, isSeparate: true }),
);
await untilDaemonsReady(demo, new AbortController().signal);
for (const { api } of demo.clusters) seedExample(api.storage, "namespace");
const { storage } = demo.clusters[0]!.api;

// Two more contexts of prod-eu: one with another URL and namespace, and one whose login has expired.
const config = parse(readFileSync(demo.kubeconfig, "utf8"));
const [{ context }] = config.contexts;
const [{ cluster }] = config.clusters;
config.clusters.push({ name: "direct", cluster: { ...cluster, server: `${cluster.server}/` } });
config.users.push({ name: "expired", user: { token: "expired" } });
config.contexts.push(
  { name: "shop/prod-eu", context: { ...context, cluster: "direct", namespace: "shop" } },
  { name: "old/prod-eu", context: { ...context, user: "expired" } },
);
config.contexts[2].name = "preprod,eu";
const KUBECONFIG = `${folder}/user.kubeconfig`;
writeFileSync(KUBECONFIG, JSON.stringify(config));
Object.assign(process.env, {
  KUBECONFIG,
  KUBECACHEDIR: `${folder}/cache`,
  PATH: `${dirname(program)}:${process.env.PATH}`,
});
const kubectl = new Kubectl(program, KUBECONFIG, folder);
const onTerminal = (line: string) => new ShellCommand(`src/cli/causeway ${line}`, { hasTerminal: true });

test("this kubectl obeys the kuberc under which all tests run Causeway's commands", async () => {
  const environment = { HOME: KUBERC_HOME };
  assert.match(await kubectl.fails("get --raw=/version", [], { environment }), /--raw/);
  assert.match(await kubectl.ok("delete namespace shop", [], { environment }), /cancelled/);
  const input = "{apiVersion: v1, kind: Namespace, metadata: {name: dry}}";
  assert.match(
    await kubectl.ok("apply --server-side -f -", [], { environment, input: `---\n${input}` }),
    /dry run/,
  );
});

test("a command in a test's shell gets that kuberc, and hides it from kubectl", async () => {
  mkdirSync(`${folder}/spy`);
  writeFileSync(`${folder}/spy/kubectl`, '#!/bin/sh\necho "$HOME $KUBERC" >&2\nexit 1\n', { mode: 0o755 });
  using status = new ShellCommand(`PATH=${folder}/spy:$PATH src/cli/causeway status`);
  await status.ended();
  assert.ok(status.output.includes(`${KUBERC_HOME} off`), status.output);
});

test("kubectl gets ~/.kube/kuberc with its policy for logins and without its defaults, and no copy is left", async () => {
  const home = `${folder}/home`;
  for (const name of [".kube", "tmp"]) mkdirSync(`${home}/${name}`, { recursive: true });
  writeFileSync(
    `${home}/.kube/kuberc`,
    `${readFileSync(`${KUBERC_HOME}/.kube/kuberc`, "utf8")}credentialPluginPolicy: DenyAll\n`,
  );
  writeFileSync(
    `${home}/kubectl`,
    `#!/bin/sh\ncat "\${KUBERC:-/dev/null}" >> ${home}/seen\nexec ${program} "$@"\n`,
    {
      mode: 0o755,
    },
  );
  const env = {
    ...process.env,
    HOME: home,
    NODE_OPTIONS: "",
    TMPDIR: `${home}/tmp`,
    PATH: `${home}:${process.env.PATH}`,
  };
  using status = new ShellCommand("src/cli/causeway status --request-timeout 100s", { env });
  assert.equal(await status.ended(), 0, status.output);
  assert.match(readFileSync(`${home}/seen`, "utf8"), /"credentialPluginPolicy":"DenyAll"/);
  assert.deepEqual(
    readdirSync(`${home}/tmp`).filter((name) => name.startsWith("causeway-")),
    [],
  );
});

test("status counts each cluster once, and suggests a join that works with a comma in a context's name", async () => {
  const output = await awaitCommand(
    "status --all-contexts",
    0,
    /^- 3 clusters of clusterset \w+: not joined with each other$/m,
    /share no services: preprod; prod-eu; prod-us$/m,
    /Using context prod-eu, and skipping .*old\/prod-eu.* of the same cluster/,
  );
  using join = onTerminal(`${/join --contexts .*/.exec(output)![0]} --dry-run`);
  assert.equal(await join.ended(), 0, join.output);
  assert.match(join.output, /for context "preprod,eu"/);
});

test("a context that the user has named reports its expired login", async () => {
  await expectCommand("status --contexts old/prod-eu,prod-eu", 3, /old\/prod-eu: .*log in again/);
});

test("a service without a namespace needs -n if the contexts of its cluster have different ones", async () => {
  await expectCommand("export orders --contexts *prod-eu", 2, /different namespaces .*: name one with -n/);
});

test("join asks on a terminal only for a new cluster that a pattern has added", async () => {
  await expectCommand("join --contexts *prod-eu", 2, /lead to one cluster/);
  using named = onTerminal("join --contexts prod-eu,prod-us");
  assert.equal(await named.ended(), 0, named.output);
  using declined = onTerminal("join --contexts 'p*'");
  await declined.answer(/others:\n {2}preprod \(context preprod,eu\)\nTrust them\? \[y\/N\]/, "\n");
  assert.equal(await declined.ended(), 2);
  assert.doesNotMatch(await kubectl.ok("get csm -o name"), /preprod/);
  using confirmed = onTerminal("join --contexts 'p*' --yes");
  assert.equal(await confirmed.ended(), 0, confirmed.output);
  await awaitCommand("status --contexts p*", 0, /^✓ 3 clusters .*: all healthy/);
});

test("verify -n deletes its test pods, and keeps the namespace's own objects and those of another run", async () => {
  for (const name of ["orders", "orders-export"]) seedExample(storage, name);
  await kubectl.ok("-n shop label service orders causeway.dev/verify=causeway-verify-0");
  await expectCommand("verify -n shop --only dns --contexts prod-*", 0, /The test pods were deleted/);
  await eventually(async () => {
    const names = await kubectl.ok("-n shop get pods,services,serviceexports,failoverpolicies -o name");
    assert.doesNotMatch(names, /causeway-verify/);
    assert.match(names, /^pod\/orders.*^service\/orders$.*^serviceexport\S+\/orders$/ms);
  });
});

test("drain works with several contexts of a cluster, and the reports show its reason as it was typed", async () => {
  for (const name of ["orders", "orders-export"]) seedExample(demo.clusters[1]!.api.storage, name);
  await awaitCommand("whatif prod-eu", 0, /shop\/orders/);
  await expectCommand("drain prod-eu --contexts *prod-* --reason Köln", 0);
  for (const line of ["explain shop/orders", "status"]) await awaitCommand(line, 0, /: Köln/);
  await expectCommand("undrain prod-eu", 0);
});

test("services lists an export whose Service was deleted", async () => {
  await kubectl.ok("--context prod-us -n shop delete serviceexport orders");
  await kubectl.ok("-n shop delete service orders");
  await awaitCommand("services --only not-normal", 1, /^shop\/orders +\. +N +\. +! warning/m);
});

test("different values of --service are refused, and a later --context wins", async () => {
  await expectCommand("drain prod-eu --service shop/a --service shop/b", 3, /--service takes one value/);
  await awaitCommand("status --context mars --context prod-us", 0, /^✓ prod-us/);
});
