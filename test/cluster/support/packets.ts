import { spawn } from "node:child_process";
import { once } from "node:events";
import { run } from "../commands.ts";
import type { NodeFacts } from "../harness/facts.ts";
import { API_PORT } from "../harness/site.ts";
import type { TestCluster } from "./test-cluster.ts";

/**
 * Drops packets on the first node of a cluster, where its daemon and its API server run, until disposal. Connections stay open,
 * but receive nothing.
 * @param rules iptables chains and matches, such as `OUTPUT -d 172.30.1.1`
 */
export async function losePackets(cluster: TestCluster, rules: readonly string[]): Promise<AsyncDisposable> {
  await using parts = new AsyncDisposableStack();
  for (const rule of rules) {
    const command = (action: string) =>
      cluster.inside(["iptables", "-w", action, ...rule.split(" "), "-j", "DROP"]);
    await command("-I");
    parts.defer(async () => {
      await command("-D");
    });
  }
  return parts.move();
}

/** Drops packets from the API server on the existing connections of the daemon. New connections work. */
export async function blackholeApiConnections(cluster: TestCluster): Promise<AsyncDisposable> {
  const connections = await cluster.inside([
    "ss",
    "-Htnp",
    "state",
    "established",
    `( dport = :${API_PORT} )`,
  ]);
  const ports = connections
    .split("\n")
    .filter((line) => line.includes(`pid=${cluster.daemon.pid},`))
    .flatMap((line) => /:(\d+)\s+\S+:\d+\s/.exec(line)?.[1] ?? []);
  if (ports.length === 0) throw new Error(`The daemon has no connection to its API server:\n${connections}`);
  return losePackets(
    cluster,
    ports.map((port) => `INPUT -p tcp --sport ${API_PORT} --dport ${port}`),
  );
}

/** Delays the packets that a rule on the node sends to the target NFQUEUE, until disposal. */
export async function startDelayQueue({ namespace }: NodeFacts, delayMs: number): Promise<Disposable> {
  const program = [
    process.execPath,
    "--no-warnings",
    `${import.meta.dirname}/delay-process.ts`,
    String(delayMs),
  ];
  const child = spawn("setpriv", ["--pdeathsig", "KILL", "ip", "netns", "exec", namespace, ...program], {
    stdio: ["ignore", "pipe", "inherit"],
  });
  await once(child.stdout, "data");
  return child;
}

/** Rules for an outage of whole seconds. The kernel ends it, so a busy machine does not make it longer. */
export function outageRules(startMs: number, seconds: number): readonly string[] {
  const [first, last] = [startMs, startMs + (seconds - 1) * 1_000].map((ms) =>
    new Date(ms).toISOString().slice(0, 19),
  );
  return ["PREROUTING -i", "POSTROUTING -o"].map(
    (chain) => `${chain} eth0 -t mangle -m time --datestart ${first} --datestop ${last}`,
  );
}

/** Disconnects nodes from all others at the same time, until disposal. Programs on them keep running. */
export async function unplug(nodes: readonly NodeFacts[]): Promise<AsyncDisposable> {
  const { name: first, namespace } = nodes[0]!;
  // The other end of each node's link is a port of the bridge, which is in its own namespace.
  const bridge = `${namespace.slice(0, -first.length)}net`;
  const set = async (state: string): Promise<void> => {
    const input = nodes.map(({ name }) => `link set to-${name} ${state}\n`).join("");
    await run("ip", ["-n", bridge, "-batch", "-"], { input });
  };
  await set("down");
  return { [Symbol.asyncDispose]: () => set("up") };
}
