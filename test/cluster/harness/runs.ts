import { cpSync, existsSync, globSync, mkdtempSync, readdirSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { run } from "../commands.ts";

/**
 * Folders of `ip netns`: the first has the names of the namespaces, and the second has files that it mounts over those in /etc.
 */
const NAMESPACES = "/run/netns";
export const NAMESPACE_FILES = "/etc/netns";
/** Index of the start time among the fields after the process name in /proc/PID/stat (proc_pid_stat(5), field 22). */
const START_TIME = 19;

/** Owns the files, network namespaces and programs of a set of clusters. Disposal removes them. */
export class Run implements AsyncDisposable {
  /**
   * Prefix of all names, so that two runs at the same time do not collide. It contains the process id and the start time of the
   * process, because process ids are reused.
   */
  readonly prefix: string = `cw${process.pid.toString(36)}.${startTimeOf(process.pid)}`;
  readonly folder: string = mkdtempSync(join(tmpdir(), `${this.prefix}-`));
  readonly parts: AsyncDisposableStack = new AsyncDisposableStack();

  constructor() {
    this.parts.defer(() => rmSync(this.folder, { recursive: true, force: true }));
  }

  copyLogs(to: string): void {
    // Unlike a recursive `readdirSync`, this does not follow the links that tests make to the checkout.
    for (const file of globSync("**/*.log", { cwd: this.folder, exclude: ["*/etcd/**"] }))
      cpSync(join(this.folder, file), join(to, file));
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.parts.disposeAsync();
  }
}

/** Removes the namespaces and files of runs that were killed. Their processes have ended with them. */
export async function removeLeftovers(): Promise<void> {
  for (const name of leftoversIn(NAMESPACES)) {
    try {
      await run("ip", ["netns", "delete", name]);
    } catch (error) {
      if (existsSync(`${NAMESPACES}/${name}`)) throw error; // Otherwise another run has removed it.
    }
  }
  for (const folder of [NAMESPACE_FILES, tmpdir()]) {
    for (const name of leftoversIn(folder)) rmSync(`${folder}/${name}`, { recursive: true, force: true });
  }
}

function leftoversIn(folder: string): readonly string[] {
  return existsSync(folder) ? readdirSync(folder).filter(isLeftover) : [];
}

function isLeftover(name: string): boolean {
  const [, pid, startTime] = /^cw([0-9a-z]+)\.([0-9a-z]+)-/.exec(name) ?? [];
  return pid !== undefined && startTimeOf(Number.parseInt(pid, 36)) !== startTime;
}

/** @returns undefined when there is no such process */
function startTimeOf(pid: number): string | undefined {
  try {
    const stat = readFileSync(`/proc/${pid}/stat`, "utf8");
    // The process name is in parentheses, and may contain spaces.
    const ticks = stat.slice(stat.lastIndexOf(")") + 2).split(" ")[START_TIME];
    return Number(ticks).toString(36);
  } catch {
    return undefined;
  }
}
