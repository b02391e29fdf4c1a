import type { ProbeRules } from "../../model/failover.ts";
import type { Finding } from "../../model/health.ts";
import type { ImportedCluster, ImportedService } from "../../model/imported-service.ts";
import type { MemberView } from "../../model/member.ts";
import { type ClusterId, nameOf, namespaceOf, type ServiceName } from "../../model/names.ts";
import { type Pickable, pickSome } from "../../resolve/outputs/weighted-sample.ts";
import { hashText } from "../../resolve/selection/hash.ts";
import type { Clock } from "../../runtime/clock.ts";
import type { Holds } from "../holds.ts";
import { NEVER } from "../scopes.ts";
import type { probeEndpoint } from "./probe-endpoint.ts";
import { type ProbeAddress, type ProbedEndpoint, ProbedGroup } from "./probed-group.ts";
import { SharedLimit } from "./shared-limit.ts";

/** Open probes. This is enough for 1,000 services of one namespace, even while every probe of a dead cluster times out. */
const MAX_OPEN_PROBES = 1_280;
/** Pairs of service and cluster. Further ones are not probed. */
const MAX_GROUPS = 5_000;
const MAX_ENDPOINTS_PER_GROUP = 1_000;
/** One tenant's failing pod causes extra probes of the others on its node at most this often. */
const SUSPECT_INTERVAL_MS = 10_000;
/** A longer time between two ticks is a pause of this process. */
const MAX_TICK_GAP_MS = 700;

export interface ProbesOptions {
  readonly self: ClusterId;
  readonly clock: Clock;
  readonly probe: typeof probeEndpoint;
}

interface ProbedNode {
  readonly endpoints: Set<ProbedEndpoint>;
  /** When a miss last made all of them suspects. */
  suspectedMs: number;
}

interface ProbedPeer {
  readonly groups: Map<ServiceName, ProbedGroup>;
  /** Endpoints without a node have no entry. */
  readonly nodes: Map<string | undefined, ProbedNode>;
  /** Whether its findings have changed since {@link Probes.takeChanged}. */
  hasChanged: boolean;
}

/** The health check's second source of results: the probes that a FailoverPolicy requires, with its intervals and thresholds. */
export class Probes implements Disposable {
  readonly rounds = { answered: 0, silent: 0 };
  readonly #options: ProbesOptions;
  readonly #holds: Holds;
  readonly #peers = new Map<ClusterId, ProbedPeer>();
  readonly #groupLimit = new SharedLimit(MAX_GROUPS);
  readonly #openLimit = new SharedLimit(MAX_OPEN_PROBES);
  readonly #closed = new AbortController();
  /** Since when gossip has lost each peer that has not announced a restart. */
  #lostMs: ReadonlyMap<ClusterId, number> = new Map();
  #tickMs = NEVER;
  /** When the last pause of this process ended. */
  #resumedMs = NEVER;

  constructor(options: ProbesOptions, holds: Holds) {
    this.#options = options;
    this.#holds = holds;
  }

