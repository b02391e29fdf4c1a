import assert from "node:assert/strict";
import { before, test } from "node:test";
import { runTool } from "../../../deploy/release/project.ts";
import { VERSION } from "../../../src/daemon/version.ts";
import { emptyFolder, expectWorkingDemo, NPM_INSTALL } from "./installed.ts";

const folder = emptyFolder();
const bin = `${folder}/node_modules/.bin`;

before(async () => {
  await runTool("npm", ["pack", "--ignore-scripts=false", "--pack-destination", folder]);
  await runTool("npm", [...NPM_INSTALL, "--prefix=.", `./causeway-${VERSION}.tgz`], folder);
});

test("the installed package has its commands", async () => {
  assert.match(await runTool(`${bin}/causeway`, ["--help"], folder), /causeway COMMAND/);
  assert.match(await runTool(`${bin}/causeway`, ["daemon", "--help"], folder), /^Usage: causeway daemon /m);
  assert.match(await runTool(`${bin}/kubectl-causeway`, ["manifests"], folder), /^kind: Deployment$/m);
});

test("the installed package runs the demo, and leaves no process behind", () =>
  expectWorkingDemo(folder, `${bin}/causeway`, "demo"));
