/** The first test builds a star by the manual's page, and the others use it. */

import assert from "node:assert/strict";
import { mkdtempDisposableSync, readFileSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname } from "node:path";
import { after, test } from "node:test";
import { parse, stringify } from "yaml";
import { PROJECT } from "../../../deploy/release/project.ts";
import { untilDaemonsReady } from "../../../src/demo/ready.ts";
import { fields, items, text } from "../../../src/text/json.ts";
import { awaitCommand, expectCommand } from "../../cli/common/expect-command.ts";
import { status } from "../../daemon/demo-clusters.ts";
import { SLICES } from "../../daemon/kinds.ts";
import { eventually } from "../../support/eventually.ts";
import { followPage } from "../../support/samples.ts";
import { startDemoOnFreePorts } from "../../support/start-demo.ts";
import { runInShell } from "../documents.ts";
import { findKubectl } from "../kubectl.ts";
import { CONTEXTS } from "./demo.ts";

const FIRST_PORT_BASE = 11_350;
const CAUSEWAY = /kubectl causeway (.*)/g;
const MEMBERS = "clustersetmembers.causeway.dev";

const parts = new AsyncDisposableStack();
after(() => parts.disposeAsync());
const folder = parts.use(mkdtempDisposableSync(`${tmpdir()}/causeway-star-`)).path;
const kubectl = await findKubectl();
const demo = parts.use(
  await startDemoOnFreePorts(FIRST_PORT_BASE, { folder: `${folder}/.causeway`, isSeparate: true }),
);
const clusterOf = (id: string) => demo.clusters.find((each) => each.id === id)!;
Object.assign(process.env, {
  KUBECONFIG: demo.kubeconfig,
  KUBECACHEDIR: `${folder}/cache`,
  PATH: `${dirname(kubectl)}:${process.env.PATH}`,
});

function shell(commands: string): Promise<string> {
  return runInShell(folder, kubectl, `export KUBECONFIG=.causeway/kubeconfig\n${commands}`);
}

/** The demo has no installation, so this replaces `install --config`, as the page describes. */
async function addSettings(id: string, file: string): Promise<void> {
  const read = (path: string) => parse(readFileSync(path, "utf8")) as { readonly gossip: object };
  const { configFile, daemon } = clusterOf(id);
  const [before, added] = [read(configFile), read(`${folder}/${file}`)];
  const gossip = { ...before.gossip, ...added.gossip };
  writeFileSync(configFile, stringify({ ...before, ...added, gossip }));
  await daemon.replace();
}

/** While a team is new, `status` advises the page's join, and a join of all contexts warns. */
async function expectAdviceFor(join: string): Promise<void> {
  const advice = await awaitCommand(`status ${CONTEXTS}`, 0, new RegExp(`causeway ${join}$`, "m"));
  assert.doesNotMatch(advice, /join --contexts \w+,\w+,/);
  await awaitCommand(`join ${CONTEXTS} --dry-run`, 0, /! north and west are teams of a star/);
}

/** Runs commands of the page. Those of Causeway run in this process, and are repeated until they exit with 0. */
async function run(commands: string): Promise<string> {
  await shell(commands.replace(CAUSEWAY, "true"));
  let printed = "";
  for (const [, line = ""] of commands.matchAll(CAUSEWAY)) {
    const [, id, file = ""] = /^install --context (\w+) --config (\S+)$/.exec(line) ?? [];
    if (id === undefined) {
      await untilDaemonsReady(demo, new AbortController().signal);
      if (line.startsWith("join")) await expectAdviceFor(line);
      printed = await awaitCommand(line, 0);
    } else await addSettings(id, file);
  }
  return printed;
}

function conditionOf(here: string, member: string, type: string): string {
  const object = clusterOf(here).api.storage.get(MEMBERS, { name: member });
  const found = items(fields(fields(object).status).conditions)
    .map(fields)
    .find((each) => each.type === type);
  return `${text(found?.status)} ${text(found?.reason)}`;
}

