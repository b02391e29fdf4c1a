import { readFileSync } from "node:fs";
import { test } from "node:test";
import { adaptTo, commandsOf } from "./documents.ts";
import { EXPORT_KUBECONFIG, expectPrintedCommandsSucceed, useDemoWithShell } from "./printed-commands.ts";

const README = readFileSync(new URL("../../README.md", import.meta.url), "utf8");

const { demo, run } = await useDemoWithShell(1);

test("every command that the demo prints succeeds", () => expectPrintedCommandsSucceed({ demo, run }));

test("every command of README.md's demo succeeds", async () => {
  await run(adaptTo(demo, commandsOf(README, "## Try it").replace("npm ci && npm start\n", "")));
  await run(adaptTo(demo, EXPORT_KUBECONFIG + commandsOf(README, "## Break it")));
});
