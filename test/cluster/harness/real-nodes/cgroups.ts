import { existsSync, mkdirSync, readdirSync, readFileSync, rmdirSync, writeFileSync } from "node:fs";
import { basename, dirname, join } from "node:path";
import { HarnessError } from "../../errors.ts";
import { waitFor } from "../../wait.ts";

const ROOT = "/sys/fs/cgroup";
/** On a machine with both versions, the hierarchy of version 2 is in this folder. It has no controllers. */
const UNIFIED = "unified";
/** delegate.sh moves the harness into this child of the cgroup in which it was started. */
const HARNESS_CGROUP = "causeway-harness";
const NEEDED_CONTROLLERS = ["cpu", "cpuset", "memory", "pids"];
const MEMORY_BYTES = 4 * 1024 ** 3;
/** Settings of a node's cgroups, for both versions. A cgroup competes for the CPU as one task, so its weight is that of four. */
const SETTINGS = {
  "memory.limit_in_bytes": MEMORY_BYTES,
  "memory.max": MEMORY_BYTES,
  "cpu.shares": 4 * 1024,
  "cpu.weight": 4 * 100,
};

/**
 * Returns the folders of this process's cgroups: one for each hierarchy, of both versions.
 * @throws HarnessError if nodes cannot get their controllers there
 */
export function ownCgroups(): readonly string[] {
  const entries = [...readFileSync("/proc/self/cgroup", "utf8").matchAll(/^\d+:(?:name=)?(.*?):(.*)$/gm)];
  if (entries.some(([, controllers]) => controllers !== ""))
    return entries
      .filter(([, controllers]) => controllers !== "" || existsSync(join(ROOT, UNIFIED)))
      .map(([, controllers, path]) => join(ROOT, controllers || UNIFIED, path!));
  const own = join(ROOT, entries[0]![2]!);
  const folder = basename(own) === HARNESS_CGROUP ? dirname(own) : own;
  const enabled = readFileSync(join(folder, "cgroup.subtree_control"), "utf8").split(/\s/);
  const missing = NEEDED_CONTROLLERS.filter((controller) => !enabled.includes(controller));
  if (missing.length === 0) return [folder];
  throw new HarnessError(
    `the cgroup ${folder} does not pass on ${missing.join(", ")}. Start the command with: ` +
      `systemd-run --scope --property Delegate=yes ${import.meta.dirname}/delegate.sh COMMAND`,
  );
}

/** Whether an existing cgroup is of version 2. */
export function isVersion2(folder: string): boolean {
  return existsSync(join(folder, "cgroup.controllers"));
}

export function createCgroup(folder: string): void {
  mkdirSync(folder);
  for (const [name, value] of Object.entries(SETTINGS))
    if (existsSync(join(folder, name))) writeFileSync(join(folder, name), String(value));
  // In version 1, a new cpuset is empty and accepts no process.
  for (const name of ["cpuset.cpus", "cpuset.mems"]) {
    const inherited = join(dirname(folder), name);
    if (existsSync(inherited)) writeFileSync(join(folder, name), readFileSync(inherited));
  }
}

/** Removes cgroups with all their children, as soon as their processes have ended. */
export async function removeCgroups(folders: readonly string[]): Promise<void> {
  const removeAll = async () => {
    for (const folder of folders) if (existsSync(folder)) removeTree(folder);
    return true;
  };
  await waitFor("the processes of a node to end", removeAll, { timeoutMs: 60_000 });
}

function removeTree(folder: string): void {
  // runc freezes a container while it changes its limits, and a frozen process of version 1 survives SIGKILL.
  const freezer = join(folder, "freezer.state");
  if (existsSync(freezer)) writeFileSync(freezer, "THAWED");
  for (const entry of readdirSync(folder, { withFileTypes: true }))
    if (entry.isDirectory()) removeTree(join(folder, entry.name));
  rmdirSync(folder);
}
