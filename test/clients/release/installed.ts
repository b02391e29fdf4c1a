import assert from "node:assert/strict";
import { type ChildProcess, spawn } from "node:child_process";
import { Resolver } from "node:dns/promises";
import { once } from "node:events";
import { existsSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { after } from "node:test";
import { demoClusters } from "../../../src/demo/clusters.ts";
import { eventually } from "../../support/eventually.ts";
import { findPortBase } from "../../support/start-demo.ts";

export const NPM_INSTALL = ["install", "--prefer-offline", "--no-audit", "--no-fund"];

/** Creates a folder that is removed after the current test, or after all tests of the file. */
export function emptyFolder(): string {
  const folder = mkdtempSync(`${tmpdir()}/causeway-package-`);
  after(() => rmSync(folder, { recursive: true }));
  return folder;
}

/** Runs the demo, sends a request, resolves a name and loads the status page. Then it stops the demo, which must leave no process. */
export async function expectWorkingDemo(
  folder: string,
  program: string,
  ...args: readonly string[]
): Promise<void> {
  const portBase = await findPortBase(28_000);
  const { ports } = demoClusters(portBase).at(-1)!;
  using demo = spawn(program, [...args, `--port-base=${portBase}`], {
    cwd: folder,
    stdio: ["ignore", "pipe", "inherit"],
  });
  const text = await readUntil(demo, "Ctrl-C stops the demo.");
  const pids = [...text.matchAll(/pid (\d+)/g)].map(([, pid]) => Number(pid));
  assert.equal(pids.length, 3);
  assert.ok(existsSync(`${folder}/${/the files in (.*)/.exec(text)?.[1]}/orders-export.yaml`), text);
  await eventually(async () =>
    assert.match(await (await fetch(/http:\S+local/.exec(text)![0])).text(), /^Hello from /),
  );
  const resolver = new Resolver();
  resolver.setServers([`127.0.0.1:${ports.dns}`]);
  // On a busy machine, the daemon can lose its peers for a moment.
  await eventually(
    "cart has an address",
    async () => (await resolver.resolve4("cart.shop.svc.clusterset.local")).length === 1,
  );
  await expectStatusPage(ports.http);
  assert.equal((await fetch(`http://127.0.0.1:${ports.client}/demo/page/browser/main.js`)).status, 200);
  const exited = once(demo, "exit");
  demo.kill("SIGTERM");
  assert.deepEqual(await exited, [0, null]);
  for (const pid of pids) assert.throws(() => process.kill(pid, 0), { code: "ESRCH" });
}

export async function expectStatusPage(port: number): Promise<void> {
  for (const path of ["/", "/page/main.js", "/page/preact.js", "/docs/deploy/runbooks/README.md"]) {
    const response = await fetch(`http://127.0.0.1:${port}${path}`);
    assert.equal(response.status, 200, `${path}: ${await response.text()}`);
  }
}

async function readUntil({ stdout }: ChildProcess, end: string): Promise<string> {
  let text = "";
  for await (const chunk of stdout!.iterator({ destroyOnReturn: false })) {
    text += String(chunk);
    if (text.includes(end)) return text;
  }
  throw new Error(`The demo ended after printing: ${text}`);
}
