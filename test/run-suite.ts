/** `node test/run-suite.ts quick|heavy [--FLAG=VALUE …]` runs one of the suites of `suites.ts`. */
import { mkdirSync, rmSync, writeFileSync } from "node:fs";
import { availableParallelism } from "node:os";
import { heavyFiles, quickFiles } from "./suites.ts";

/**
 * In the quick suite, the folders of each entry share a process, and all other folders share one more. With one process per
 * file, loading and compiling the modules would take longer than most tests.
 */
const SHARED = [
  ["cli", "controllers", "released", "setup"],
  ["kubernetes", "embedded-kubernetes"],
  ["demo", "dns", "gossip", "grpc"],
];
/**
 * In the heavy suite, files that match the same pattern share a process. Each other file has its own, including `failover.test.ts`,
 * which takes minutes by itself.
 */
const SHARED_HEAVY = [
  /^test\/sim\/failover\/(?!failover\.test)/,
  /^test\/sim\/(?!failover\/)/,
  /^test\/cli\//,
  /^test\/daemon\//,
  /^test\/(health|kubernetes|released)\//,
];
const IMPORTS = `import { after, suite } from "node:test";
import { assertRealTime } from "../../test/support/real-time.ts";
import { failIfStillRunning } from "../../test/support/still-running.ts";
`;
/** This limit only ends a test that hangs. */
const TIMEOUT_MS = 600_000;

function groupByProcess(suite: string | undefined): readonly (readonly string[])[] {
  const groups =
    suite === "heavy"
      ? Map.groupBy(heavyFiles(), (file) => SHARED_HEAVY.find((pattern) => pattern.test(file)) ?? file)
      : Map.groupBy(quickFiles(), (file) => SHARED.find((folders) => folders.includes(file.split("/")[1]!)));
  return [...groups.values()];
}

/** Writes a program for each process, which runs its files as suites. The runner starts them in the order of their names. */
function writePrograms(folder: string, groups: readonly (readonly string[])[]): void {
  rmSync(folder, { recursive: true, force: true });
  mkdirSync(folder, { recursive: true });
  for (const [index, files] of groups.entries()) {
    const suites = files.map(
      (file) => `await suite("${file}", () => { after(assertRealTime); return import("../../${file}"); });\n`,
    );
    const name = String(index).padStart(3, "0");
    writeFileSync(`${folder}/${name}.js`, `${IMPORTS}\n${suites.join("")}after(failIfStillRunning);\n`);
  }
}

const [suite, ...flags] = process.argv.slice(2);
const folder = `.causeway/${suite}-tests`;
const groups = groupByProcess(suite);
writePrograms(folder, groups);
process.execve!(
  process.execPath,
  [
    process.execPath,
    "test/run.ts",
    `--test-concurrency=${suite === "heavy" ? availableParallelism() + 1 : groups.length}`,
    `--test-timeout=${TIMEOUT_MS}`,
    "--test-reporter=./test/support/file-reporter.ts",
    ...flags,
    `${folder}/*.js`,
  ],
  process.env,
);
