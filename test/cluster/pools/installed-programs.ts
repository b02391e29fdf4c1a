import { hash } from "node:crypto";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { run } from "../commands.ts";
import { log } from "../log.ts";
import { buildProgram } from "../programs/build.ts";
import { cached } from "../programs/cache.ts";

export const SOURCES = join(import.meta.dirname, "programs");
const SLOW = { timeoutMs: 600_000 };

/** Paths in the cache. */
export interface InstalledPrograms {
  readonly go: string;
  readonly python: string;
  readonly javaClasses: string;
}

/** Builds the programs and installs their libraries, unless they are in the cache. */
export async function installPrograms(): Promise<InstalledPrograms> {
  const [go, environment, javaClasses] = await Promise.all([
    buildProgram("pools", undefined, log, new AbortController().signal),
    cachedFrom("requirements.txt", async (file, into) => {
      await run("/usr/bin/python3", ["-m", "venv", into], SLOW);
      await run(`${into}/bin/pip`, ["install", "--only-binary", ":all:", "--requirement", file], SLOW);
    }),
    cachedFrom("Clients.java", async (file, into) => {
      await run("/usr/bin/javac", ["-d", into, file], SLOW);
    }),
  ]);
  return { go, python: `${environment}/bin/python`, javaClasses };
}

function cachedFrom(name: string, make: (file: string, into: string) => Promise<void>): Promise<string> {
  const file = join(SOURCES, name);
  return cached(`pools-${hash("sha256", readFileSync(file)).slice(0, 16)}`, (into) => make(file, into));
}
