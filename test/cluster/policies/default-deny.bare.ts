/** Installs and uses Causeway where each namespace but kube-system has a NetworkPolicy that denies all connections. */
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { before, test } from "node:test";
import { parse } from "yaml";
import { expectCommand } from "../../cli/common/expect-command.ts";
import { findHelm, render } from "../../clients/charts/helm.ts";
import { allYamlOf } from "../../clients/documents.ts";
import { readManual } from "../../clients/install/manual.ts";
import { causeway } from "../../support/run-command.ts";
import { IMAGE } from "../harness/images.ts";
import { WAIT } from "../install/user.ts";
import type { TestCluster } from "../support/test-cluster.ts";
import { restartCoreDns, stopPods, untilRolledOut } from "../truth/faults.ts";
import { waitFor } from "../wait.ts";
import { untilPasses } from "../with/pages.ts";
import {
  assertNoWarning,
  createNamespace,
  DROPPING,
  east,
  OPPOSITES,
  preferOwnPods,
  runSuggested,
  shell,
  untilPrints,
  useNetwork,
  west,
} from "./clusterset.ts";
import { applyText, forClientsOfEast, networkPolicy, policyOf, serverPolicy } from "./recipes.ts";
import { addressesOf, ClientPod, clustersetName, DROPPED, REJECTED, startService } from "./workloads.ts";

const CART = clustersetName("cart");
const APPLY_POLICIES = /causeway manifests --only network-policies.* apply -f -/;
const METRICS_PORT = 8300;

const helm = west.kubectl.withProgram(await findHelm(4));
const client = new ClientPod(west);
const prometheus = new ClientPod(west, "monitoring");
/** Only the policies of its destinations apply to this client. */
const otherClient = new ClientPod(west, "kube-system");

/** What `install` and `check` have printed in west, before it had Causeway's policies. */
let blocked: { readonly install: string; readonly check: string };

before(async () => {
  await using _network = await useNetwork(DROPPING);
  await Promise.all(["causeway-system", "shop", "monitoring"].map(createNamespace));
  await Promise.all([east, west].map(denyByDefault));
  await runSuggested(readManual("topics/network-policies"), APPLY_POLICIES); // The page's command is for east.
  [blocked] = await Promise.all([followStepOfInstall(), install(east), install(west), startShop()]);
  await shell.run("causeway join --contexts east,west --timeout 4m");
  await preferOwnPods(west, "cart");
  await Promise.all([east, west].map((cluster) => cluster.export("shop", "cart")));
  await client.untilServedBy(west, CART);
});

/** Runs `install`, whose output can be read in a file while it waits. */
function install({ id }: TestCluster): Promise<string> {
  const command = `causeway install --context ${id} --image ${IMAGE} --timeout 4m`;
  return shell.run(`${command} > install-${id}.txt 2>&1 || { cat install-${id}.txt; exit 1; }`);
}

/** Waits until `install` in west suggests the policies, runs `check`, and applies them. */
async function followStepOfInstall(): Promise<typeof blocked> {
  const read = async () => {
    const text = readFileSync(`${shell.folder}/install-west.txt`, "utf8");
    return APPLY_POLICIES.test(text) ? text : assert.fail(text);
  };
  const output = await waitFor("the step of install", read, WAIT);
  const check = await causeway("check", "--context", "west", "--request-timeout=100s");
  await runSuggested(output, APPLY_POLICIES);
  return { install: output, check: check.stdout };
}

/** Starts `cart` in both clusters, and the clients in west, under the manual's policies. */
async function startShop(): Promise<void> {
  await applyText(east, serverPolicy());
  await applyText(west, forClientsOfEast(serverPolicy()));
  await applyText(west, policyOf("topics/network-policies", "client"));
  await permitEgress("monitoring", {});
  await Promise.all([
    ...[east, west].map((cluster) => startService(cluster, "cart")),
    ...[client, prometheus, otherClient].map((each) => each.start()),
  ]);
}

function permitEgress(namespace: string, rule: object): Promise<AsyncDisposable> {
  return applyText(
    west,
    networkPolicy(namespace, "permit", { podSelector: {}, policyTypes: ["Egress"], egress: [rule] }),
  );
}

/** Replaces the component in west with the chart's policies, for the values of production.md. */
async function useChartPolicies(): Promise<void> {
  const values = parse(allYamlOf(readManual("guide/production"))[0]!) as { networkPolicy: object };
  const objects = await render(helm, { networkPolicy: { ...values.networkPolicy, allPods: true } });
  const policies = objects.filter(({ kind }) => kind === "NetworkPolicy");
  await applyText(west, policies.map((policy) => JSON.stringify(policy)).join("\n"));
}