  /** Must be called after each change of a service. */
  update(service: ServiceName, before?: ImportedService, after?: ImportedService): void {
    const rules = after?.failover?.rules.probe;
    if (rules === undefined && before?.failover?.rules.probe === undefined) return;
    const exporters = rules === undefined ? [] : after!.clusters.filter(({ own }) => !own);
    for (const { cluster } of before?.clusters ?? [])
      if (!exporters.some((each) => each.cluster === cluster)) this.#remove(service, cluster);
    for (const exporter of exporters) {
      const all = addressesOf(exporter, rules!);
      const addresses = pickSome(all, MAX_ENDPOINTS_PER_GROUP, this.#options.self, service);
      if (addresses.length === 0) this.#remove(service, exporter.cluster);
      else this.#set(service, exporter.cluster, rules!, addresses);
    }
  }

  /** A peer that gossip has just lost is probed at once, because only new successes can keep its traffic. */
  membersChanged(members: readonly MemberView[]): void {
    const nowMs = this.#options.clock.now();
    const before = this.#lostMs;
    const lost = members.filter(({ verdict }) => ["suspect", "unreachable", "unknown"].includes(verdict));
    this.#lostMs = new Map(lost.map(({ cluster }) => [cluster, before.get(cluster) ?? nowMs]));
    const groups = lost.flatMap(({ cluster }) => (before.has(cluster) ? [] : [...this.#groupsIn(cluster)]));
    for (const group of groups) group.dueMs = nowMs;
    this.#startRounds(groups, nowMs);
  }

  /** Continues with the findings from before a restart. */
  restore(cluster: ClusterId, findings: readonly Finding[]): void {
    const peer = this.#peers.get(cluster);
    for (const finding of findings) peer?.groups.get(finding.service!)?.restore(finding);
  }

  tick(): void {
    const nowMs = this.#options.clock.now();
    if (nowMs - this.#tickMs > MAX_TICK_GAP_MS) this.#resumedMs = nowMs;
    this.#tickMs = nowMs;
    const groups = this.#peers.values().flatMap((peer) => peer.groups.values());
    const due = groups.filter(({ dueMs, repeatMs = dueMs }) => Math.min(dueMs, repeatMs) <= nowMs).toArray();
    due.sort((a, b) => a.dueMs - b.dueMs);
    this.#startRounds(due, nowMs);
  }

  isProbing(cluster: ClusterId): boolean {
    return (this.#peers.get(cluster)?.groups.size ?? 0) > 0;
  }

  /** Whether probes of a service have had a result in a cluster. */
  hasResult(service: ServiceName, cluster: ClusterId): boolean {
    const group = this.#peers.get(cluster)?.groups.get(service);
    return group !== undefined && group.misses + group.successes > 0;
  }

  findingsIn(cluster: ClusterId): Iterable<Finding> {
    return this.#groupsIn(cluster).flatMap(({ findings }) => findings);
  }

  /** Whether the findings about a cluster have changed since the last call. */
  takeChanged(cluster: ClusterId): boolean {
    const peer = this.#peers.get(cluster);
    if (!peer?.hasChanged) return false;
    peer.hasChanged = false;
    if (peer.groups.size === 0) this.#peers.delete(cluster);
    return true;
  }

  /** The services whose probes succeed although gossip has lost their cluster. */
  servicesOutliving(cluster: ClusterId): ReadonlySet<ServiceName> {
    const lostMs = this.#lostMs.get(cluster);
    if (lostMs === undefined) return new Set();
    const responds = ({ okMs, isEstablished, rules }: ProbedGroup): boolean => {
      // If rounds are late, a success counts only for as long as `failures` rounds would have taken.
      const ageMs = this.#tickMs - Math.max(okMs, this.#resumedMs);
      const maxAgeMs = rules.failures * rules.intervalMs + rules.timeoutMs + MAX_TICK_GAP_MS;
      return isEstablished && okMs >= lostMs && ageMs <= maxAgeMs;
    };
    const groups = this.#groupsIn(cluster).filter(responds);
    return new Set(groups.map(({ service }) => service));
  }

  [Symbol.dispose](): void {
    this.#closed.abort();
  }

  #groupsIn(cluster: ClusterId): IteratorObject<ProbedGroup> {
    return (this.#peers.get(cluster)?.groups ?? []).values();
  }

  #set(service: ServiceName, cluster: ClusterId, rules: ProbeRules, all: readonly ProbeAddress[]): void {
    const group = this.#peers.get(cluster)?.groups.get(service) ?? this.#add(service, cluster, rules);
    if (group === undefined) return;
    group.rules = rules;
    group.dueMs = Math.min(group.dueMs, this.#options.clock.now() + rules.intervalMs);
    this.#setAddresses(group, all);
  }

  #add(service: ServiceName, cluster: ClusterId, rules: ProbeRules): ProbedGroup | undefined {
    if (!this.#groupLimit.hasRoom(namespaceOf(service))) return undefined;
    this.#groupLimit.add(namespaceOf(service), 1);
    const { self, clock } = this.#options;
    const hash = hashText(`${self} ${service} ${cluster}`);
    const group = new ProbedGroup(service, cluster, rules, this.#holds);
    // The first rounds are spread over one interval, so that a restart causes no burst.
    group.dueMs = clock.now() + (hash % rules.intervalMs);
    group.turnAt = hash;
    const peer = this.#peers.getOrInsert(cluster, { groups: new Map(), nodes: new Map(), hasChanged: false });
    peer.groups.set(service, group);
    return group;
  }

  #remove(service: ServiceName, cluster: ClusterId): void {
    const peer = this.#peers.get(cluster);
    const group = peer?.groups.get(service);
    if (peer === undefined || group === undefined) return;
    this.#setAddresses(group, []);
    peer.groups.delete(service);
    peer.hasChanged = true;
    this.#groupLimit.add(namespaceOf(service), -1);
  }

  #setAddresses(group: ProbedGroup, addresses: readonly ProbeAddress[]): void {
    const peer = this.#peers.get(group.cluster)!;
    const { nodes } = peer;
    const before = Array.from(group.endpoints.values(), ({ node }) => node);
    const findingCount = group.findings.length;
    for (const endpoint of group.endpoints.values()) nodes.get(endpoint.node)?.endpoints.delete(endpoint);
    group.setAddresses(addresses, this.#options.clock.now());
    for (const endpoint of group.endpoints.values())
      if (endpoint.node !== undefined)
        nodes
          .getOrInsert(endpoint.node, { endpoints: new Set(), suspectedMs: NEVER })
          .endpoints.add(endpoint);
    for (const node of before) if (nodes.get(node)?.endpoints.size === 0) nodes.delete(node);
    peer.hasChanged ||= group.findings.length !== findingCount;
  }

  /** A round without room stays due. */
  #startRounds(due: readonly ProbedGroup[], nowMs: number): void {
    for (const group of due) {
      if (!this.#openLimit.hasRoom(namespaceOf(group.service))) continue;
      const { sampleCount, intervalMs } = group.rules;
      const isRepeat = group.dueMs > nowMs;
      if (!isRepeat) group.dueMs = Math.max(group.dueMs + intervalMs, nowMs + intervalMs / 2);
      group.repeatMs = undefined;
      void this.#runRound(group, isRepeat ? 0 : sampleCount, nowMs);
    }
  }

  /** @param sampleCount 0 for a repeat */
  async #runRound(group: ProbedGroup, sampleCount: number, startedMs: number): Promise<void> {
    const { service, cluster, rules } = group;
    const namespace = namespaceOf(service);
    const endpoints = group.nextRound(sampleCount);
    const authority = `${nameOf(service)}.${namespace}.svc.clusterset.local`;
    this.#openLimit.add(namespace, endpoints.length);
    const outcomes = await Promise.all(
      endpoints.map(async ({ host: address, port }) => {
        const outcome = await this.#options.probe({ address, port, authority, rules }, this.#closed.signal);
        return outcome === false && this.#hasPauseUsedUp(startedMs, rules.timeoutMs) ? undefined : outcome;
      }),
    );
    this.#openLimit.add(namespace, -endpoints.length);
    const hasSuccess = outcomes.includes(true);
    // Only the complete sample of a periodic round can show that the whole group has failed.
    if (!hasSuccess && (sampleCount === 0 || outcomes.includes(undefined))) return;
    const peer = this.#peers.get(cluster);
    if (peer?.groups.get(service) !== group) return;
    this.rounds[hasSuccess ? "answered" : "silent"] += 1;
    const nowMs = this.#options.clock.now();
    const results = new Map(endpoints.map((each, at) => [each, outcomes[at]]));
    if (group.recordRound(results, startedMs, nowMs)) peer.hasChanged = true;
    for (const { node, misses } of hasSuccess ? endpoints : [])
      if (misses === 1) suspectNode(peer.nodes.get(node), nowMs);
  }

  /** Whether a probe has timed out during a pause of this process, which may have kept it from reading the response. */
  #hasPauseUsedUp(startedMs: number, timeoutMs: number): boolean {
    const nowMs = this.#options.clock.now();
    const hasPaused = this.#resumedMs > startedMs || nowMs - this.#tickMs > MAX_TICK_GAP_MS;
    return hasPaused && nowMs - startedMs >= timeoutMs;
  }
}

/** After a miss, the other endpoints on that node are probed at once, whatever their service is. */
function suspectNode(node: ProbedNode | undefined, nowMs: number): void {
  if (node === undefined || nowMs - node.suspectedMs < SUSPECT_INTERVAL_MS) return;
  node.suspectedMs = nowMs;
  for (const endpoint of node.endpoints) {
    if (endpoint.misses > 0) continue;
    endpoint.isSuspect = true;
    endpoint.group.repeatMs ??= nowMs;
  }
}

function addressesOf(
  { endpoints }: ImportedCluster,
  rules: ProbeRules,
): readonly (ProbeAddress & Pickable)[] {
  return endpoints.flatMap(({ endpoint: { address, node, zone, ready }, ports }) => {
    const port = ports.find(
      ({ name, protocol }) => protocol === "TCP" && name === (rules.port ?? name),
    )?.port;
    return ready && port !== undefined ? { host: address, port, node, zone, address, weight: 1 } : [];
  });
}
