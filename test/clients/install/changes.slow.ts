/** Changes of two joined clusters, of which only east exports `shop/orders`. Each test ends with that state, except the last. */

import assert from "node:assert/strict";
import { before, test } from "node:test";
import { seedExample } from "../../../src/demo/seed.ts";
import { awaitCommand, expectCommand } from "../../cli/common/expect-command.ts";
import { readSecret } from "../../cli/install/empty-api.ts";
import { eventually } from "../../support/eventually.ts";
import { ShellCommand } from "../../support/shell.ts";
import { CORE, DEPLOYMENT, MEMBERS, useEmptyClusters } from "./empty-clusters.ts";
import { ok, refused } from "./expect-task.ts";

const { east, west } = await useEmptyClusters();
const INSTALL = "install --image=registry.example/causeway:1 --no-dns";
const JOIN = "join --contexts=east,west";
const LOSS = /✗ \w+: Without east, of 1 service: 1 would have no endpoints.*\n +NO ENDPOINTS +shop\/orders/;

const untilImported = () => eventually("west resolves the service", () => west.resolves("orders.shop"));
const onTerminal = (line: string) => new ShellCommand(`src/cli/causeway ${line}`, { hasTerminal: true });

/** Runs the lines of an output that match, as they were printed. */
async function runPrinted(output: string, pattern: RegExp): Promise<void> {
  const lines = output.split("\n").filter((line) => pattern.test(line));
  assert.notEqual(lines.length, 0, output);
  using shell = new ShellCommand(`set -e\n${lines.join("\n")}`);
  assert.equal(await shell.ended(), 0, shell.output);
}

before(async () => {
  for (const context of ["east", "west"]) await ok(`${INSTALL} --context=${context} --no-wait`);
  seedExample(west.server.storage, "namespace");
  for (const name of ["namespace", "orders", "orders-export"]) seedExample(east.server.storage, name);
  await ok(JOIN);
  await untilImported();
  await awaitCommand("whatif --context=east --without=east", 2);
});

test("join counts every --namespaces, and suggests verify in a granted namespace", async () => {
  assert.match(
    await ok(`${JOIN} --namespaces=billing --namespaces=sh*`),
    /verify -n shop --contexts east,west\n$/,
  );
  assert.deepEqual((await west.member("east"))?.spec?.grants?.namespaces, ["billing", "sh*"]);
});

test("join warns of a namespace that no cluster has", async () => {
  await expectCommand(
    `${JOIN} --namespaces=shop,shpo --dry-run`,
    0,
    /! No namespace is called shpo: did you mean shop\?/,
    /^[^!]*![^!]*$/,
  );
});

test("ui reports an unknown context in the terminal", async () => {
  using ui = onTerminal("ui --context esat");
  await ui.answer(/did you mean east\?/, "\x03");
  await ui.ended();
});

test("join does not mistake --namespace for --namespaces", async () => {
  await refused(`${JOIN} --namespace=shop`, /To limit the exports, use --namespaces/);
});

test("join --namespaces names the imports that it removes, asks on a terminal, and prints how to undo it", async () => {
  using declined = onTerminal(`${JOIN} --namespaces=billing`);
  await declined.answer(/Change the grants\? \[y\/N\]/, "\n");
  assert.equal(await declined.ended(), 2);
  assert.ok(await west.resolves("orders.shop"));

  const output = await ok(`${JOIN} --namespaces=billing`);
  assert.match(output, LOSS);
  await eventually("the name is gone", async () => !(await west.resolves("orders.shop")));
  await runPrinted(output, /kubectl --context west patch clustersetmembers.causeway.dev east/);
  await untilImported();
});

test("uninstall --dry-run and rotate-ca --compromised name the services that would lose their only cluster", async () => {
  assert.doesNotMatch(
    await expectCommand("uninstall --context=east --dry-run", 0, LOSS),
    /from the ServiceImports/,
  );
  await expectCommand("rotate-ca --context=east --compromised", 2, LOSS);
});

test("install --network forecasts which imports it can cut off", async () => {
  using command = onTerminal(`${INSTALL} --context=west --network=other`);
  await command.answer(/Change the network\?/, "n\n");
  assert.equal(await command.ended(), 2);
  assert.match(command.output, LOSS);
});

test("Ctrl-C while uninstall moves traffic away keeps the cluster in the clusterset", async () => {
  using command = onTerminal("uninstall --context=east --drain=1h");
  await command.answer(/Remove Causeway from east\?/, "y\n");
  await command.answer(/Waiting for traffic to move away/, "\x03");
  assert.equal(await command.ended(), 130, command.output);
  assert.match(command.output, /The step was undone/);
  assert.equal((await east.member("east"))?.spec?.leave, undefined);
});

