import { execFileSync, spawnSync } from "node:child_process";

const INSIDE = "BENCH_HAS_OWN_NETWORK";

/**
 * Runs this program again in a new network namespace, and exits with the status of that process. The function returns only in
 * the second process.
 */
export function enterOwnNetwork(): void {
  if (process.env[INSIDE] !== undefined) {
    execFileSync("ip", ["link", "set", "lo", "up"]);
    return;
  }
  const program = [process.execPath, ...process.execArgv, ...process.argv.slice(1)];
  const { status, error } = spawnSync("unshare", ["--map-root-user", "--net", ...program], {
    stdio: "inherit",
    env: { ...process.env, [INSIDE]: "1" },
  });
  if (error !== undefined)
    console.error(`This benchmark needs unshare, iproute2 and iptables: ${error.message}`);
  process.exit(status ?? 1);
}

/** Drops all packets to the TCP sockets of a process, until the result is disposed of. Call {@link enterOwnNetwork} first. */
export function dropPacketsTo(pid: number): Disposable {
  if (process.env[INSIDE] === undefined)
    throw new Error("bug: the benchmark has no network namespace of its own");
  const sockets = execFileSync("ss", ["-Htanp"], { encoding: "utf8" }).split("\n");
  const rules = sockets
    .filter((line) => line.includes(`pid=${pid},`))
    .map((line) => {
      const [local, remote] = line
        .split(/\s+/)
        .slice(3, 5)
        .map((address) => address.split(":").at(-1));
      return `-A INPUT -p tcp --dport ${local} ${remote === "*" ? "" : `--sport ${remote}`} -j DROP`;
    });
  setRules(rules);
  return { [Symbol.dispose]: () => setRules([]) };
}

function setRules(rules: readonly string[]): void {
  execFileSync("iptables-restore", { input: ["*filter", ...rules, "COMMIT", ""].join("\n") });
}
