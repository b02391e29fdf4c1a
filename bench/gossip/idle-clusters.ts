import { once } from "node:events";
import { appendFileSync, readFileSync } from "node:fs";
import { dirname } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { isMainThread, parentPort, Worker, workerData } from "node:worker_threads";
import { LRUCache } from "lru-cache";
import { createAuthority } from "../../src/certificates/authority.ts";
import type { Demo } from "../../src/demo/demo.ts";
import { DEMO_HOST } from "../../src/demo/ports.ts";
import { GOSSIP_LIMITS } from "../../src/gossip/context/limits.ts";
import type { Channel, Link, LinkListener, LinkPeer } from "../../src/gossip/context/transport.ts";
import type { VerifiedHead } from "../../src/wire/heads.ts";
import type { Peer } from "../../test/support/grpc-peer.ts";
import { GossipNode } from "./gossip-node.ts";
import { NAMES } from "./simulated-clusters.ts";

// Clusters without exports that run the daemon's own gossip, all in one thread. They connect to the daemons over gRPC, and to each
// other in memory: 2,000 TLS connections would take the CPU from the daemon that is measured. For the same reason, they verify
// each head once for all of them, and send their own heartbeats and beacons half as often. They watch the daemons as usual.

const LIMITS = { heartbeatMs: 2 * GOSSIP_LIMITS.heartbeatMs, beaconMs: 2 * GOSSIP_LIMITS.beaconMs };

/** The thread counts as quiet if its event loop is busy for less than this share of the time. */
const QUIET_UTILIZATION = 0.6;

interface Options {
  readonly count: number;
  readonly caFiles: readonly string[];
  readonly daemons: readonly string[];
}

/** Adds clusters to the demo's clusterset, and resolves when the mesh is complete. */
export async function addIdleClusters({ clusters }: Demo, count: number): Promise<AsyncDisposable> {
  const options: Options = {
    count,
    caFiles: clusters.map(({ configFile }) => `${dirname(configFile)}/ca.crt`),
    daemons: clusters.map(({ ports }) => `${DEMO_HOST}:${ports.gossip}`),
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

async function run({ count, caFiles, daemons }: Options): Promise<void> {
  const authority = await createAuthority("idle clusters");
  const otherCaPem = readFileSync(caFiles[0]!, "utf8");
  for (const file of caFiles) appendFileSync(file, authority.certificatePem);
  const knownHeads = new LRUCache<string, VerifiedHead>({ max: 10_000 });
  const nodes = new Map<string, GossipNode>();
  for (let index = 0; index < count; index += 1) {
    const node = await GossipNode.start({
      cluster: `idle-${index}`,
      clusterset: NAMES.clusterset,
      authority,
      otherCaPem,
      seeds: [...daemons, ...nodes.keys()],
      isReachable: true,
      publish: () => {},
      knownHeads,
      limits: LIMITS,
      dial: (from, { address, channel }, listener) => {
        const to = nodes.get(address);
        return to && connectInMemory(from, to, channel, listener);
      },
    });
    nodes.set(node.peer.address, node);
    const connected = () => node.gossip.view.members().filter(({ verdict }) => verdict === "connected");
    await node.until(() => connected().length === nodes.size + daemons.length);
    await untilQuiet(100);
  }
  await untilQuiet(5_000);
  parentPort!.postMessage("ready");
  await once(parentPort!, "message");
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
