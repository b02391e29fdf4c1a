import assert from "node:assert/strict";
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { after, before, test } from "node:test";
import ipaddr from "ipaddr.js";
import { parse } from "yaml";
import { PROJECT } from "../../deploy/release/project.ts";
import type { Demo } from "../../src/demo/demo.ts";
import { untilReady } from "../../src/demo/ready.ts";
import { startDemoOnFreePorts } from "../support/start-demo.ts";
import { allCommandsOf, runInShell } from "./documents.ts";
import { findKubectl } from "./kubectl.ts";

const FIRST_PORT_BASE = 15_300;
const folder = mkdtempSync(`${tmpdir()}/causeway-tasks-`);
let demo: Demo;
let kubectl: string;

before(async () => {
  kubectl = await findKubectl();
  demo = await startDemoOnFreePorts(FIRST_PORT_BASE, { folder: `${folder}/.causeway` });
  await untilReady(demo, new AbortController().signal);
});
after(async () => {
  await demo[Symbol.asyncDispose]();
  rmSync(folder, { recursive: true });
});

function readPage(name: string): string {
  return readFileSync(new URL(`../../deploy/manual/${name}.md`, import.meta.url), "utf8");
}

function firstYamlOf(page: string): string {
  return /^```yaml\n([\s\S]*?)^```$/m.exec(page)?.[1] ?? assert.fail("The page has no YAML");
}

function run(commands: string): Promise<string> {
  const setup = `export KUBECONFIG=.causeway/kubeconfig PATH="${PROJECT}src/cli:$PATH"`;
  return runInShell(folder, kubectl, `${setup}\n${commands}`);
}

// Each of these pages checks its own result with `kubectl wait`, and ends by undoing its changes.
for (const name of ["prefer-own-cluster", "active-passive", "keep-data-in-region", "replace-cluster"])
  test(`the commands of ${name}.md have the results that they wait for`, async () => {
    assert.match(await run(allCommandsOf(readPage(`tasks/${name}`))), /condition met/);
  });

test("the NetworkPolicy of network-policy.md contains the addresses that its command prints", async () => {
  const page = readPage("tasks/network-policy");
  const addresses = (await run(allCommandsOf(page))).split(" ");
  const admitted = ipaddr.IPv4.parseCIDR(parse(firstYamlOf(page)).spec.ingress[0].from[1].ipBlock.cidr);
  for (const address of addresses) assert.ok(ipaddr.IPv4.parse(address).match(admitted), address);
});
