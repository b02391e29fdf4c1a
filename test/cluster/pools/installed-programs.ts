import { hash } from "node:crypto";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { run } from "../commands.ts";
import { log } from "../log.ts";
import { buildProgram } from "../programs/build.ts";
import { cached } from "../programs/cache.ts";

export const SOURCES = join(import.meta.dirname, "programs");
const SLOW = { timeoutMs: 600_000 };

/** Paths on this machine. */
export interface InstalledPrograms {
  readonly go: string;
  readonly python: string;
  readonly java: string;
  readonly javaClasses: string;
  /** The installations of Python and Java, which may be outside `/usr`. */
  readonly runtimeFolders: readonly string[];
}

/** Builds the programs and installs their libraries, unless they are in the cache. */
export async function installPrograms(): Promise<InstalledPrograms> {
  const [go, environment, javaClasses] = await Promise.all([
    buildProgram("pools", undefined, log, new AbortController().signal),
    cachedFrom("requirements.txt", async (file, into) => {
      await run("python3", ["-m", "venv", into], SLOW);
      await run(`${into}/bin/pip`, ["install", "--only-binary", ":all:", "--requirement", file], SLOW);
    }),
    cachedFrom("Clients.java", async (file, into) => {
      await run("javac", ["--release", "25", "-d", into, file], SLOW);
    }),
  ]);
  const python = `${environment}/bin/python`;
  const pythonHome = (await run(python, ["-c", "import sys; print(sys.base_prefix)"])).trim();
  const properties = await run("sh", ["-c", "java -XshowSettings:properties -version 2>&1"]);
  const javaHome = /java\.home = (.+)/.exec(properties)![1]!;
  return { go, python, java: `${javaHome}/bin/java`, javaClasses, runtimeFolders: [pythonHome, javaHome] };
}

async function cachedFrom(
  name: string,
  make: (file: string, into: string) => Promise<void>,
): Promise<string> {
  const file = join(SOURCES, name);
  const versions = await Promise.all(["python3", "javac"].map((tool) => run(tool, ["--version"])));
  const key = hash("sha256", [readFileSync(file, "utf8"), ...versions].join());
  return cached(`pools-${key.slice(0, 16)}`, (into) => make(file, into));
}
