import type { Cause, Finding } from "../model/health.ts";
import { formatHostPort } from "../model/network/host-port.ts";
import type { PathEvidence } from "../model/path.ts";
import { reachOf } from "./closed-ports.ts";
import { REST_GAP_MS } from "./sampler.ts";
import {
  Group,
  groupOf,
  NEVER,
  Node,
  type Peer,
  type Pool,
  type Scope,
  type Streak,
  Target,
} from "./scopes.ts";

// The conclusions of deploy/manual/how-it-decides.md: blame the smallest thing that explains the results. Silence alone may be a
// NetworkPolicy that admits the clients, so each conclusion also needs a response that such a policy would have prevented.

/** A failure is confirmed when all attempts of this time have missed, and at least {@link MIN_MISSES}. */
export const CONFIRM_MS = 2_000;
/** Each handshake with a load balancer reaches another backend, so it takes more of them to show that all have failed. */
const CONFIRM_EXTERNAL_MS = 5_000;
const MIN_MISSES = 9;
/** A lossy path needs so many misses that chance explains them once in 10^8 times, up to this number. */
const MAX_MISSES = 30;
/** A new NetworkPolicy reaches the nodes one by one, and may leave a new pod open at first. Responses count after this time. */
export const SETTLE_MS = 2_000;
/** Failures that begin within this time of each other are taken to have one cause. */
const SAME_TIME_MS = 10_000;
/** A daemon that has returned at a new address may have to wait for the Lease before it can publish that address. */
export const NEW_ADDRESS_MS = 20_000;
/** A response this long before gossip lost contact shows that the pods have outlived their daemon, until one of them misses. */
const RECENT_MS = REST_GAP_MS + 400;
/** After this time without contact, the endpoints that a peer has published are too old to be used. */
export const MAX_OUTAGE_MS = 900_000;

/** A few pods of this cluster. If they fall silent together with a peer, the cause is on this side. */
export type Control = Pool;

export function isConfirmed(scope: Scope, { lossRatio }: Peer): boolean {
  const { streak } = scope;
  if (streak === undefined) return false;
  const needed = Math.min(Math.max(MIN_MISSES, -8 / Math.log10(lossRatio)), MAX_MISSES);
  const isExternal = groupOf(scope)?.kind === "external";
  return streak.misses >= needed && spanOf(streak) >= (isExternal ? CONFIRM_EXTERNAL_MS : CONFIRM_MS);
}

export function spanOf({ firstMs, lastMs }: Streak): number {
  return lastMs - firstMs;
}

export function isRefusing({ streak }: Scope): boolean {
  return streak !== undefined && 2 * streak.refusals > streak.misses;
}

/**
 * Explains the confirmed failure of an endpoint, a group or a node.
 * @param before its current finding. It stays until the results contradict it, so it outlasts the pods that gave the evidence
 * @returns undefined if traffic stays
 */
export function explainFailure(
  scope: Scope,
  peer: Peer,
  control: Control,
  before: Finding | undefined,
): Finding | undefined {
  if (scope instanceof Node) return explainNode(scope, peer, before);
  if (scope instanceof Target) return explainEndpoint(scope, scope.group!, before);
  return scope instanceof Group ? explainGroup(scope, control, before) : undefined;
}

function explainEndpoint(target: Target, group: Group, before: Finding | undefined): Finding | undefined {
  const endpoint = { ...selectorOf(group), address: formatHostPort(target) };
  if (isRefusing(target) && (group.kind !== "external" || group.hasResponded))
    return group.isPortUsed ? { cause: "refuses", ...endpoint } : undefined;
  const isSingledOut = before ? !isWhollySilent(group) : respondsDespite(group, target.streak!);
  if (!isSingledOut) return undefined;
  const mayBeOverloaded =
    before?.cause !== "noRoute" && group.kind !== "external" && canBeOverload(target, group.peer);
  return { cause: mayBeOverloaded ? "silent" : "noRoute", ...endpoint };
}

