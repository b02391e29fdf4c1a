import assert from "node:assert/strict";
import { mkdtempDisposableSync, mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { after, before, describe, test } from "node:test";
import { PROJECT } from "../../deploy/release/project.ts";
import type { Demo } from "../../src/demo/demo.ts";
import { walkthrough } from "../../src/demo/walkthrough.ts";
import { untilStarted } from "../daemon/demo-clusters.ts";
import { eventually } from "../support/eventually.ts";
import { followPage } from "../support/samples.ts";
import { startDemoOnFreePorts } from "../support/start-demo.ts";
import { adaptTo, allCommandsOf, runInShell } from "./documents.ts";
import { findKubectl } from "./kubectl.ts";
import { untilUndisturbed } from "./operate/demo.ts";

const FIRST_PORT_BASE = 13_300;
const EXPORT_KUBECONFIG = "export KUBECONFIG=.causeway/kubeconfig\n";
/** A curl that does not bypass this proxy fails at its unknown scheme, before it connects. */
const EXPORT_PROXY = "export http_proxy=unusable://127.0.0.1\n";

/** Returns the commands that the demo prints. They are the indented lines of its output. */
function printedCommands(demo: Demo): readonly string[] {
  const lines = walkthrough(demo, 1).split("\n");
  return lines
    .filter((line) => line.startsWith("  "))
    .map((line) => line.replace(/\S*\/\.causeway/, ".causeway"));
}

for (const replicas of [1, 2])
  describe(`with ${replicas === 1 ? "one replica" : "two replicas"} of each daemon`, () => {
    const folder = mkdtempSync(`${tmpdir()}/causeway-documents-`);
    let demo: Demo;
    let kubectl: string;

    before(async () => {
      kubectl = await findKubectl();
      demo = await startDemoOnFreePorts(FIRST_PORT_BASE, {
        folder: `${folder}/.causeway`,
        replicas,
        hasLinks: true,
      });
      await untilStarted(demo);
    });
    after(async () => {
      await demo[Symbol.asyncDispose]();
      rmSync(folder, { recursive: true });
    });

    test("the link that the demo prints leads to the status page", async () => {
      const response = await fetch(/(?<=Status page: )\S+/.exec(walkthrough(demo, 1))![0]);
      assert.match(await response.text(), /^<!doctype html>/i);
    });

    test("the link for a browser leads to the page of the client", async () => {
      const url = /(?<=in a browser: )\S+/.exec(walkthrough(demo, 1))![0];
      const response = await fetch(url, { headers: { accept: "text/html" } });
      assert.match(await response.text(), /<title>Causeway demo/);
    });

    test("the commands that the demo prints show answers of east, and only those of west while east has no power", async () => {
      const [request, ...outage] = printedCommands(demo);
      const repair = outage.pop()!;
      const run = (commands: string) => runInShell(folder, kubectl, EXPORT_PROXY + commands);
      const expectAnswers = (expected: RegExp) =>
        eventually(async () => assert.match(await run(`${request}\n`.repeat(4)), expected));
      await expectAnswers(/^Hello from east/m);
      assert.match(await run(outage.join("\n").replace("sleep 1", "")), /east, which has no power/);
      await expectAnswers(/^(Hello from west.*\n){4}$/);
      await run(repair);
      await expectAnswers(/^Hello from east/m);
    });
  });

const guide = (name: string) => `deploy/manual/guide/${name}.md`;
/** An exercise has the form of a page, and shows what the guide only states. */
const exercise = (name: string) => `test/clients/exercises/${name}.md`;

/** The pages of one list share a demo. */
const READINGS: readonly (readonly string[])[] = [
  ["README.md", guide("tutorial"), exercise("links")],
  [guide("services")],
  [guide("failover"), exercise("failover")],
  [guide("incident"), "deploy/runbooks/service-rules.md", exercise("incident")],
  [exercise("replace-a-cluster"), guide("maintain"), exercise("forgotten-client")],
];

test("the tutorial names no file of a clone, so that it also works on an installed demo", () => {
  const commands = allCommandsOf(readFileSync(`${PROJECT}deploy/manual/guide/tutorial.md`, "utf8"));
  assert.doesNotMatch(commands, /deploy\/|src\/cli\//);
});

for (const pages of READINGS)
  test(`the commands of ${pages.join(" and then ")} print the samples`, async () => {
    using folder = mkdtempDisposableSync(`${tmpdir()}/causeway-documents-`);
    const kubectl = await findKubectl();
    const options = { folder: `${folder.path}/.causeway`, hasLinks: true };
    await using demo = await startDemoOnFreePorts(FIRST_PORT_BASE, options);
    await untilStarted(demo);
    await untilUndisturbed(demo);
    const setup = `${EXPORT_KUBECONFIG}${EXPORT_PROXY}export PATH="${PROJECT}src/cli:$PATH"\n`;
    // The demo runs already, and `followPage` waits for each sample.
    const run = (commands: string) =>
      runInShell(folder.path, kubectl, setup + adaptTo(demo, commands.replace(/^npm .*|; sleep \d+$/gm, "")));
    for (const page of pages) await followPage(PROJECT + page, run);
  });
