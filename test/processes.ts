import { globSync, mkdirSync, rmSync, writeFileSync } from "node:fs";
import { basename } from "node:path";

/**
 * Test files share a process if their paths start with the same entry of this list. With one process per file, loading and
 * compiling the modules would take longer than most tests. The slowest groups start first.
 */
const PROCESSES = [
  "sim/seeds",
  "sim",
  "dns",
  "kubernetes",
  "grpc",
  "embedded-kubernetes",
  "gossip",
  "", // All others.
];
/** `npm test` runs the files in this folder. */
const FOLDER = ".causeway/tests";
const IMPORTS = `import { after, suite } from "node:test";
import { failIfStillRunning } from "../../test/support/still-running.ts";
`;

const files = globSync("test/**/*.test.ts").sort();
const shared = Map.groupBy(files, (file) => PROCESSES.findIndex((start) => file.startsWith(`test/${start}`)));
rmSync(FOLDER, { recursive: true, force: true });
mkdirSync(FOLDER, { recursive: true });
for (const [index, together] of shared) {
  const name = basename(PROCESSES[index]!) || "others";
  const suites = together.map((file) => `await suite("${file}", () => import("../../${file}"));\n`);
  writeFileSync(
    `${FOLDER}/${index}-${name}.js`,
    `${IMPORTS}\n${suites.join("")}after(failIfStillRunning);\n`,
  );
}
