/** Follows deploy/manual/topics/tunnel.md on the clusters of `--sites`. */
import { readFileSync, readlinkSync } from "node:fs";
import { join } from "node:path";
import { commandsOf } from "../../clients/documents.ts";
import { readManual } from "../../clients/install/manual.ts";
import { run } from "../commands.ts";
import type { ClusterFacts } from "../harness/facts.ts";
import { IMAGE } from "../harness/images.ts";
import { ManagedProcess } from "../harness/processes.ts";
import type { Shell } from "../install/user.ts";
import { log } from "../log.ts";
import { unpackDebian } from "../programs/debian.ts";
import type { TestCluster } from "../support/test-cluster.ts";
import { waitFor } from "../wait.ts";

const PAGE = readManual("topics/tunnel");
const PACKAGES = ["wireguard-tools", "wireguard-go", "nftables", "conntrack", "iputils-ping"];
const PATH = "/run/bin:/usr/sbin:/usr/bin:/sbin:/bin";

/** Returns the commands under a heading of the page. */
export function stepOf(heading: string): string {
  return commandsOf(PAGE, `## ${heading}`).replaceAll("IMAGE", IMAGE);
}

/** A root shell on the first node of a cluster, with WireGuard and nftables. It changes no file of the machine. */
export class TunnelNode implements AsyncDisposable {
  readonly #process: ManagedProcess;

  private constructor({ nodes, folder }: ClusterFacts, packages: string) {
    const spec = {
      name: `the tunnel of ${nodes[0]!.name}`,
      program: "unshare",
      args: ["--mount-proc", "--pid", "--kill-child", join(import.meta.dirname, "tunnel-node.sh"), packages],
      namespace: nodes[0]!.namespace,
      keepsMounts: true,
      logFile: join(folder, "tunnel.log"),
      environment: { PATH, HOST_NETWORK: readlinkSync("/proc/self/ns/net") },
    };
    this.#process = new ManagedProcess(spec, ({ text }) => log(text));
  }

  static async start(cluster: ClusterFacts, parts: AsyncDisposableStack): Promise<TunnelNode> {
    const node = parts.use(new TunnelNode(cluster, await unpackDebian("tunnel", PACKAGES, log)));
    await waitFor(`the tunnel node of ${cluster.id}`, () => node.run("test -f /run/tunnel-node-ready"), {
      timeoutMs: 60_000,
    });
    return node;
  }

  /** @returns the public key */
  async createKey(): Promise<string> {
    return (await this.run(stepOf("Create the keys"))).trim();
  }

  /** @param variables the line of the page for this site */
  async startTunnel(variables: string): Promise<void> {
    await this.run([variables, ...stepOf("Start the tunnel").split("\n").slice(2)].join("\n"));
    await this.run(stepOf("Prepare for reboots"));
  }

  /** Runs the commands of the enabled units that systemd would run before it starts the network. */
  async runEarlyUnits(): Promise<void> {
    await this.run(`for unit in $(cat /run/enabled-units); do
      file=/etc/systemd/system/$unit.service
      if grep -qsx Before=network-pre.target $file; then sed -n 's/^ExecStart=//p' $file | sh -e; fi
    done`);
  }

  /** Runs commands until one fails. */
  async run(commands: string): Promise<string> {
    const { pid } = this.#process;
    const init = readFileSync(`/proc/${pid}/task/${pid}/children`, "utf8").trim();
    const enter = [`--target=${init}`, "--mount", "--net", "--pid"];
    return run("nsenter", [...enter, "sh", "-euc", commands], { environment: { PATH } });
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.#process[Symbol.asyncDispose]();
  }
}

/** Creates the keys, and starts the tunnel. It runs until the disposal of `parts`. */
export async function startTunnel(
  clusters: readonly ClusterFacts[],
  parts: AsyncDisposableStack,
): Promise<readonly TunnelNode[]> {
  const nodes: TunnelNode[] = [];
  for (const cluster of clusters) nodes.push(await TunnelNode.start(cluster, parts));
  const [eastKey, westKey] = await Promise.all(nodes.map((node) => node.createKey()));
  const [inEast, inWest] = stepOf("Start the tunnel").split("\n");
  await nodes[0]!.startTunnel(inEast!.replace("WEST_KEY", westKey!));
  await nodes[1]!.startTunnel(inWest!.replace("EAST_KEY", eastKey!));
  return nodes;
}

/** Adds the route of the page to all nodes but the tunnel nodes. */
export async function addRoutes(clusters: readonly ClusterFacts[]): Promise<void> {
  for (const { nodes, internalApiUrl } of clusters) {
    const command = stepOf("Add the routes").replace("TUNNEL_NODE", new URL(internalApiUrl).hostname);
    for (const { namespace } of nodes.slice(1)) await inNamespace(namespace, command);
  }
}

/** Installs Causeway in east and west at the same time. @returns the command that joins them */
export async function install(shell: Shell): Promise<string> {
  const [inEast, inWest, ...rest] = stepOf("Join").trim().split("\n");
  await Promise.all([shell.run(inEast!), shell.run(inWest!)]);
  return rest.join("\n");
}

export function inNamespace(namespace: string, commands: string): Promise<string> {
  return run("ip", ["netns", "exec", namespace, "sh", "-euc", commands]);
}

export function inRouter({ id, facts }: TestCluster, commands: string): Promise<string> {
  const { name, namespace } = facts.nodes[0]!;
  return inNamespace(`${namespace.slice(0, -name.length)}${id}-router`, commands);
}