async function denyByDefault(cluster: TestCluster): Promise<void> {
  const spec = { podSelector: {}, policyTypes: ["Ingress", "Egress"] };
  const names = (await cluster.api.list("/api/v1/namespaces")).map(({ metadata }) => metadata.name);
  const policies = names
    .filter((name) => name !== "kube-system")
    .map((name) => networkPolicy(name, "deny", spec));
  await applyText(cluster, policies.join("\n"));
}

function listPolicies(cluster: TestCluster): Promise<string> {
  return cluster.kubectl.ok("-n shop get networkpolicies -o name");
}

/** Replaces the pods, because a policy does not end their open connections. */
async function restartCauseway(cluster: TestCluster): Promise<void> {
  await cluster.kubectl.ok("-n causeway-system delete pods --all");
  for (const name of ["causeway", "causeway-certificate"])
    await untilRolledOut(cluster, "causeway-system", name);
}

test("install and check name the policies that Causeway's pods lack, and their step lets install succeed", async (t) => {
  for (const output of [blocked.install, blocked.check]) {
    t.diagnostic(output);
    assert.match(output, /A NetworkPolicy may block connections to the API server/);
    assert.match(output, APPLY_POLICIES);
  }
  await untilPrints("check --contexts east,west", 0);
});

test("if a default deny keeps CoreDNS from a running daemon, the reports name the policies, and their step ends that", async (t) => {
  await using _network = await useNetwork(DROPPING);
  // The default deny of Calico's documentation permits DNS queries.
  await using _dns = await permitEgress("causeway-system", {
    ports: [{ port: 53 }, { port: 53, protocol: "UDP" }],
  });
  await west.kubectl.ok("-n causeway-system delete networkpolicy causeway-egress");
  let status = "";
  await untilPasses("the node check to be blocked", async () => {
    status = (await causeway("status", "--context", "west")).stdout;
    assert.match(status, /NodeCheckInconclusive/);
  });
  t.diagnostic(status);
  assert.doesNotMatch(status, /to nodes may fail/);
  await west.kubectl.ok("-n causeway-system delete networkpolicy causeway");
  await restartCoreDns(west);
  await client.untilBlocked(CART, /name resolution/);
  const output = await untilPrints(
    "check --context west",
    2,
    /ClusterDnsNotForwarding/,
    /NetworkPolic/,
    APPLY_POLICIES,
  );
  t.diagnostic(output);
  assert.doesNotMatch(output, /--fix dns/);
  await runSuggested(output, APPLY_POLICIES);
  await client.untilServedBy(west, CART);
});

for (const variant of OPPOSITES) {
  test(`new pods work with the component in east and the chart in west, and a service fails over, ${variant.name}`, async () => {
    await using _network = await useNetwork(variant);
    await useChartPolicies();
    await Promise.all([east, west].map(restartCauseway));
    await client.untilServedBy(west, CART);
    await assertNoWarning();
    const [daemon] = await addressesOf(west, "causeway-system", "causeway");
    assert.match(await prometheus.connect(daemon!, METRICS_PORT), /succeeded/);
    await otherClient.untilBlocked(daemon!, variant.drops ? DROPPED : REJECTED, METRICS_PORT);
    // The component admits every source, but only at the daemon's ports. Without a policy, a closed port would refuse.
    const [remoteDaemon] = await addressesOf(east, "causeway-system", "causeway");
    if (variant.drops) await otherClient.untilBlocked(remoteDaemon!, DROPPED, 4);
    await using undo = new AsyncDisposableStack();
    await stopPods(west, "shop", "cart", undo);
    await client.untilServedBy(east, CART);
  });
}

test("verify -n adds no policy, and passes after the commands that it prints", async (t) => {
  await using _network = await useNetwork(DROPPING);
  const policies = await Promise.all([east, west].map(listPolicies));
  const output = await expectCommand(
    "verify --contexts east,west -n shop --only connect --timeout 30s",
    2,
    /do not admit the test pods/,
  );
  t.diagnostic(output);
  assert.deepEqual(await Promise.all([east, west].map(listPolicies)), policies);
  await runSuggested(output, /echo .* apply -f -$/);
  await expectCommand("verify --contexts east,west -n shop", 0, /6 passed/);
});
