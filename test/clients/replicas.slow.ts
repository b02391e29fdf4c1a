import { test } from "node:test";
import { expectPrintedCommandsSucceed, useDemoWithShell } from "./printed-commands.ts";

const demo = await useDemoWithShell(2);

test("every command that the demo prints succeeds with two replicas of each daemon", () =>
  expectPrintedCommandsSucceed(demo));
