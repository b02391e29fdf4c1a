import { accessSync, constants } from "node:fs";
import { delimiter, join } from "node:path";
import { getuid } from "node:process";
import { HarnessError } from "../errors.ts";

/** Programs that the machine must have, and the Debian package that brings each. */
const PROGRAMS = [
  { name: "ip", package: "iproute2", use: "to make network namespaces" },
  { name: "iptables", package: "iptables", use: "by kube-proxy" },
  { name: "ip6tables", package: "iptables", use: "by kube-proxy" },
  { name: "sysctl", package: "procps", use: "to let the namespaces forward packets" },
  { name: "setpriv", package: "util-linux", use: "to end every process with the one that started it" },
  { name: "nice", package: "coreutils", use: "to build without getting in anybody's way" },
  { name: "nslookup", package: "bind9-dnsutils", use: "by the pods of the tests" },
  { name: "nc", package: "netcat-openbsd", use: "by the pods of the tests" },
  { name: "nsenter", package: "util-linux", use: "to give pods their addresses" },
  { name: "socat", package: "socat", use: "by the pods of the public conformance suite" },
] as const;

/**
 * Checks all requirements, so that the error lists everything that is missing.
 * @throws HarnessError
 */
export function requireMachine(): void {
  const problems = [
    ...(process.platform === "linux"
      ? []
      : [`These tests need Linux with network namespaces: this is ${process.platform}.`]),
    ...(getuid?.() === 0
      ? []
      : ["These tests make network namespaces, which only root may: run them as root."]),
    ...PROGRAMS.filter(({ name }) => !isOnPath(name)).map(
      (program) =>
        `${program.name} is missing; it is needed ${program.use}: install it (Debian: apt-get install ${program.package}).`,
    ),
    ...(isOnPath("go") ? [] : ["go is missing; it builds what runs the pods: install Go 1.27 or newer."]),
  ];
  if (problems.length > 0) throw new HarnessError(problems.join("\n"), { isUsageError: true });
}

/** Whether a program of this name is installed. */
export function isOnPath(name: string): boolean {
  return (process.env.PATH ?? "").split(delimiter).some((folder) => isExecutable(join(folder, name)));
}

function isExecutable(file: string): boolean {
  try {
    accessSync(file, constants.X_OK);
    return true;
  } catch {
    return false;
  }
}
