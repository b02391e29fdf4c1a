import { regionOf } from "../../model/location.ts";
import type { StatusFacts } from "../../problems/facts.ts";
import type { CounterFacts } from "./counter-facts.ts";
import type { HistogramSpec } from "./histogram.ts";
import type { MetricSpec } from "./metric-spec.ts";
import { countBy, type Sample } from "./sums.ts";
import { TRAFFIC_GAUGES } from "./traffic-gauges.ts";
import { XDS_COUNTERS, XDS_GAUGES } from "./xds-metrics.ts";

export const GAUGES: readonly MetricSpec[] = [
  {
    name: "causeway_build_info",
    help: "Always 1; the label is the daemon's version.",
    labels: ["version"],
    read: ({ self }) => [[{ version: self.version }, 1]],
  },
  {
    name: "causeway_sequencer",
    help: "1 on the leader: the replica that publishes changes and writes to the Kubernetes API.",
    read: ({ self }) => one(Number(self.sequencer)),
  },
  {
    name: "causeway_siblings",
    help: "Other replicas of this cluster's daemon to which this one is connected.",
    read: ({ self }) => one(self.replica.siblings.length),
  },
  {
    name: "causeway_isolated",
    help: "1 while at most half of the clusterset's members are reachable.",
    read: ({ self }) => one(Number(self.isolated)),
  },
  {
    name: "causeway_peer_state",
    help: "1 for the present state of a peer.",
    labels: ["peer", "state"],
    read: ({ members }) =>
      members
        .filter(({ self }) => !self)
        .map(({ cluster, verdict }) => [{ peer: cluster, state: verdict }, 1] as const),
  },
  {
    name: "causeway_path_state",
    help: "1 for the present state of the path from this pod to the pods of a peer: working, broken, notVerified, checking or notChecked.",
    labels: ["peer", "state"],
    read: ({ members }) =>
      members.flatMap(({ cluster, path }) =>
        path ? [[{ peer: cluster, state: path.state }, 1] as const] : [],
      ),
  },
  {
    name: "causeway_peer_info",
    help: "Always 1; the labels are what a peer reports about itself. protocol is empty without a direct connection.",
    labels: ["peer", "version", "protocol", "region", "network"],
    read: ({ members }) =>
      members.flatMap(({ self, cluster, record, protocol = "" }) => {
        if (self || record === undefined) return [];
        const { softwareVersion: version, network } = record;
        const region = regionOf(record);
        return [[{ peer: cluster, version, protocol: String(protocol), region, network }, 1] as const];
      }),
  },
  {
    name: "causeway_peer_cert_expiry_timestamp_seconds",
    help: "Expiry of the certificate of a connected peer, as a Unix timestamp.",
    labels: ["peer"],
    read: ({ members }) => perPeer(members, ({ certificateNotAfterMs: atMs }) => atMs && atMs / 1_000),
  },
  {
    name: "causeway_peer_rtt_seconds",
    help: "Round trip of the last heartbeat.",
    labels: ["peer"],
    read: ({ members }) => perPeer(members, ({ rttMs }) => (rttMs === undefined ? undefined : rttMs / 1_000)),
  },
  {
    name: "causeway_peer_lag_seconds",
    help: "How long a connected peer has been without this cluster's latest changes; 0 when it has them.",
    labels: ["peer"],
    read: ({ members }) => perPeer(members, ({ lagMs }) => lagMs / 1_000),
  },
  {
    name: "causeway_peer_last_heard_seconds",
    help: "Time since the last message of a peer, directly or through a relay.",
    labels: ["peer"],
    read: ({ members, nowMs }) =>
      perPeer(members, ({ lastHeardMs }) =>
        lastHeardMs === undefined ? undefined : (nowMs - lastHeardMs) / 1_000,
      ),
  },
  {
    name: "causeway_records",
    help: "Records of each cluster, this one included.",
    labels: ["origin"],
    read: ({ members }) => members.map(({ cluster, records }) => [{ origin: cluster }, records] as const),
  },
  {
    name: "causeway_endpoints",
    help: "Endpoints that each cluster exports, this one included.",
    labels: ["origin"],
    read: ({ members }) => members.map(({ cluster, endpoints }) => [{ origin: cluster }, endpoints] as const),
  },
  {
    name: "causeway_exports",
    help: "ServiceExports of this cluster.",
    labels: ["valid", "conflict"],
    read: ({ exports }) =>
      countBy(exports, ({ valid, conflict }) => ({ valid: String(valid), conflict: String(conflict) })),
  },
  ...TRAFFIC_GAUGES,
  {
    name: "causeway_dns_synced",
    help: "1 after the first lists from the Kubernetes API; until then DNS answers SERVFAIL.",
    read: ({ dns }) => one(Number(dns.synced)),
  },
  { name: "causeway_dns_names", help: "Names that DNS answers.", read: ({ dns }) => one(dns.names) },
  {
    name: "causeway_dns_self_check",
    help: "1 while DNS answers the daemon's own queries over UDP and TCP.",
    read: ({ dns }) => one(Number(dns.selfCheck.ok)),
  },
  {
    name: "causeway_dns_tcp_connections",
    help: "Open DNS connections.",
    read: (_facts, { dnsTcpConnections }) => one(dnsTcpConnections),
  },
  {
    name: "causeway_dns_threads",
    help: "Threads that answer queries. With backend ffi, one of them is for TCP. There are fewer while a thread is replaced.",
    read: (_facts, { dns }) => one(dns.threadsListening),
  },
  {
    name: "causeway_dns_table_bytes",
    help: "Memory in use for the compiled answers.",
    read: (_facts, { dns }) => one(dns.tableBytes),
  },
  {
    name: "causeway_dns_left_out",
    help: "Endpoints, ports and records missing from the answers because of a limit or an invalid name.",
    read: (_facts, { dns }) => one(dns.leftOut),
  },
  {
    name: "causeway_dns_unplaced_services",
    help: "Services for which the answer table has no room. While there are any, unknown names are answered with SERVFAIL.",
    read: (_facts, { dns }) => one(dns.unplaced),
  },
  {
    name: "causeway_dns_pending_services",
    help: "Changed services whose answers are not compiled yet.",
    read: (_facts, { dns }) => one(dns.pending),
  },
  {
    name: "causeway_outside_names",
    help: "Services with a name in the zone for outside clients; 0 without such a zone.",
    read: ({ outside }) => one(outside?.names ?? 0),
  },
  {
    name: "causeway_api_available",
    help: "1 while the Kubernetes API answers.",
    read: ({ api }) => one(Number(api.available)),
  },
  {
    name: "causeway_watch_synced",
    help: "1 after a complete list of the kind; 0 for kinds that the API lacks.",
    labels: ["kind"],
    read: ({ api }) => api.kinds.map(({ kind, state }) => [{ kind }, Number(state === "synced")] as const),
  },
  {
    name: "causeway_queue_depth",
    help: "Keys that wait to be reconciled.",
    labels: ["queue"],
    read: ({ api }) => api.queues.map(({ name, depth }) => [{ queue: name }, depth] as const),
  },
  {
    name: "causeway_queue_oldest_age_seconds",
    help: "Age of the key that has waited longest.",
    labels: ["queue"],
    read: ({ api }) => api.queues.map(({ name, oldestSeconds }) => [{ queue: name }, oldestSeconds] as const),
  },
  {
    name: "causeway_cert_expiry_timestamp_seconds",
    help: "Expiry of this cluster's certificate, as a Unix timestamp.",
    read: ({ self: { certificateNotAfterMs } }) =>
      certificateNotAfterMs === undefined ? [] : one(certificateNotAfterMs / 1_000),
  },
  {
    name: "causeway_ca_expiry_timestamp_seconds",
    help: "First expiry among the CAs in the chain of this cluster's certificate, as a Unix timestamp.",
    read: ({ self: { caNotAfterMs } }) => (caNotAfterMs === undefined ? [] : one(caNotAfterMs / 1_000)),
  },
  ...XDS_GAUGES,
];

