import { existsSync, mkdirSync, readFileSync, readlinkSync, statSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { type CommandOptions, run } from "../../commands.ts";
import { log } from "../../log.ts";
import { unpackDebian } from "../../programs/debian.ts";
import type { Programs } from "../../programs/programs.ts";
import { CGROUPS_FILE, Run } from "../runs.ts";
import { createCgroup, isVersion2, ownCgroups, removeCgroups } from "./cgroups.ts";

const PACKAGES = ["containerd", "runc", "containernetworking-plugins", "conntrack", "nftables"];
/** This file on the disk identifies the node's cgroup of version 2, for cilium.sh. */
const CGROUP_INODE_FILE = "cgroup-inode.txt";
/** Fails if the node cannot see its programs, or cannot run a container. */
const TRIAL = `kubelet --version; cd /run; mkdir rootfs; mount --bind -o ro / rootfs; runc spec
  sed -i 's/"terminal": true/"terminal": false/; s/"sh"/"true"/' config.json; runc run trial < /dev/null`;

/** Returns the folder with the Debian packages of a node. */
export function findPackages(): Promise<string> {
  return unpackDebian("node", PACKAGES, log);
}

/** The files, cgroups and namespaces in which a real node runs. The run that owns its folder removes them. */
export class Machine {
  /** It has no variable of this process, so that no proxy setting reaches the node. */
  readonly environment: NodeJS.ProcessEnv;
  readonly #name: string;
  readonly #disk: string;
  readonly #cgroups: readonly string[];

  /** @param uniqueName differs from the names in other runs */
  constructor(name: string, uniqueName: string, folder: string, programs: Programs) {
    this.environment = {
      PATH: `${dirname(programs.kubeApiserver)}:/usr/sbin:/usr/bin:/sbin:/bin`,
      HOST_NETWORK: readlinkSync("/proc/self/ns/net"),
    };
    this.#name = name;
    this.#disk = join(folder, `disk-${name}`);
    this.#cgroups = ownCgroups().map((parent) => join(parent, uniqueName));
    this.write(CGROUPS_FILE, this.#cgroups.join("\n"));
  }

  /** Writes a file that the node has after its next start. */
  write(path: string, text: string): void {
    const file = join(this.#disk, path);
    mkdirSync(dirname(file), { recursive: true });
    writeFileSync(file, text);
  }

  /** Creates the cgroups again. With those of earlier pods, a kubelet would wait for over a minute after a reboot. */
  async resetCgroups(): Promise<void> {
    await removeCgroups(this.#cgroups);
    for (const folder of this.#cgroups) createCgroup(folder);
    const version2 = this.#cgroups.find(isVersion2);
    this.write(CGROUP_INODE_FILE, version2 === undefined ? "none" : String(statSync(version2).ino));
  }

  /** Returns the arguments with which `unshare` starts the node. When it is killed, all processes of the node end. */
  bootArguments(packages: string): readonly string[] {
    return [
      ["--mount-proc", "--uts", "--ipc", "--pid", "--kill-child"],
      [join(import.meta.dirname, "enter.sh"), ...this.#cgroups, "--"],
      [join(import.meta.dirname, "boot.sh"), this.#name, this.#disk, packages],
    ].flat();
  }

  /** Like {@link runInNode}, with the node's environment. */
  run(pid: number, command: readonly string[], options: CommandOptions = {}): Promise<string> {
    return runInNode(pid, command, { ...options, environment: this.environment });
  }
}

/** Runs a command in a started node. @param pid the process id of its `unshare` */
export function runInNode(
  pid: number,
  command: readonly string[],
  options: CommandOptions = {},
): Promise<string> {
  const init = readFileSync(`/proc/${pid}/task/${pid}/children`, "utf8").trim();
  const enter = [`--target=${init}`, "--mount", "--uts", "--ipc", "--net", "--pid"];
  return run("nsenter", [...enter, ...command], options);
}

/** Starts a node with one container, as a trial. @returns why this machine cannot run real nodes, or undefined if it can */
export async function findObstacle(programs: Programs): Promise<string | undefined> {
  const missing = ["kubeadm", "kubelet"].find(
    (name) => !existsSync(join(programs.kubeApiserver, "..", name)),
  );
  if (missing !== undefined) return `${missing} is not in the folder of ${programs.kubeApiserver}`;
  await using trial = new Run();
  try {
    const machine = new Machine("trial", `${trial.prefix}-trial`, join(trial.folder, "trial"), programs);
    await machine.resetCgroups();
    const boot = machine.bootArguments(await findPackages());
    await run("unshare", ["--net", ...boot, "sh", "-ec", TRIAL], { environment: machine.environment });
    return undefined;
  } catch (error) {
    return (error as Error).message;
  }
}