test("install and join report a cluster that has left, with a command that brings it back", async () => {
  await east.api.patch(`${MEMBERS}/east`, { spec: { leave: { drainSeconds: 0 } } });
  await eventually("east has left", async () => (await east.member("east"))?.status?.verdict === "left");
  await expectCommand(JOIN, 1, /✗ Cluster "east" has left/);
  await runPrinted(
    await expectCommand(`${INSTALL} --context=east`, 1, /✗ Cluster "east" has left/),
    /patch clustersetmembers.causeway.dev east/,
  );
  await eventually("east is back", async () => (await west.member("east"))?.status?.verdict === "connected");
  await untilImported();
});

test("a repeated install keeps changed and removed fields, also after uninstall", async () => {
  const gossip = `${CORE}/services/causeway-gossip`;
  const budget = "/apis/policy/v1/namespaces/causeway-system/poddisruptionbudgets/causeway";
  const ports = [{ name: "gossip", port: 443, targetPort: 7300 }];
  const service = { externalTrafficPolicy: "Cluster", sessionAffinity: "ClientIP", ports };
  const pods = { template: { spec: { terminationGracePeriodSeconds: 99 } } };
  await west.api.patch(gossip, { spec: service });
  await west.api.patch(budget, { spec: { minAvailable: null, maxUnavailable: 1 } });
  await west.api.patch(DEPLOYMENT, { spec: pods });
  for (let round = 0; round < 2; round += 1) {
    assert.match(
      await ok(`${INSTALL} --context=west --no-wait`),
      /kept your change of Service causeway-gossip: spec.ext/,
    );
    assert.partialDeepStrictEqual((await west.api.get(gossip))?.spec, service);
    assert.partialDeepStrictEqual((await west.api.get(DEPLOYMENT))?.spec, pods);
    assert.doesNotMatch(JSON.stringify((await west.api.get(budget))?.spec), /minAvailable/);
  }
  await ok("uninstall --context=west --yes --drain=0");
  await ok(`${INSTALL} --context=west --no-wait`);
  assert.partialDeepStrictEqual((await west.api.get(gossip))?.spec, service);
  await west.api.patch(gossip, { spec: { ports: [{ ...ports[0], port: 7300 }] } });
  await untilImported();
});

test("install does not confirm an address before the daemon publishes it", async () => {
  const install = `${INSTALL} --context=east --advertise=${east.host}:7301`;
  east.isRolloutPaused = true;
  await expectCommand(`${install} --timeout=5s`, 1, /has not published the address [\d.]+:7301|not ready/);
  east.isRolloutPaused = false;
  assert.match(await ok(install), /✓ address [\d.]+:7301\n/);
});

test("join fails if no address answers, and warns if only one does", async () => {
  await ok(`${INSTALL} --context=west --advertise=${west.host}:7301`);
  await expectCommand(
    `${JOIN} --timeout=5s`,
    1,
    /✗ (east|west) (cannot reach|is not connected).*\n- the daemons keep trying/,
  );
  await ok(`${INSTALL} --context=east --advertise=auto`);
  assert.match(await ok(JOIN), /✓ connected.*\n! east cannot reach west at [\d.]+:7301/);
});

test("the steps that install prints change a wrong cluster id", async () => {
  const install = `${INSTALL} --context=east --cluster-id=north`;
  const steps = await refused(install, /has the id "east", which cannot change to "north"/);
  await runPrinted(steps.replace("uninstall --yes", "uninstall --yes --drain=0"), /uninstall/);
  await refused(
    "identity --context=east --timeout=0",
    /from a former installation: Causeway was uninstalled/,
  );
  await runPrinted(steps, /--context east delete/);
  const peer = (await east.member("west"))!;
  assert.match(await ok(install), /deleted ClusterSetMember east/);
  assert.deepEqual((await east.member("west"))?.spec, peer.spec, "another cluster's member stays");
  const identity = await ok("identity --context=east");
  assert.match(identity, /name: north\n/);
  assert.ok(identity.includes((await readSecret(east.api, "causeway-ca"))["ca.crt"]!.split("\n")[1]!));
  await runPrinted(steps.replace("OTHER", "west"), /delete clustersetmembers.causeway.dev east/);
  await ok(JOIN);
  await untilImported();
});
