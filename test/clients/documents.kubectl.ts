import assert from "node:assert/strict";
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { after, before, describe, test } from "node:test";
import type { Demo } from "../../src/demo/demo.ts";
import { untilReady } from "../../src/demo/ready.ts";
import { walkthrough } from "../../src/demo/walkthrough.ts";
import { eventually } from "../support/eventually.ts";
import { startDemoOnFreePorts } from "../support/start-demo.ts";
import { until } from "../support/until.ts";
import { adaptTo, allCommandsOf, commandsOf, runInShell } from "./documents.ts";
import { findKubectl } from "./kubectl.ts";

const README = readFileSync(new URL("../../README.md", import.meta.url), "utf8");
const TUTORIAL = readFileSync(new URL("../../deploy/manual/tutorial.md", import.meta.url), "utf8");
const FIRST_PORT_BASE = 13_300;
const EXPORT_KUBECONFIG = "export KUBECONFIG=.causeway/kubeconfig\n";

/** Returns the commands that the demo prints. They are the indented lines of its output. */
function printedCommands(demo: Demo): string {
  const lines = walkthrough(demo, 1).split("\n");
  return lines
    .filter((line) => line.startsWith("  "))
    .map((line) => line.replace(/^ {2}export KUBECONFIG=.*/, EXPORT_KUBECONFIG.trim()))
    .join("\n");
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
      await untilReady(demo, new AbortController().signal);
    });
    after(async () => {
      await demo[Symbol.asyncDispose]();
      rmSync(folder, { recursive: true });
    });

    test("every command that the demo prints succeeds", async () => {
      const pidOfWest = () => demo.clusters.find(({ id }) => id === "west")?.daemon.pid;
      const before = pidOfWest();
      const printed = await runInShell(folder, kubectl, printedCommands(demo));
      assert.match(printed, /^west +unreachable/m);
      // The last command restarts the daemon: the next commands need its new process id.
      await until("west's daemon has restarted", () => pidOfWest() !== before);
    });

    if (replicas === 1)
      test("every command of README.md's demo succeeds", async () => {
        await runInShell(
          folder,
          kubectl,
          adaptTo(demo, commandsOf(README, "## Try it").replace("npm ci && npm start\n", "")),
        );
        const commands = EXPORT_KUBECONFIG + commandsOf(README, "## Break it");
        await runInShell(folder, kubectl, adaptTo(demo, commands));
      });

    if (replicas === 1)
      test("README.md's attached Service fails over, as its comment says", async () => {
        const lines = commandsOf(README, "## Fail over under the existing name").trimEnd().split("\n");
        for (const line of lines) {
          const [, expected = ""] = line.split("# ");
          const run = () => runInShell(folder, kubectl, adaptTo(demo, EXPORT_KUBECONFIG + line));
          if (expected === "") await run();
          else
            await eventually(async () =>
              assert.ok((await run()).includes(`is attached to cart: ${expected}`)),
            );
        }
      });

    if (replicas === 1)
      test("every command of the tutorial succeeds", async () => {
        await runInShell(folder, kubectl, adaptTo(demo, allCommandsOf(TUTORIAL)));
      });
  });
