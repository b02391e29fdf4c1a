// A pod's kernel refuses a handshake at a closed port, also while the backlog of another port is full. So a closed port tells an
// overloaded pod from an unreachable one. And if it accepts a handshake, a proxy is answering.
import type { Dial } from "./sampler.ts";
import { ClosedPort, type Node, type Peer } from "./scopes.ts";

/** IANA has not assigned this port, and only root may listen on it. */
export const CLOSED_PORT = 4;
/** Interval at rest. Among many nodes, each one adds `PER_NODE_MS`. */
const REST_MS = 30_000;
const PER_NODE_MS = 200;
/** Intervals while a node or a daemon fails: until there is a result, and afterwards. */
const REPEAT_MS = 300;
const RETRY_MS = 1_900;
/** After this many misses in a row, a closed port counts as unreachable. */
const MISSES = 3;
const ROUTINE_PER_TICK = 2;
const URGENT_PER_TICK = 20;

/** What the closed port of a pod shows about a node whose checked pods all time out. */
export type NodeReach = "reachable" | "unreachable" | "unknown";

export function reachOf({ closedPort: port, streak }: Node): NodeReach {
  if (port === undefined || port.pod.isGone || !port.hasResponded) return "unknown";
  if ((port.streak?.misses ?? 0) >= MISSES) return "unreachable";
  return port.okMs >= streak!.firstMs ? "reachable" : "unknown";
}

interface Turn {
  readonly peer: Peer;
  readonly port: ClosedPort;
  readonly isUrgent: boolean;
}

/**
 * Tries the closed ports that are due: that of one pod on each node, and that of each daemon.
 * @param podGapMs see `Sampler.podGapMs`
 * @returns the number of handshakes
 */
export function tryClosedPorts(peers: readonly Peer[], dial: Dial, podGapMs: number, nowMs: number): number {
  const nodeCount = peers.reduce((sum, { pods }) => sum + pods.nodes.size, 0);
  const restMs = Math.max(REST_MS, nodeCount * PER_NODE_MS, 50 * podGapMs);
  const due = peers
    .flatMap((peer) => [...listDue(peer, restMs, nowMs)])
    .sort((a, b) => a.port.triedMs - b.port.triedMs);
  const turns = [
    ...due.filter(({ isUrgent }) => isUrgent).slice(0, URGENT_PER_TICK),
    ...due.filter(({ isUrgent }) => !isUrgent).slice(0, ROUTINE_PER_TICK),
  ];
  for (const { peer, port, isUrgent } of turns) {
    port.triedMs = nowMs;
    void dial(peer, { host: port.pod.host, port: CLOSED_PORT }, { reusesPort: !isUrgent })?.then((result) => {
      if (result === "unknown") return;
      port.isOpen = result === "accepted";
      if (port.isOpen || result === "refused") port.recordResponse(nowMs);
      else port.recordMiss(result, nowMs, nowMs);
    });
  }
  return turns.length;
}

function* listDue(peer: Peer, restMs: number, nowMs: number): Generator<Turn> {
  // A proxy matters only while the peer's pods have to show that they have outlived their daemon.
  const isLost = peer.contactLostMs !== undefined;
  for (const port of peer.closedPorts)
    if (nowMs - port.triedMs >= (isLost ? RETRY_MS : restMs)) yield { peer, port, isUrgent: isLost };
  for (const node of peer.isPathBroken ? [] : peer.pods.nodes) {
    const isUrgent = node.streak !== undefined;
    if (isUrgent ? !peer.suspects.has(node) : !node.hasResponded) continue;
    const known = node.closedPort?.pod.isGone === false ? node.closedPort : undefined;
    if (known !== undefined && nowMs - known.triedMs < intervalOf(node, known, restMs)) continue;
    // A NetworkPolicy may drop the closed port of one pod, and not that of the next.
    const isDropped = !isUrgent && known?.streak !== undefined && !isInDoubt(known);
    node.closedPort = known === undefined || isDropped ? choosePort(node, known) : known;
    if (node.closedPort !== undefined) yield { peer, port: node.closedPort, isUrgent };
  }
}

function intervalOf(node: Node, port: ClosedPort, restMs: number): number {
  if (node.streak === undefined) return isInDoubt(port) ? RETRY_MS : restMs;
  const hasResult = port.okMs >= node.streak.firstMs || (port.streak?.misses ?? 0) >= MISSES;
  return hasResult && !isInDoubt(port) ? RETRY_MS : REPEAT_MS;
}

function isInDoubt({ hasResponded, streak }: ClosedPort): boolean {
  return hasResponded && streak !== undefined && streak.misses < MISSES;
}

/** Chooses the next pod after that of `before`, among those that have responded. */
function choosePort(node: Node, before: ClosedPort | undefined): ClosedPort | undefined {
  const pods = node.sample().filter(({ hasResponded }) => hasResponded);
  const pod = pods[(before ? pods.indexOf(before.pod) + 1 : 0) % pods.length];
  return pod && new ClosedPort(pod);
}