/**
 * A full backlog causes timeouts, and never an ICMP error. And a cluster without a daemon cannot withdraw its dead pods, so there
 * a timeout is taken for a dead pod.
 */
function canBeOverload({ streak }: Scope, { contactLostMs, isPathBroken }: Peer): boolean {
  return streak!.result === "timedOut" && contactLostMs === undefined && !isPathBroken;
}

function explainGroup(group: Group, control: Control, before: Finding | undefined): Finding | undefined {
  // A firewall before a load balancer may refuse only the daemon.
  if (group.kind === "external" && !group.hasResponded) return undefined;
  if (isRefusing(group)) return group.isPortUsed ? { cause: "refuses", ...selectorOf(group) } : undefined;
  const finding = { cause: "noRoute", ...selectorOf(group) } as const;
  const { peer, streak, hasResponded } = group;
  // Timeouts on a failed node can outnumber the refusals, and do not show that the port is repaired.
  if (before?.cause === "refuses" && streak!.lastMs - streak!.refusedMs <= SAME_TIME_MS)
    return { ...finding, cause: "refuses" };
  if (!hasResponded || !isOwnNetworkWorking(control, peer, streak!)) return undefined;
  // No NetworkPolicy can tell this daemon from its clients behind a load balancer or a node port.
  if (group.kind === "external") return finding;
  // The group has failed together with the peer's daemons, or after their end, while pods of other services respond.
  const daemons = peer.daemons.streak;
  const isWithDaemons =
    peer.state === "unreachable" || peer.state === "restarting"
      ? streak!.firstMs >= peer.contactLostMs! - SAME_TIME_MS
      : peer.contactLostMs === undefined &&
        peer.hasWorked &&
        isConfirmed(peer.daemons, peer) &&
        Math.abs(streak!.firstMs - daemons!.firstMs) <= SAME_TIME_MS;
  const isStill = before?.cause === "noRoute" && (daemons !== undefined || peer.contactLostMs !== undefined);
  return isStill || (isWithDaemons && respondsSince(peer.pods, streak!)) ? finding : undefined;
}

/** The pods of one namespace are evidence only about that namespace, so that no tenant can move the traffic of another one. */
function explainNode(node: Node, peer: Peer, before: Finding | undefined): Finding | undefined {
  const streak = node.streak!;
  const missed = node.sample().filter((each) => each.streak !== undefined && !isRefusing(each));
  // These services respond on other nodes.
  const compared = missed.filter(({ group }) => respondsDespite(group!, streak));
  // These have no pod on a node that responds, and have fallen silent together.
  const alone = missed.filter(
    (each) =>
      each.hasResponded &&
      each.streak!.firstMs >= streak.firstMs &&
      each.group!.sample().every((other) => other.node?.streak !== undefined) &&
      respondsSince(peer.pods, streak),
  );
  const namespaces = new Set([...compared, ...alone].map(({ group }) => group!.namespace));
  // The pods that gave the first evidence may have left the node.
  if (before?.namespace !== undefined && compared.length > 0) namespaces.add(before.namespace);
  const cause = causeOfNode(node, peer, before, namespaces.size);
  const finding = { cause, node: node.name, ...(before?.pods && { pods: before.pods }) } as const;
  if (namespaces.size > 1) return finding;
  const isContradicted =
    missed.length > 0 &&
    missed.every(({ group }) =>
      before?.namespace === undefined ? isSilentBeside(group!, node) : isWhollySilent(group!),
    );
  if (before !== undefined && !isContradicted)
    return { ...finding, ...(before.namespace !== undefined && { namespace: before.namespace }) };
  return compared.length > 0 ? { ...finding, namespace: compared[0]!.group!.namespace } : undefined;
}

