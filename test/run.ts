/**
 * `node test/run.ts [--FLAG=VALUE …] PATTERN …` runs `node --test`, but fails if a part of the selection matches no test.
 * With the variable FAIL_ON_SKIP, it also fails if a test is skipped.
 */
import { findFiles, SelectionError, TestSelection } from "./support/selection.ts";

const NAME_FLAG = "--test-name-pattern=";
const args = process.argv.slice(2);
const flags = args.filter((arg) => arg.startsWith("-"));
const namePatterns = flags
  .filter((flag) => flag.startsWith(NAME_FLAG))
  .map((flag) => flag.slice(NAME_FLAG.length));

const stop = new AbortController();
for (const signal of ["SIGINT", "SIGTERM"] as const) process.once(signal, () => stop.abort());

try {
  const files = findFiles(args.filter((arg) => !arg.startsWith("-")));
  if (files.length === 0) throw new SelectionError("Name a test file, or a pattern for them");
  const selection = new TestSelection(namePatterns);
  const otherFlags = flags.filter((flag) => !flag.startsWith(NAME_FLAG));
  process.exitCode = await selection.run([...otherFlags, ...files], process.env, stop.signal);
  if (process.exitCode === 0) selection.requireMatches();
  if (process.env.FAIL_ON_SKIP) selection.requireNoSkips();
} catch (error) {
  if (!(error instanceof SelectionError)) throw error;
  console.error(error.message);
  process.exitCode = 1;
}
