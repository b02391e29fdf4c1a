import assert from "node:assert/strict";
import { poll } from "../../../src/cli/poll.ts";
import { causeway } from "../../support/run-command.ts";
import { HANGS_AFTER_MS } from "../../support/until.ts";

/**
 * Runs a command in this process, and asserts its exit status and output.
 * @param line arguments with spaces between them
 * @returns standard output
 */
export function expectCommand(line: string, code: number, ...patterns: readonly RegExp[]): Promise<string> {
  return repeatCommand(0, line, code, patterns);
}

/** Repeats a command that changes nothing, until it has the expected result. */
export function awaitCommand(line: string, code: number, ...patterns: readonly RegExp[]): Promise<string> {
  return repeatCommand(HANGS_AFTER_MS / 1_000, line, code, patterns);
}

async function repeatCommand(
  seconds: number,
  line: string,
  code: number,
  patterns: readonly RegExp[],
): Promise<string> {
  const [name = "", ...args] = line.split(" ");
  const run = async () => {
    // A request must not fail because the machine is busy. The same option in `line` has precedence.
    const result = await causeway(name, "--request-timeout=100s", ...args);
    const text = result.stdout + result.stderr;
    return { ...result, text, missing: patterns.filter((pattern) => !pattern.test(text)).map(String) };
  };
  const last = await poll(run, (result) => result.code === code && result.missing.length === 0, seconds);
  assert.equal(last.code, code, `causeway ${line}: exit status ${last.code}\n${last.text}`);
  assert.deepEqual(
    last.missing,
    [],
    `causeway ${line}: no match for ${last.missing.join(", ")}\n${last.text}`,
  );
  return last.stdout;
}