/** Decides whether the pods of a node may only be overloaded. The limit on silent pods then applies to them. */
function causeOfNode(node: Node, peer: Peer, before: Finding | undefined, namespaceCount: number): Cause {
  const reach = reachOf(node);
  if (reach !== "unknown") return reach === "reachable" ? "silent" : "noRoute";
  return before?.cause !== "noRoute" && namespaceCount < 2 && canBeOverload(node, peer)
    ? "silent"
    : "noRoute";
}

/** The scopes whose responses {@link explainFailure} still lacks. */
export function missingEvidence(scope: Scope, peer: Peer): readonly Scope[] {
  const { streak } = scope;
  if (streak === undefined) return [];
  const members = scope instanceof Node ? scope.sample() : scope instanceof Target ? [scope] : [];
  const groups = new Set(members.flatMap((each) => (each.streak && !isRefusing(each) ? each.group! : [])));
  const wanted = [...groups].filter((group) => group.streak === undefined && !respondsDespite(group, streak));
  const byNamespace = new Map(wanted.map((group) => [group.namespace, group]));
  const lacksPods = !(scope instanceof Target) && !respondsSince(peer.pods, streak);
  return [...byNamespace.values().take(2), ...(lacksPods ? [peer.pods] : [])];
}

/** Whether other members of a group have gone on responding during a streak, which shows that no policy refuses the check. */
function respondsDespite(group: Group, { firstMs }: Streak): boolean {
  return (
    group.streak === undefined &&
    group.steadyMs >= Math.max(firstMs + SETTLE_MS, group.blockedMs + SAME_TIME_MS)
  );
}

/** Whether no member of a group responds or refuses any more. A finding that rested on those responses then ends. */
export function isWhollySilent(group: Group): boolean {
  return isConfirmed(group, group.peer) && !isRefusing(group);
}

/** Whether a group has fallen silent also where nothing else explains it. The results then no longer single out `blamed`. */
function isSilentBeside(group: Group, blamed: Scope): boolean {
  const { findings } = group.peer;
  const isExplained = (each: Target) =>
    [each, each.node].some((scope) => scope !== undefined && (scope === blamed || findings.has(scope)));
  return isWhollySilent(group) && !group.sample().every(isExplained);
}

function respondsSince({ okMs }: Scope, { firstMs }: Streak): boolean {
  return okMs >= firstMs + SETTLE_MS;
}

function selectorOf({ service, portName, family }: Group): Pick<Finding, "service" | "port" | "family"> {
  return { service: service.name, port: portName, family };
}

/** False while the control pods may have failed together with a streak. */
export function isOwnNetworkWorking(control: Control, peer: Peer, streak: Streak): boolean {
  if (!control.hasResponded && !peer.hadControl) return true;
  if (control.targets.length === 0 || respondsSince(control, streak)) return true;
  return control.streak !== undefined && control.streak.firstMs < streak.firstMs - SAME_TIME_MS;
}

/** Whether a peer has fallen silent together with the control pods. */
export function isOwnFault(peer: Peer, control: Control): boolean {
  const streak = lastStreakOf(peer);
  return streak !== undefined && isConfirmed(control, peer) && !isOwnNetworkWorking(control, peer, streak);
}

/** Behind a broken path, silence proves nothing. The exception is a service that keeps its traffic because its VMs respond. */
export function isHiddenByPath(scope: Scope, peer: Peer): boolean {
  const group = groupOf(scope);
  return peer.isPathBroken && !(group?.kind === "other" && !isConfirmed(group, peer));
}

/**
 * Whether the next process may blame this side if it finds both the control pods and the peer silent. It cannot see which was
 * silent first, so it must not if the path is known to be broken, or has worked without the control pods.
 */
export function hasControl(control: Control, peer: Peer): boolean {
  if (peer.isPathBroken || (!control.hasResponded && !peer.hadControl)) return false;
  const okMs = Math.max(peer.daemons.okMs, peer.pods.okMs);
  return control.streak === undefined || okMs < control.streak.firstMs + SAME_TIME_MS;
}

