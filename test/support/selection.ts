/** `node --test` passes if a pattern for files or names matches nothing, so a renamed file or test would silently leave a check. */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { globSync, mkdtempDisposableSync, readFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { LESS_CPU } from "./less-cpu.ts";
import type { ReportedTest } from "./ran-tests-reporter.ts";

const REPORTER = join(import.meta.dirname, "ran-tests-reporter.ts");

export class SelectionError extends Error {}

/**
 * Returns the files that match the patterns, sorted and relative to `cwd`.
 * @throws SelectionError if a pattern, or an alternative in its braces, matches no file
 */
export function findFiles(patterns: readonly string[], cwd = "."): readonly string[] {
  const files = patterns.flatMap(expandBraces).flatMap((pattern) => {
    const found = globSync(pattern, { cwd });
    if (found.length === 0) throw new SelectionError(`No test file matches ${pattern}`);
    return found;
  });
  return [...new Set(files)].sort();
}

function expandBraces(pattern: string): readonly string[] {
  const [braces, choices] = /\{([^{}]*)\}/.exec(pattern) ?? [];
  if (braces === undefined) return [pattern];
  return choices!.split(",").flatMap((choice) => expandBraces(pattern.replace(braces, choice)));
}

/** Runs tests by `node --test`, possibly several times, and remembers which have run. */
export class TestSelection {
  readonly #namePatterns: readonly string[];
  /** The texts against which the runner matches a pattern: the name of each test and suite, alone and after those of its suites. */
  readonly #names = new Set<string>();
  readonly #skipped: string[] = [];

  /** @param namePatterns values of `--test-name-pattern`. Without one, all tests run */
  constructor(namePatterns: readonly string[]) {
    for (const pattern of namePatterns) parsePattern(pattern);
    this.#namePatterns = namePatterns;
  }

  /** @param args flags of the runner, and then files @returns exit status */
  async run(args: readonly string[], env = process.env, signal?: AbortSignal): Promise<number> {
    using folder = mkdtempDisposableSync(join(tmpdir(), "causeway-tests-"));
    const report = join(folder.path, "ran.jsonl");
    const flags = [
      ...(args.some((arg) => arg.startsWith("--test-reporter=")) ? [] : ["--test-reporter=spec"]),
      "--test-reporter-destination=stdout",
      `--test-reporter-destination=${report}`,
      ...this.#namePatterns.map((pattern) => `--test-name-pattern=${pattern}`),
      ...args.filter((arg) => arg.startsWith("-")),
      `--test-reporter=${REPORTER}`,
    ];
    const files = args.filter((arg) => !arg.startsWith("-"));
    const runner = spawn(process.execPath, ["--test", ...flags, ...files], {
      stdio: "inherit",
      env: { ...LESS_CPU, ...env },
    });
    signal?.addEventListener("abort", () => runner.kill("SIGTERM"));
    const [code] = (await once(runner, "exit")) as [number | null];
    if (code === 0) this.#record(readFileSync(report, "utf8"));
    return code ?? 1;
  }

  /**
   * To be called after all runs have passed.
   * @throws SelectionError if no test has run, or none for an alternative of a pattern. A skipped test does not count
   */
  requireMatches(): void {
    const unmatched = this.#namePatterns
      .map(parsePattern)
      .flatMap(({ source, flags }) =>
        alternativesOf(source).filter(
          (each) => !this.#names.values().some((name) => new RegExp(each, flags).test(name)),
        ),
      );
    if (unmatched.length > 0)
      throw new SelectionError(unmatched.map((each) => `No test that has run matches /${each}/`).join("\n"));
    if (this.#names.size === 0)
      throw new SelectionError("No test has run: the files have none, or all were skipped");
  }

  /** @throws SelectionError if a test was skipped */
  requireNoSkips(): void {
    if (this.#skipped.length > 0)
      throw new SelectionError(`FAIL_ON_SKIP is set, but tests were skipped:\n${this.#skipped.join("\n")}`);
  }

  #record(report: string): void {
    for (const line of report.split("\n").filter(Boolean)) {
      const { names, skip } = JSON.parse(line) as ReportedTest;
      if (skip) this.#skipped.push(`${names.join(" ")}: ${skip}`);
      else
        for (const [at, name] of names.entries()) this.#names.add(name).add(names.slice(0, at + 1).join(" "));
    }
  }
}

/** Like the runner, this accepts both `text` and `/text/flags`. */
function parsePattern(pattern: string): RegExp {
  const [, source = pattern, flags] = /^\/(.*)\/([a-z]*)$/.exec(pattern) ?? [];
  try {
    return new RegExp(source, flags);
  } catch (cause) {
    throw new SelectionError((cause as Error).message, { cause });
  }
}

/** Splits a regular expression into those without `|` that together match the same: `a|b(c|d)` gives `a`, `b(c)` and `b(d)`. */
export function alternativesOf(source: string): readonly string[] {
  // The open groups, each with the positions of its start and its bars. The first entry is the whole expression.
  const open = [{ start: 0, bars: [] as number[] }];
  const tokens = source.matchAll(/\\.|\[(?:\\.|[^\]])*\]|\((?:\?(?:<\w+>|<?[=!]|\w*:))?|[)|]|$/g);
  for (const { 0: token, index } of tokens) {
    if (token.startsWith("(")) open.push({ start: index + token.length, bars: [] });
    if (token === "|") open.at(-1)!.bars.push(index);
    if (token !== ")" && token !== "") continue;
    const { start, bars } = open.pop()!;
    if (bars.length === 0) continue;
    const choices = [start - 1, ...bars].map((before, at) => source.slice(before + 1, bars[at] ?? index));
    return [
      ...new Set(
        choices.flatMap((choice) => alternativesOf(source.slice(0, start) + choice + source.slice(index))),
      ),
    ];
  }
  return [source];
}