test("after the commands of the page, status, check and verify find no fault in any context", async () => {
  await followPage(`${PROJECT}deploy/manual/topics/star.md`, run);
  assert.equal(conditionOf("west", "east", "Trusted"), "True NothingRefused");
});

test("drain and undrain of a team take the contexts of the whole star", async () => {
  await expectCommand(`drain west ${CONTEXTS} --yes`, 0, /✓ north: west is not joined with this team/);
  await expectCommand(`undrain west ${CONTEXTS}`, 0, /Removed the drain in west/);
  await expectCommand("drain west --local --contexts east,north --yes", 0, /Set the drain in east/);
  await expectCommand(`undrain west ${CONTEXTS}`, 0, /Removed the drain in east/);
  await expectCommand(`drain west --service shop/cart ${CONTEXTS} --yes`, 0);
  await expectCommand(`undrain west --service shop/cart ${CONTEXTS}`, 0);
});

test("forecasts count the clients of all teams, and still refuse a misspelt name", async () => {
  await awaitCommand(`whatif west ${CONTEXTS}`, 0, /for the clients in 3 clusters/);
  await awaitCommand(`whatif region:us zone:eu-c ${CONTEXTS}`, 0, /for the clients in 3 clusters/);
  await awaitCommand("whatif wset --contexts west,north", 3, /No cluster is called wset/);
  await awaitCommand(`undrain wset ${CONTEXTS}`, 3, /No cluster is called wset/);
});

test("the other commands take the contexts of the whole star", async () => {
  for (const command of ["peers", "services", "explain shop/cart", "promote shop/cart --to east --dry-run"])
    await awaitCommand(`${command} ${CONTEXTS}`, 0);
  await expectCommand(
    `game-day west ${CONTEXTS} --only drain,link`,
    1,
    /✓ north: no traffic would move/,
    /no third cluster/,
  );
});

test("join warns before it joins two teams with each other", async () => {
  await awaitCommand(`join ${CONTEXTS} --dry-run`, 0, /! north and west are teams of a star/);
});

test("a namespace that is not granted is only information while the centre lacks it", async () => {
  const [east, north] = [clusterOf("east"), clusterOf("north")];
  const codes = async () => (await status(east)).problems.map(({ severity, code }) => `${severity} ${code}`);
  const createNamespace = (context: string) => shell(`kubectl --context ${context} create namespace billing`);
  await createNamespace("north");
  await shell("kubectl --context north -n billing create service clusterip api --tcp 80");
  await expectCommand("export billing/api --context north", 0);
  await eventually(async () => assert.deepEqual(await codes(), ["info UnusedNamespaceNotGranted"]));
  await eventually(() => conditionOf("east", north.id, "Granted") === "False NamespaceNotGranted");
  const metrics = await (await fetch(`http://127.0.0.1:${east.ports.http}/metrics`)).text();
  assert.match(metrics, /^causeway_problems\{code="UnusedNamespaceNotGranted",severity="info"\} 1$/m);
  await createNamespace("east");
  await eventually(async () => assert.deepEqual(await codes(), ["warning NamespaceNotGranted"]));
});

test("the page's commands separate two teams that were joined by mistake", async () => {
  const north = clusterOf("north");
  const importsFromWest = () =>
    north.api.storage.list(SLICES, { labelSelector: "multicluster.kubernetes.io/source-cluster=west" })
      .length > 0;
  await expectCommand(`join ${CONTEXTS} --yes`, 0);
  await eventually("north imports from west", importsFromWest);
  const page = readFileSync(`${PROJECT}deploy/manual/topics/star.md`, "utf8");
  await shell(page.match(/(?<=^\$ )kubectl .* delete clustersetmembers.causeway.dev .*/gm)!.join("\n"));
  await eventually("north imports nothing from west", () => !importsFromWest());
  for (const team of [north, clusterOf("west")])
    await eventually(`${team.id} is a team again`, async () => (await status(team)).self.isTeam === true);
});
