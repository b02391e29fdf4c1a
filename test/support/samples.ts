/**
 * Compares the samples of output in a document with a real run. A sample is a `text` block directly after an `sh` block. It shows
 * what the last line of that block prints. With `RECORD_SAMPLES=1`, empty samples are filled in.
 */
import assert from "node:assert/strict";
import { readFileSync, writeFileSync } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";
import { partOf } from "../clients/documents.ts";
import { eventually } from "./eventually.ts";

const STEP = /^```sh\n(.*?)\n```$(?:\n\n```text\n(.*?)^```$)?/gms;
/** A new sample has no text to wait for, so the clusters get this time to settle. */
const SETTLE_MS = 6_000;
const VARYING: readonly (readonly [RegExp, string])[] = [
  [/\d{4}-\d\d-\d\d[T ][\d:.]+Z?|\b\d\d:\d\d:\d\d\b/g, "TIME"],
  [/\b(\d+\.){3}\d+(:\d+)?|\bfd[\da-f]{2}:[\da-f:]+/g, "ADDRESS"],
  [/\bv?\d+\.\d+\.\d+\b/g, "VERSION"],
  [/<?\b(\d+(\.\d+)? ?(ms|s|min|m|h|d) *)+\b/g, " DURATION "],
  // Whether `status` has this line depends on how the test has prepared the clusters.
  [/^Failures in the last day .*/gm, ""],
  // The width of a column depends on its values.
  [/ +/g, " "],
  [/^ | $/gm, ""],
];

function normalise(text: string): string {
  return `${VARYING.reduce((rest, [pattern, name]) => rest.replace(pattern, name), text).trim()}\n`;
}

/** Ignores times, addresses and versions. In the sample, `…` stands for a part of a line or, if alone, for any number of lines. */
export function matchesSample(sample: string, printed: string): boolean {
  const lines = normalise(sample).trimEnd().split("\n");
  const patterns = lines.map((line) =>
    line === "…"
      ? "(.*\n)*"
      : `${line
          .split("…")
          .map((part) => RegExp.escape(part))
          .join(".*")}\n`,
  );
  return new RegExp(`^${patterns.join("")}$`).test(normalise(printed));
}

/**
 * Runs the `sh` blocks of a page in order. A command with a sample is repeated until it prints that sample, so no test depends on
 * the speed of the machine. If a command prints something else the second time, let an earlier sample await the state that it needs.
 * @param run runs commands in a shell, and returns their output
 * @param until the heading at which to stop
 */
export async function followPage(
  path: string,
  run: (commands: string) => Promise<string>,
  until?: string,
): Promise<void> {
  const page = readFileSync(path, "utf8");
  const end = until === undefined ? page.length : page.indexOf(`\n${until}\n`);
  assert.ok(end > 0, `${path} has no ${until}`);
  await followText(path, page.slice(0, end), run);
}

/** Like {@link followPage}, from a `##` heading to the next one. */
export function followSection(
  path: string,
  heading: string,
  run: (commands: string) => Promise<string>,
): Promise<void> {
  return followText(path, partOf(readFileSync(path, "utf8"), heading), run);
}

async function followText(
  path: string,
  text: string,
  run: (commands: string) => Promise<string>,
): Promise<void> {
  for (const [step, commands = "", sample] of text.matchAll(STEP)) {
    if (sample === undefined) {
      await run(commands);
      continue;
    }
    const lines = commands.split("\n");
    const last = lines.pop();
    await run(lines.join("\n"));
    // A report about a failure has an exit status above 0.
    const print = () => run(`{ ${last}\n} || true`);
    if (sample === "" && process.env.RECORD_SAMPLES) await record(path, step, print);
    else
      await eventually(`${path} shows the output of ${last}`, async () => {
        const printed = await print();
        assert.ok(matchesSample(sample, printed), `It prints:\n${printed}`);
      });
  }
}

async function record(path: string, step: string, print: () => Promise<string>): Promise<void> {
  await sleep(SETTLE_MS);
  const filled = `${step.slice(0, -"```".length)}${(await print()).replace(/ +$/gm, "").trimEnd()}\n\`\`\``;
  const page = readFileSync(path, "utf8").replace(step, () => filled);
  writeFileSync(path, page);
}
