/** Finds the small faults that Stryker would plant. Its own runners cannot stop `node:test` at the first failure. */
import { execFileSync } from "node:child_process";
import { hash } from "node:crypto";
import { existsSync, readFileSync } from "node:fs";
import { createRequire } from "node:module";
import { join, resolve } from "node:path";

/** It is installed at the first run, because `npm ci` would get about 100 more packages. */
const INSTRUMENTER = { name: "@stryker-mutator/instrumenter", version: "10.1.1" };

export interface Mutant {
  /** Stays the same while its line does. */
  readonly id: string;
  readonly file: string;
  readonly line: number;
  /** The offsets of the text that is replaced. */
  readonly start: number;
  readonly end: number;
  readonly original: string;
  readonly replacement: string;
}

/** Both numbers begin at 0. */
interface Position {
  readonly line: number;
  readonly column: number;
}

interface StrykerMutant {
  readonly mutatorName: string;
  readonly location: { readonly start: Position; readonly end: Position };
  readonly replacement: string;
}

interface Instrumenter {
  instrument(files: readonly object[], options: object): Promise<{ mutants: readonly StrykerMutant[] }>;
}

async function loadInstrumenter(cache: string): Promise<Instrumenter> {
  const { name, version } = INSTRUMENTER;
  const prefix = resolve(cache, `stryker-${version}`);
  if (!existsSync(join(prefix, "node_modules", name))) {
    const flags = ["--prefix", prefix, "--ignore-scripts", "--no-audit", "--no-fund"];
    execFileSync("npm", ["install", ...flags, `${name}@${version}`], { stdio: ["ignore", 2, 2] });
  }
  const stryker = await import(createRequire(`${prefix}/`).resolve(name));
  return new stryker.Instrumenter({ debug() {}, info() {}, isDebugEnabled: () => false });
}

/** @param cache the folder into which Stryker is installed */
export async function listMutants(files: readonly string[], cache: string): Promise<readonly Mutant[]> {
  const instrumenter = await loadInstrumenter(cache);
  const options = { plugins: null, excludedMutations: [], ignorers: [] };
  const all: Mutant[] = [];
  for (const file of files) {
    const content = readFileSync(file, "utf8");
    const { mutants } = await instrumenter.instrument([{ name: file, content, mutate: true }], options);
    all.push(...locate(mutants, file, content));
  }
  return all;
}

function locate(mutants: readonly StrykerMutant[], file: string, content: string): readonly Mutant[] {
  const lines = content.split("\n");
  const offsetOf = ({ line, column }: Position) =>
    lines.slice(0, line).reduce((offset, { length }) => offset + length + 1, column);
  const counts = new Map<string, number>();
  return mutants.map(({ mutatorName, location, replacement }) => {
    const [start, end] = [offsetOf(location.start), offsetOf(location.end)];
    const key = [file, lines[location.start.line], location.start.column, mutatorName].join("\n");
    counts.set(key, (counts.get(key) ?? 0) + 1);
    return {
      id: hash("sha256", `${key}\n${counts.get(key)}`).slice(0, 8),
      file,
      line: location.start.line + 1,
      start,
      end,
      original: content.slice(start, end),
      // The logical operators differ in their precedence.
      replacement: mutatorName === "LogicalOperator" ? `(${replacement})` : replacement,
    };
  });
}

/** A change of the source leaves the rest of a draw as it was. */
export function draw(mutants: readonly Mutant[], count: number, seed: number): readonly Mutant[] {
  const ranks = new Map(mutants.map((each) => [hash("sha256", `${seed} ${each.id}`), each]));
  const drawn = new Set(
    ranks
      .keys()
      .toArray()
      .sort()
      .slice(0, count)
      .map((rank) => ranks.get(rank)),
  );
  return mutants.filter((each) => drawn.has(each));
}

/** Divides mutants into groups that can be planted together, because they do not overlap. */
export function groupApart(mutants: readonly Mutant[]): readonly (readonly Mutant[])[] {
  const groups: Mutant[][] = [];
  for (const mutant of mutants) {
    const overlaps = ({ file, start, end }: Mutant) =>
      file === mutant.file && start < mutant.end && mutant.start < end;
    const group = groups.find((each) => !each.some(overlaps));
    if (group === undefined) groups.push([mutant]);
    else group.push(mutant);
  }
  return groups;
}
