import { once } from "node:events";
import { appendFileSync, readFileSync } from "node:fs";
import { dirname } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { isMainThread, parentPort, Worker, workerData } from "node:worker_threads";
import { LRUCache } from "lru-cache";
import { createAuthority } from "../../src/certificates/authority.ts";
import type { Demo } from "../../src/demo/demo.ts";
import { DEMO_HOST } from "../../src/demo/ports.ts";
import { GOSSIP_LIMITS, heartbeatMs } from "../../src/gossip/context/limits.ts";
import type { Channel, Link, LinkListener, LinkPeer } from "../../src/gossip/context/transport.ts";
import { PathClient } from "../../src/health/path-protocol.ts";
import { parseHostPort } from "../../src/model/network/host-port.ts";
import { systemClock } from "../../src/runtime/clock.ts";
import type { VerifiedHead } from "../../src/wire/heads.ts";
import type { Peer } from "../../test/support/grpc-peer.ts";
import { GossipNode } from "./gossip-node.ts";
import { NAMES } from "./simulated-clusters.ts";

// Clusters without exports that run the daemon's own gossip, all in one thread. Each connects to all daemons over gRPC, so the
// daemons have a full mesh. What these clusters do among themselves must not take the CPU from the daemon that is measured: they
// connect to each other in memory and only within groups, and verify each head once for all of them.

/**
 * With the demo's three clusters, one group makes a full mesh of 16. With more than 16 sessions, a cluster would multiply
 * `heartbeatMs` a second time.
 */
const GROUP_SIZE = 13;

/** The thread counts as quiet if its event loop is busy for less than this share of the time. */
const QUIET_UTILIZATION = 0.6;

interface Options {
  readonly count: number;
  /** Whether the clusters respond to path checks, and check the paths to the daemons. */
  readonly checksPaths: boolean;
  readonly caFiles: readonly string[];
  /** Gossip address by cluster id. */
  readonly daemons: Readonly<Record<string, string>>;
}

/** Adds clusters to the demo's clusterset, and resolves when the mesh is complete. */
export async function addIdleClusters(
  { clusters }: Demo,
  count: number,
  { checksPaths = false } = {},
): Promise<AsyncDisposable> {
  const options: Options = {
    checksPaths,
    count,
    caFiles: clusters.map(({ configFile }) => `${dirname(configFile)}/ca.crt`),
    daemons: Object.fromEntries(clusters.map(({ id, ports }) => [id, `${DEMO_HOST}:${ports.gossip}`])),
  };
  const worker = new Worker(new URL(import.meta.url), { workerData: options });
  await once(worker, "message");
  return {
    async [Symbol.asyncDispose]() {
      worker.postMessage("stop");
      await once(worker, "exit");
    },
  };
}

async function run({ count, checksPaths, caFiles, daemons }: Options): Promise<void> {
  const authority = await createAuthority("idle clusters");
  const otherCaPem = readFileSync(caFiles[0]!, "utf8");
  for (const file of caFiles) appendFileSync(file, authority.certificatePem);
  const knownHeads = new LRUCache<string, VerifiedHead>({ max: 10_000 });
  const addresses = Object.values(daemons);
  const limits = {
    members: 1, // A cluster then accepts only pinned peers.
    heartbeatMs: heartbeatMs(GOSSIP_LIMITS, count + addresses.length - 1, true), // As in the full mesh.
  };
  const nodes = new Map<string, GossipNode>();
  for (let index = 0; index < count; index += 1) {
    const first = index - (index % GROUP_SIZE);
    const group = Array.from({ length: GROUP_SIZE }, (_, at) => `idle-${first + at}`);
    const seeds = [...addresses, ...[...nodes.keys()].slice(first)];
    const node = await GossipNode.start({
      cluster: `idle-${index}`,
      clusterset: NAMES.clusterset,
      authority,
      otherCaPem,
      seeds,
      isReachable: true,
      publish: () => {},
      knownHeads,
      hasPathServer: checksPaths,
      limits,
      policyOf: (cluster) => ({ pinned: cluster in daemons || group.includes(cluster), revoked: false }),
      dial: (from, { address, channel }, listener) => {
        const to = nodes.get(address);
        return to && connectInMemory(from, to, channel, listener);
      },
    });
    nodes.set(node.peer.address, node);
    const connected = () => node.gossip.view.members().filter(({ verdict }) => verdict === "connected");
    await node.until(() => connected().length === seeds.length + 1);
    await untilQuiet(100);
  }
  if (checksPaths) checkDaemons([...nodes.values()][0]!, daemons);
  await untilQuiet(5_000);
  parentPort!.postMessage("ready");
  await once(parentPort!, "message");
}

/** Checks each daemon once per second. It receives as many checks if each cluster spreads one check per second over all peers. */
function checkDaemons({ gossip, peer }: GossipNode, daemons: Options["daemons"]): void {
  const verifier = () => peer.credentials.current.verifier;
  const client = new PathClient({ clock: systemClock, verifier });
  setInterval(() => {
    for (const { cluster, record } of gossip.view.members().filter((member) => member.cluster in daemons))
      for (const address of record?.checkAddresses ?? [])
        void client.checkDaemon(cluster, parseHostPort(address)!);
  }, 1_000);
}

/** In an overloaded thread, all heartbeats are late, and the probes for them keep the thread overloaded. */
async function untilQuiet(forMs: number): Promise<void> {
  for (let attempt = 0; attempt * forMs < 60_000; attempt += 1) {
    const before = performance.eventLoopUtilization();
    await sleep(forMs);
    if (performance.eventLoopUtilization(before).utilization < QUIET_UTILIZATION) return;
  }
  throw new Error("The idle clusters overload their thread: use a faster machine or fewer clusters");
}

function connectInMemory(from: Peer, to: GossipNode, channel: Channel, dialer: LinkListener): Link {
  let acceptor: LinkListener | undefined;
  setImmediate(() => {
    const result = to.gossip.accept(
      linkPeerOf(from),
      channel,
      linkTo(() => dialer),
    );
    if ("kind" in result) {
      dialer.closed(result);
    } else {
      acceptor = result;
      dialer.opened(linkPeerOf(to.peer));
    }
  });
  return linkTo(() => acceptor);
}

function linkTo(listener: () => LinkListener | undefined): Link {
  return {
    send: (frame) => {
      setImmediate(() => listener()?.frame(frame));
      return true;
    },
    close: (reason) => void setImmediate(() => listener()?.closed({ kind: "closed", reason })),
  };
}

function linkPeerOf(peer: Peer): LinkPeer {
  const { cluster, leaf, notAfterMs } = peer.credentials.current.identity;
  return { cluster, leaf, notAfterMs, remoteAddress: peer.address };
}

if (!isMainThread) {
  await run(workerData as Options);
  process.exit();
}
