import assert from "node:assert/strict";
import { causeway } from "../../support/run-command.ts";

/** @returns standard output of a command that must succeed */
export async function ok(command: string): Promise<string> {
  const { code, stdout, stderr } = await causeway(...command.split(" "));
  assert.equal(code, 0, stdout + stderr);
  return stdout;
}

/** @returns standard error of a command that must refuse to run */
export async function refused(command: string, message: RegExp): Promise<string> {
  const { code, stdout, stderr } = await causeway(...command.split(" "));
  assert.equal(code, 2, stdout + stderr);
  assert.match(stderr, message);
  return stderr;
}
