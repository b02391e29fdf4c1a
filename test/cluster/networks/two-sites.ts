/** Follows deploy/manual/tasks/connect-two-sites.md on the clusters of `--sites`. */
import assert from "node:assert/strict";
import { readFileSync, readlinkSync } from "node:fs";
import { join } from "node:path";
import { PROJECT } from "../../../deploy/release/project.ts";
import { commandsOf } from "../../clients/documents.ts";
import { run } from "../commands.ts";
import type { ClusterFacts } from "../harness/facts.ts";
import { IMAGE } from "../harness/images.ts";
import { ManagedProcess } from "../harness/processes.ts";
import { log } from "../log.ts";
import { unpackDebian } from "../programs/debian.ts";
import { waitFor } from "../wait.ts";

const PAGE = readFileSync(`${PROJECT}deploy/manual/tasks/connect-two-sites.md`, "utf8");
const PACKAGES = ["wireguard-tools", "wireguard-go", "nftables"];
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
  const [eastKey, westKey] = await Promise.all(nodes.map((node) => node.run(stepOf("Create the keys"))));
  const [inEast, inWest, ...inBoth] = stepOf("Start the tunnel")
    .replace("EAST_KEY", eastKey!.trim())
    .replace("WEST_KEY", westKey!.trim())
    .split("\n");
  for (const [at, variables] of [inEast, inWest].entries())
    await nodes[at]!.run([variables, ...inBoth].join("\n"));
  return nodes;
}

/** Adds the routes of the page to all nodes but the tunnel nodes. */
export async function addRoutes(clusters: readonly ClusterFacts[]): Promise<void> {
  const lines = stepOf("Add the routes").split("\n");
  for (const { id, nodes, internalApiUrl } of clusters) {
    const line = lines.find((each) => each.endsWith(`# ${id}`)) ?? assert.fail(`no route for ${id}`);
    const command = line.replace("TUNNEL_NODE", new URL(internalApiUrl).hostname);
    for (const { namespace } of nodes.slice(1))
      await run("ip", ["netns", "exec", namespace, "sh", "-c", command]);
  }
}
