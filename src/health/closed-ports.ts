// A pod's kernel refuses a handshake at a closed port, also while the backlog of another port is full. So a closed port tells an
// overloaded pod from an unreachable one. And if a closed port accepts at all daemons of a peer, a proxy is answering.
import type { Dial } from "./sampler.ts";
import { CLOSED_PORT, ClosedPort, type Node, type Peer } from "./scopes.ts";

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
    void dial(peer, { host: port.pod.host, port: port.number }, { reusesPort: !isUrgent })?.then((result) => {
      if (result === "unknown") return;
      port.isOpen = result === "accepted";
      if (port.isOpen || result === "refused") port.recordResponse(nowMs);
      else port.recordMiss(result, nowMs, nowMs);
    });
  }
  return turns.length;
}

function* listDue(peer: Peer, restMs: number, nowMs: number): Generator<Turn> {
  // Without gossip, a proxy could keep the traffic on a dead cluster. It may take only some ports, so the daemons are then
  // tried at the port at which a pod has just accepted.
  const isLost = peer.contactLostMs !== undefined;
  const number = (isLost && peer.pods.acceptedPort) || CLOSED_PORT;
  const hasFailed = isLost || peer.daemons.streak !== undefined;
  for (const port of peer.closedPorts) {
    if (nowMs - port.triedMs < (hasFailed || number !== port.number ? RETRY_MS : restMs)) continue;
    port.number = number;
    yield { peer, port, isUrgent: hasFailed };
  }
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
  // Tenants can invent failed nodes, so the retries must not use up the budget.
  return hasResult && !isInDoubt(port) ? Math.max(RETRY_MS, restMs / 16) : REPEAT_MS;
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
