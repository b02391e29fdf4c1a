import { spawn } from "node:child_process";
import { once } from "node:events";
import { existsSync, readFileSync, rmSync } from "node:fs";
import { join, resolve } from "node:path";
import { createInterface } from "node:readline";
import { setTimeout as sleep } from "node:timers/promises";
import { parseArgs } from "node:util";
import { percentile } from "../support/demo.ts";
import { printFigure } from "../support/goal.ts";

// Compares the start time and the memory of `npm start` with those of another checkout, in which `npm ci` has run:
// `npm run bench -- demo-start --beside DIR [--rounds 5]`. In both checkouts, it deletes a state that `--keep-state` saved.

const REST_MS = 5_000;
const FIGURES = {
  readyMs: "time until the demo is ready, ms",
  memoryMib: "memory of all its processes 5 s later, MiB",
} as const;
type Figure = keyof typeof FIGURES;
type Sample = Record<Figure, number>;

const { beside = "", rounds } = parseArgs({
  options: { beside: { type: "string" }, rounds: { type: "string", default: "5" } },
}).values;
if (beside === "" || !existsSync(resolve(beside, "src/demo/main.ts")) || !/^[1-9]\d*$/.test(rounds)) {
  console.error("Usage: npm run bench -- demo-start --beside CHECKOUT [--rounds N]");
  process.exit(2);
}

/**
 * Adds the memory of a process and its descendants. Excludes mapped files: the checkout whose Node also runs this benchmark would
 * seem smaller.
 */
function treeMemoryMib(pid: number): number {
  const kib = Number(/^Pss_Anon:\s+(\d+)/m.exec(readFileSync(`/proc/${pid}/smaps_rollup`, "utf8"))?.[1]);
  const children = readFileSync(`/proc/${pid}/task/${pid}/children`, "utf8").match(/\d+/g) ?? [];
  return children.reduce((sum, child) => sum + treeMemoryMib(Number(child)), kib / 1_024);
}

async function runDemo(checkout: string): Promise<Sample> {
  const { NODE_COMPILE_CACHE: _, ...env } = process.env;
  const startMs = performance.now();
  const npm = spawn("npm", ["start"], { cwd: checkout, env, stdio: ["ignore", "pipe", "inherit"] });
  const exited = once(npm, "exit");
  let sample: Sample | undefined;
  for await (const line of createInterface(npm.stdout)) {
    if (!line.startsWith("Ready after")) continue;
    const readyMs = performance.now() - startMs;
    await sleep(REST_MS);
    try {
      sample = { readyMs, memoryMib: treeMemoryMib(npm.pid!) };
    } finally {
      npm.kill("SIGTERM");
    }
  }
  await exited;
  if (sample === undefined) throw new Error(`The demo in ${checkout} ended before it was ready`);
  return sample;
}

const versions = [resolve(beside), resolve(import.meta.dirname, "../..")].map((checkout) => ({
  checkout,
  samples: { first: [] as Sample[], later: [] as Sample[] },
}));
for (let round = 0; round < Number(rounds); round += 1)
  for (const { checkout, samples } of round % 2 === 0 ? versions : versions.toReversed()) {
    rmSync(join(checkout, ".causeway/compile-cache"), { recursive: true, force: true });
    samples.first.push(await runDemo(checkout));
    samples.later.push(await runDemo(checkout));
  }

for (const start of ["first", "later"] as const)
  for (const figure of Object.keys(FIGURES) as Figure[]) {
    const [other = [], own = []] = versions.map(({ samples }) => samples[start].map((each) => each[figure]));
    const range = (values: number[]): string =>
      [0, 0.5, 1].map((share) => percentile(values, share).toFixed(0)).join(" / ");
    console.log(
      `  ${start} start, ${FIGURES[figure]} (min, median, max): ${range(own)}, beside ${range(other)}`,
    );
    printFigure("  ratio of the medians", percentile(own, 0.5) / percentile(other, 0.5), "", { atMost: 1 });
  }