export const COUNTERS: readonly MetricSpec[] = [
  {
    name: "causeway_dns_requests_total",
    help: "Answered queries.",
    labels: ["proto", "type", "rcode"],
    read: (_facts, { dnsRequests }) =>
      dnsRequests.map(({ value, proto, type, rcode }) => [{ proto, type, rcode }, value] as const),
  },
  {
    name: "causeway_dns_dropped_total",
    help: "Packets without a reply.",
    labels: ["reason"],
    read: (_facts, { dnsDropped }) => [...dnsDropped].map(([reason, value]) => [{ reason }, value] as const),
  },
  {
    name: "causeway_dns_truncated_total",
    help: "Replies that were too long for UDP: the client retries over TCP.",
    read: (_facts, { dns }) => one(dns.truncated),
  },
  {
    name: "causeway_dns_tcp_connections_total",
    help: "Accepted DNS connections.",
    read: (_facts, { dns }) => one(dns.connections),
  },
  {
    name: "causeway_dns_busy_seconds_total",
    help: "Working time of all DNS threads: a thread without a pause adds 1 per second.",
    read: (_facts, { dns }) => one(dns.busySeconds),
  },
  {
    name: "causeway_dns_thread_restarts_total",
    help: "DNS threads that ended and were replaced.",
    read: (_facts, { dns }) => one(dns.threadRestarts),
  },
  {
    name: "causeway_dns_self_checks_total",
    help: "Rounds of the daemon's own queries over UDP and TCP, by result.",
    labels: ["result"],
    read: (_facts, { dns }) => [
      [{ result: "answered" }, dns.selfChecks - dns.failedSelfChecks],
      [{ result: "failed" }, dns.failedSelfChecks],
    ],
  },
  {
    name: "causeway_outside_requests_total",
    help: "Answered queries for the zone for outside clients, including two of the daemon itself per second.",
    labels: ["rcode"],
    read: ({ outside }) =>
      Object.entries(outside?.queries ?? {}).map(([rcode, value]) => [{ rcode }, value] as const),
  },
  {
    name: "causeway_outside_dropped_total",
    help: "Packets to outside.listen without a reply; denied: the sender is not in outside.allow; limited: it exceeds the rate limit.",
    labels: ["reason"],
    read: ({ outside }) =>
      Object.entries(outside?.dropped ?? {}).map(([reason, value]) => [{ reason }, value] as const),
  },
  {
    name: "causeway_gossip_frames_total",
    help: "Frames between clusters.",
    labels: ["direction", "kind"],
    read: (_facts, { gossipFrames }) =>
      gossipFrames.map(({ direction, kind, value }) => [{ direction, kind }, value] as const),
  },
  {
    name: "causeway_gossip_bytes_total",
    help: "Bytes of frames between clusters, before TLS.",
    labels: ["direction"],
    read: (_facts, { gossipBytes }) =>
      gossipBytes.map(({ direction, value }) => [{ direction }, value] as const),
  },
  {
    name: "causeway_gossip_refused_total",
    help: "Connections and messages of a peer that were refused; peer is empty if its identity was not verified.",
    labels: ["peer", "reason"],
    read: ({ members, strangers }) => [
      ...members.flatMap(({ cluster, refusals }) =>
        [...refusals].map(([reason, value]) => [{ peer: cluster, reason }, value] as const),
      ),
      [{ peer: "", reason: "Stranger" }, strangers.refused],
    ],
  },
  {
    name: "causeway_gossip_events_total",
    help: "Events between clusters: dials, sessions, published changes, accepted heads, repairs.",
    labels: ["event"],
    read: (_facts, { gossipEvents }) =>
      [...gossipEvents].map(([event, value]) => [{ event }, value] as const),
  },
  {
    name: "causeway_api_writes_total",
    help: "Writes to the Kubernetes API; code is none if there was no response.",
    labels: ["verb", "kind", "code"],
    read: (_facts, { apiWrites }) =>
      apiWrites.map(({ verb, kind, code, value }) => [{ verb, kind, code }, value] as const),
  },
  {
    name: "causeway_failover_transitions_total",
    help: "Services whose traffic moved: away from the nearest tier, back to it, or to nothing because no endpoint was left.",
    labels: ["direction"],
    read: (_facts, { shifts }) =>
      ["away", "back", "nothing"].map((direction) => [{ direction }, shifts.get(direction) ?? 0] as const),
  },
  {
    name: "causeway_probe_rounds_total",
    help: "Rounds of probes to endpoints of another cluster: at least one endpoint answered, or none.",
    labels: ["result"],
    read: (_facts, { probeRounds: { answered, silent } }) => [
      [{ result: "answered" }, answered],
      [{ result: "silent" }, silent],
    ],
  },
  {
    name: "causeway_path_checks_total",
    help: "Connection attempts of the health check, to a daemon or to an endpoint of a service.",
    labels: ["target", "result"],
    read: (_facts, { pathChecks }) =>
      Object.entries(pathChecks).flatMap(([target, results]) =>
        Object.entries(results).map(([result, value]) => [{ target, result }, value] as const),
      ),
  },
  {
    name: "causeway_drift_repaired_total",
    help: "Changes that a list found and the watch before it had missed.",
    labels: ["kind"],
    read: (_facts, { driftRepaired }) => driftRepaired.map(({ kind, value }) => [{ kind }, value] as const),
  },
  {
    name: "causeway_watch_restarts_total",
    help: "Restarted watches, by reason.",
    labels: ["kind", "reason"],
    read: (_facts, { watchRestarts }) =>
      watchRestarts.map(({ kind, reason, value }) => [{ kind, reason }, value] as const),
  },
  {
    name: "causeway_reconcile_total",
    help: "Reconciled keys by result; those with retry and refusal are reconciled again.",
    labels: ["queue", "result"],
    read: (_facts, { reconciles }) =>
      reconciles.flatMap(({ name, runs, retries, refusals }) => [
        [{ queue: name, result: "done" }, runs - retries - refusals] as const,
        [{ queue: name, result: "retry" }, retries] as const,
        [{ queue: name, result: "refusal" }, refusals] as const,
      ]),
  },
  ...XDS_COUNTERS,
];

