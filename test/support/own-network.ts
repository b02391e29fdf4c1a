import { execFileSync } from "node:child_process";
import { readlinkSync } from "node:fs";

/** Runs a command such as `ip`, `tc` or `iptables`. Its arguments are separated by spaces. @returns its output */
export type Configure = (command: string) => string;

/**
 * Restarts this test file in a new network namespace that has only loopback, so that its routes and firewall rules cannot affect
 * the machine. Needs Linux with user namespaces, or root.
 * @param install runs before the restart, while registries can be reached, and returns variables for the new process
 */
export async function enterOwnNetwork(install?: () => Promise<NodeJS.ProcessEnv>): Promise<Configure> {
  const namespace = readlinkSync("/proc/self/ns/net");
  if ((process.env.OUTER_NETWORK ?? namespace) === namespace) {
    const env = { ...process.env, OUTER_NETWORK: namespace, ...(await install?.()) };
    const command = [process.execPath, ...process.execArgv, ...process.argv.slice(1)];
    const asRoot = process.getuid!() === 0 ? [] : ["--map-root-user"];
    process.execve!("/usr/bin/env", ["env", "unshare", "--net", ...asRoot, ...command], env);
  }
  const env = { PATH: `${process.env.PATH}:/usr/sbin:/sbin` };
  const configure: Configure = (command) => {
    const [program = "", ...args] = command.split(" ");
    return execFileSync(program, args, { env, encoding: "utf8" });
  };
  configure("ip link set lo up mtu 1500 gso_max_size 1500");
  return configure;
}
