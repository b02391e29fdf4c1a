import assert from "node:assert/strict";
import { existsSync, mkdtempDisposableSync, readFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { test } from "node:test";
import { readState } from "../../src/demo/kept-state.ts";
import { eventually } from "../support/eventually.ts";
import { PROJECT_FOLDER, ShellCommand } from "../support/shell.ts";
import { findPortBase } from "../support/start-demo.ts";

test("the demo stops its daemons and saves its state when its terminal is closed", async () => {
  using folder = mkdtempDisposableSync(`${tmpdir()}/causeway-terminal-`);
  const demo = `"${PROJECT_FOLDER}src/cli/causeway" demo --keep-state --port-base ${await findPortBase(27_000)}`;
  // The outer shell ends with the terminal, as a user's shell does. The inner one survives to record the exit status.
  const script = `cd "${folder.path}"; (trap : HUP; ${demo}; echo $? > new; mv new status); :`;
  using terminal = new ShellCommand(`sh -c '${script}'`, { hasTerminal: true });
  await terminal.answer(/Ctrl-C stops the demo/, "");
  const pids = Array.from(terminal.output.matchAll(/pid (\d+)/g), ([, pid]) => Number(pid));
  assert.equal(pids.length, 3);

  terminal.closeTerminal();
  await eventually("the demo has ended", () => existsSync(`${folder.path}/status`));
  for (const id of ["east", "west", "north"])
    assert.ok(readState(`${folder.path}/.causeway/${id}/state.json`, id), `the state of ${id} is saved`);
  for (const pid of pids) assert.throws(() => process.kill(pid, 0), { code: "ESRCH" });
  assert.equal(readFileSync(`${folder.path}/status`, "utf8"), "0\n");
});
