import assert from "node:assert/strict";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { after } from "node:test";
import type { Demo } from "../../src/demo/demo.ts";
import { untilReady } from "../../src/demo/ready.ts";
import { walkthrough } from "../../src/demo/walkthrough.ts";
import { startDemoOnFreePorts } from "../support/start-demo.ts";
import { until } from "../support/until.ts";
import { runInShell } from "./documents.ts";
import { findKubectl } from "./kubectl.ts";

const FIRST_PORT_BASE = 13_300;
export const EXPORT_KUBECONFIG = "export KUBECONFIG=.causeway/kubeconfig\n";

/** A demo, and a shell in the folder where it was started. */
interface DemoWithShell {
  readonly demo: Demo;
  /** @returns the output of the commands */
  readonly run: (commands: string) => Promise<string>;
}

/** Starts a demo that stops after the tests of the file. */
export async function useDemoWithShell(replicas: number): Promise<DemoWithShell> {
  const kubectl = await findKubectl();
  const folder = mkdtempSync(`${tmpdir()}/causeway-documents-`);
  const options = { folder: `${folder}/.causeway`, replicas, hasLinks: true };
  await using parts = new AsyncDisposableStack();
  parts.defer(() => rmSync(folder, { recursive: true }));
  const demo = parts.use(await startDemoOnFreePorts(FIRST_PORT_BASE, options));
  await untilReady(demo, new AbortController().signal);
  const started = parts.move();
  after(() => started.disposeAsync());
  return { demo, run: (commands) => runInShell(folder, kubectl, commands) };
}

/** Runs the commands that the demo prints. They are the indented lines of its output. */
export async function expectPrintedCommandsSucceed({ demo, run }: DemoWithShell): Promise<void> {
  const pidOfWest = () => demo.clusters.find(({ id }) => id === "west")?.daemon.pid;
  const before = pidOfWest();
  const commands = walkthrough(demo, 1)
    .split("\n")
    .filter((line) => line.startsWith("  "))
    .map((line) => line.replace(/^ {2}export KUBECONFIG=.*/, EXPORT_KUBECONFIG.trim()));
  assert.match(await run(commands.join("\n")), /^west +unreachable/m);
  // The last command restarts the daemon: the next commands need its new process id.
  await until("west's daemon has restarted", () => pidOfWest() !== before);
}