export const HISTOGRAMS: readonly HistogramSpec<CounterFacts>[] = [
  {
    name: "causeway_propagation_duration_seconds",
    help: "Time from a change of this cluster's exports until a connected peer acknowledged it. Changes that are signed together count once.",
    labels: ["peer"],
    read: ({ propagation }) => propagation.map(({ peer, seconds }) => [{ peer }, seconds]),
  },
  {
    name: "causeway_dns_request_duration_seconds",
    help: "Time from query to reply, sampled: over UDP every 16th query, or once per batch.",
    read: ({ dns }) => [[{}, dns.latency]],
  },
  {
    name: "causeway_dns_response_size_bytes",
    help: "Size of replies.",
    labels: ["proto"],
    read: ({ dns }) => dns.replyBytes.map(({ proto, sizes }) => [{ proto }, sizes] as const),
  },
  {
    name: "causeway_dns_programming_duration_seconds",
    help: "Time from a change of a service until DNS answers with it.",
    labels: ["kind"],
    read: ({ dns }) => dns.programming.map(({ kind, durations }) => [{ kind }, durations] as const),
  },
];

function perPeer(
  members: StatusFacts["members"],
  read: (member: StatusFacts["members"][number]) => number | undefined,
): readonly Sample[] {
  return members.flatMap((member) => {
    const value = member.self ? undefined : read(member);
    return value === undefined ? [] : [[{ peer: member.cluster }, value] as const];
  });
}

/** The only series of a metric without labels. */
function one(value: number): readonly Sample[] {
  return [[{}, value]];
}
