import { execFileSync, spawnSync } from "node:child_process";
import { cpSync, existsSync, globSync, readFileSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { join, resolve } from "node:path";
import type { Mutant } from "./mutants.ts";
import type { Started } from "./test-process.ts";

export interface Selection {
  readonly files: readonly string[];
  /** The name of the only test to run. */
  readonly only?: string | undefined;
  readonly skipped?: readonly string[];
  /** Ends a mutant that loops. Unlike a timeout, this does not depend on the load of the machine. */
  readonly maxCpuSeconds: number;
}

export interface Failure extends Started {
  /** The tests of its file that have run, including the one that failed. */
  readonly ran: readonly string[];
}

/** A copy of the working tree, in which mutants are planted. */
export class ProjectCopy {
  readonly #folder: string;

  constructor(folder: string) {
    this.#folder = resolve(folder);
    rmSync(folder, { recursive: true, force: true });
    const listed = execFileSync("git", ["ls-files", "-z", "--cached", "--others", "--exclude-standard"]);
    for (const file of String(listed).split("\0").filter(existsSync)) cpSync(file, join(folder, file));
    symlinkSync(resolve("node_modules"), join(folder, "node_modules"));
  }

  /** @param patterns paths below `test/`, without the suffix */
  findTests(patterns: readonly string[]): readonly string[] {
    return patterns.flatMap((pattern) =>
      globSync(`test/${pattern}.{test,kubectl}.ts`, { cwd: this.#folder }).sort(),
    );
  }

  /** Runs tests with mutants that do not overlap. @returns the first failure */
  test(mutants: readonly Mutant[], selection: Selection): Failure | undefined {
    const originals = new Map<string, string>();
    for (const { file, start, end, replacement } of mutants.toSorted((a, b) => b.start - a.start)) {
      const path = join(this.#folder, file);
      const text = readFileSync(path, "utf8");
      originals.getOrInsert(path, text);
      writeFileSync(path, text.slice(0, start) + replacement + text.slice(end));
    }
    const failure = this.#run(selection);
    for (const [path, text] of originals) writeFileSync(path, text);
    return failure;
  }

  #run({ files, only, skipped = [], maxCpuSeconds }: Selection): Failure | undefined {
    const node = [
      process.execPath,
      "--max-old-space-size=2048",
      "--test-timeout=120000",
      ...(only === undefined ? [] : [`--test-name-pattern=^${RegExp.escape(only)}$`]),
      ...skipped.map((name) => `--test-skip-pattern=^${RegExp.escape(name)}$`),
    ];
    // Faulty code could send packets anywhere, so it gets a network that has only loopback.
    const script = `ip link set lo up && ulimit -c 0 && ulimit -t ${maxCpuSeconds} && exec "$@"`;
    const shell = ["--map-root-user", "--net", "sh", "-c", script, "sh"];
    const { status, output, error } = spawnSync(
      "unshare",
      [...shell, ...node, "test/mutants/test-process.ts", ...files],
      {
        cwd: this.#folder,
        env: { ...process.env, NODE_COMPILE_CACHE: `${this.#folder}-compile-cache` },
        stdio: ["ignore", "ignore", "ignore", "pipe"],
        encoding: "utf8",
        maxBuffer: Number.POSITIVE_INFINITY,
      },
    );
    if (error || !output[3])
      throw new Error("The tests did not start: they need unshare, ip and user namespaces", { cause: error });
    if (status === 0) return undefined;
    const started = output[3]
      .trim()
      .split("\n")
      .map((line): Started => JSON.parse(line));
    const last = started.at(-1)!;
    return { ...last, ran: started.flatMap(({ file, test }) => (file === last.file ? (test ?? []) : [])) };
  }
}
