import { execFile } from "node:child_process";
import { cpSync, globSync, lstatSync, realpathSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";

export const PROJECT = fileURLToPath(new URL("../../", import.meta.url));

/** The commit from which a release is built. */
export interface Source {
  /** Web address of the Git repository. */
  readonly repository: string | undefined;
  readonly commit: string;
  /** Time of the commit. It replaces the time of the build, so that images are reproducible. */
  readonly time: string;
}

/** Reports a failure without a stack trace, and with exit status 1. */
export async function runScript(main: () => Promise<void>): Promise<void> {
  try {
    await main();
  } catch (error) {
    console.error(error instanceof Error ? error.message : String(error));
    process.exitCode = 1;
  }
}

/** Runs a build tool to its end. @returns its standard output */
export async function runTool(program: string, args: readonly string[], cwd = PROJECT): Promise<string> {
  try {
    const running = promisify(execFile)(program, args, { cwd, maxBuffer: 64 * 2 ** 20 });
    running.child.stdin?.end(); // A tool that asks for a password must fail, not wait.
    return (await running).stdout;
  } catch (cause) {
    if ((cause as NodeJS.ErrnoException).code !== "ENOENT") throw cause;
    throw new Error(`${program} is not installed: see .github/RELEASING.md`, { cause });
  }
}

/** Copies the files that the code needs and the bundler does not write, such as manifests and the status page. */
export function copyAssets(into: string): void {
  const exclude = [
    "**/*.ts",
    "src/**/*.md",
    "src/cli/{*causeway,run-node}",
    "src/**/tsconfig*",
    "deploy/Dockerfile*",
  ];
  for (const file of globSync("{src,deploy}/**/{*,.*}", { cwd: PROJECT, exclude })) {
    // The charts contain symbolic links, which npm would omit.
    if (!lstatSync(join(PROJECT, file)).isDirectory())
      cpSync(realpathSync(join(PROJECT, file)), join(into, file), { recursive: true });
  }
}
