import { execFileSync, spawnSync } from "node:child_process";
import { readlinkSync } from "node:fs";

/** Runs a command such as `ip`, `tc` or `iptables`. Its arguments are separated by spaces. @returns its output */
export type Configure = (command: string) => string;

const AS_ROOT = process.getuid?.() === 0 ? [] : ["--map-root-user"];

/** Returns a reason to skip a test if this user cannot create namespaces. */
export function whyNoNamespaces(): string | false {
  const { status } = spawnSync("unshare", ["--net", "--mount", ...AS_ROOT, "true"]);
  return status !== 0 && "needs Linux with root or user namespaces, which Ubuntu 24.04 restricts: use sudo";
}

/**
 * Restarts this test file in a new network namespace that has only loopback, so that its routes and firewall rules cannot affect
 * the machine. If that is not permitted, the file is reported as one skipped test.
 * @param install runs before the restart, while registries can be reached, and returns variables for the new process
 */
export async function enterOwnNetwork(install?: () => Promise<NodeJS.ProcessEnv>): Promise<Configure> {
  const namespace = readlinkSync("/proc/self/ns/net");
  if ((process.env.OUTER_NETWORK ?? namespace) === namespace) {
    const skip = whyNoNamespaces();
    if (skip) {
      const code = `require("node:test").test("tests in their own network", ${JSON.stringify({ skip })})`;
      process.execve!(process.execPath, [process.execPath, "--eval", code], process.env);
    }
    const env = { ...process.env, OUTER_NETWORK: namespace, ...(await install?.()) };
    const command = [process.execPath, ...process.execArgv, ...process.argv.slice(1)];
    process.execve!("/usr/bin/env", ["env", "unshare", "--net", ...AS_ROOT, ...command], env);
  }
  const env = { PATH: `${process.env.PATH}:/usr/sbin:/sbin` };
  const configure: Configure = (command) => {
    const [program = "", ...args] = command.split(" ");
    return execFileSync(program, args, { env, encoding: "utf8" });
  };
  configure("ip link set lo up mtu 1500 gso_max_size 1500");
  return configure;
}