/** The misses since which nothing of a peer responds; undefined while its daemons do. */
export function lastStreakOf({ daemons, pods }: Peer): Streak | undefined {
  const { streak } = daemons;
  return streak && pods.hasResponded && pods.streak && pods.streak.firstMs > streak.firstMs
    ? pods.streak
    : streak;
}

/** Whether some pods go on refusing by RST, which shows that packets reach them. */
export function arePodsReached({ pods: { streak }, daemons, timeoutMs }: Peer): boolean {
  // A refusal from before the daemons fell silent says nothing about the path since then.
  const afterDaemonsMs = (daemons.streak?.firstMs ?? NEVER) + timeoutMs;
  return (
    streak !== undefined &&
    streak.refusedMs >= Math.max(streak.firstMs + SETTLE_MS / 2, streak.lastMs - SAME_TIME_MS, afterDaemonsMs)
  );
}

/**
 * What the daemons and pods of a peer prove about the path to it.
 * @param isHeardSince whether gossip has received something from the peer since a time
 */
export function explainPath(
  peer: Peer,
  control: Control,
  isHeardSince: (atMs: number) => boolean,
  nowMs: number,
): PathEvidence | undefined {
  const { daemons, pods, contactLostMs, state } = peer;
  if (!showsBrokenPath(peer, control, nowMs)) {
    if (contactLostMs === undefined) return undefined;
    // After a restart, the stored evidence lasts until the first results are in.
    const isRestored =
      peer.evidence === "responsive" && !pods.hasResponded && nowMs - contactLostMs < CONFIRM_MS;
    return isRestored || outlivesDaemon(pods, peer, nowMs) ? "responsive" : undefined;
  }
  if (peer.evidence === "unresponsive" || state === "restarting" || state === "relayed")
    return "unresponsive";
  const sinceMs = daemons.streak?.firstMs ?? nowMs;
  return state === "connected" && isHeardSince(sinceMs + SETTLE_MS / 2) ? "unresponsive" : "lost";
}

/** Whether a scope responds although gossip has lost contact with the peer. */
export function outlivesDaemon(scope: Scope, peer: Peer, nowMs: number): boolean {
  const { contactLostMs = nowMs } = peer;
  if (nowMs - contactLostMs >= MAX_OUTAGE_MS || isConfirmed(scope, peer)) return false;
  return scope.okMs >= contactLostMs - (scope.streak === undefined ? RECENT_MS : 0);
}

function showsBrokenPath(peer: Peer, control: Control, nowMs: number): boolean {
  const { daemons, pods, contactLostMs, state } = peer;
  const responds = (scope: Scope) => scope.hasResponded && scope.streak === undefined;
  const hasPods = pods.nodes.size > 0 && !pods.areUsedUp;
  // A daemon that is shutting down responds for some seconds, but no longer withdraws endpoints.
  if ((hasPods && responds(pods)) || (state !== "restarting" && responds(daemons))) return false;
  const streak = contactLostMs === undefined ? lastStreakOf(peer) : pods.streak;
  const mayBeOwnFault = streak !== undefined && !isOwnNetworkWorking(control, peer, streak);
  if (peer.isPathBroken) return !(mayBeOwnFault && isConfirmed(control, peer));
  if (streak === undefined || mayBeOwnFault || (hasPods && !isConfirmed(pods, peer))) return false;
  const sinceMs = contactLostMs ?? daemons.streak!.firstMs;
  const havePodsFailed = hasPods && pods.hasResponded && pods.streak!.firstMs >= sinceMs - SAME_TIME_MS;
  if (contactLostMs !== undefined) return havePodsFailed;
  if (!peer.hasWorked || !isConfirmed(daemons, peer) || arePodsReached(peer)) return false;
  // Without pods that admit the check, the daemons alone decide. Gossip shows that they run.
  return havePodsFailed || (!isRefusing(daemons) && nowMs - peer.returnedMs >= NEW_ADDRESS_MS);
}
