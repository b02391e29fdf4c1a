import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { cpSync, mkdirSync, mkdtempDisposableSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { test } from "node:test";

const PROJECT = join(import.meta.dirname, "../..");
const ELIGIBILITY = "selection/cluster-eligibility.ts";

/** By the importing file. */
const FORBIDDEN = {
  "cli/install/a.ts": `../../resolve/${ELIGIBILITY}`,
  "cli/a.ts": `../resolve/${ELIGIBILITY}`,
  "http/page/a.ts": `../../resolve/${ELIGIBILITY}`,
  "problems/a.ts": `../resolve/${ELIGIBILITY}`,
  "problems/b.ts": "../http/server.ts",
  "resolve/report/a.ts": `../${ELIGIBILITY}`,
  "resolve/report/b.ts": "../outputs/plan-slices.ts",
  "resolve/report/explain/a.ts": `../../${ELIGIBILITY}`,
  "resolve/report/explain/b.ts": "../../moves/causes.ts",
  "resolve/selection/b.ts": "../forecast/load.ts",
  "resolve/forecast/a.ts": `../${ELIGIBILITY}`,
  "resolve/a.ts": "./report/explain.ts",
  "resolve/selection/a.ts": "../report/explain.ts",
  "health/a.ts": "../resolve/report/explain.ts",
  "health/b.ts": "../problems/problem.ts",
};
const ALLOWED = {
  "cli/b.ts": "../resolve/traffic/routes.ts",
  "resolve/report/c.ts": "../traffic/routes.ts",
  "resolve/report/explain/c.ts": "../traffic.ts",
  "resolve/traffic/a.ts": `../${ELIGIBILITY}`,
};

test("the linter keeps reports from judging endpoints, and the resolver and the health check from importing reports", () => {
  using folder = mkdtempDisposableSync(join(tmpdir(), "causeway-lint-"));
  for (const file of ["package.json", ".oxlintrc.json", "src/import-order.ts"])
    cpSync(join(PROJECT, file), join(folder.path, file));
  symlinkSync(join(PROJECT, "node_modules"), join(folder.path, "node_modules"));
  for (const [file, imported] of Object.entries({ ...FORBIDDEN, ...ALLOWED })) {
    const path = join(folder.path, "src", file);
    mkdirSync(dirname(path), { recursive: true });
    writeFileSync(path, `import { value } from "${imported}";\n\nexport const copy: unknown = value;\n`);
  }
  const { stdout, stderr } = spawnSync(
    process.execPath,
    ["node_modules/.bin/oxlint", "--config", "src/import-order.ts", "--format", "unix", "src"],
    { cwd: folder.path, encoding: "utf8" },
  );
  const refused = Array.from(stdout.matchAll(/^src\/(\S+?):.*no-restricted-imports/gm), ([, file]) => file!);
  assert.deepEqual(new Set(refused), new Set(Object.keys(FORBIDDEN)), stdout + stderr);
});
