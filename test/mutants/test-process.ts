/**
 * `node test-process.ts FILE …` runs test files in this order, loads each only when it is due, and exits at the first failure.
 * It writes a line of JSON to file descriptor 3 whenever a file or a test starts.
 */
import { writeSync } from "node:fs";
import { resolve } from "node:path";
import { afterEach, beforeEach, suite, type TestContext } from "node:test";

export interface Started {
  readonly file: string;
  /** Undefined while the file loads. */
  readonly test?: string;
}

function report(started: Started): void {
  writeSync(3, `${JSON.stringify(started)}\n`);
}

let file = "";
/** The hooks also run for subtests, which cannot be selected by their own names. */
let depth = 0;

beforeEach(({ name }) => {
  if (depth === 0) report({ file, test: name });
  depth += 1;
});

afterEach((context) => {
  depth -= 1;
  if (!(context as TestContext).passed) process.exit(1);
});

for (file of process.argv.slice(2)) {
  report({ file });
  await suite(file, () => import(resolve(file)).catch(() => process.exit(1)));
}
process.exit();
