import type { CounterFacts, DnsCounterFacts } from "../../http/metrics/counter-facts.ts";
import type { Distribution } from "../../http/metrics/histogram.ts";
import type { Components } from "../components.ts";

const EMPTY: Distribution = { bounds: [], buckets: [0], sum: 0 };

export function gatherCounters(components: Components): CounterFacts {
  const { dns, gossip, kubernetes, replica, prober, shifts } = components;
  const counts = dns?.stats().counts;
  const gossipCounts = gossip?.view.counters;
  const api = kubernetes?.status();
  const kinds = api?.kinds ?? [];
  return {
    dnsRequests: (counts?.queries ?? []).map(({ transport, type, rcode, count }) => ({
      proto: transport,
      type,
      rcode,
      value: count,
    })),
    dnsDropped: new Map(Object.entries(counts?.dropped ?? {})),
    dnsTcpConnections: counts?.connectionsOpen ?? 0,
    dns: gatherDnsCounters(components),
    gossipFrames: gossipCounts?.frames ?? [],
    gossipBytes: (["sent", "received"] as const).map((direction) => ({
      direction,
      value: gossipCounts?.bytes[direction] ?? 0,
    })),
    gossipEvents: gossipCounts?.events ?? new Map(),
    shifts,
    propagation: components.changes?.propagation.durations() ?? [],
    probeRounds: prober?.rounds ?? { answered: 0, silent: 0 },
    pathChecks: components.pathCheck?.counts ?? {},
    apiWrites: [...(api?.writes ?? []), ...(replica?.writes ?? [])].map(([key, value]) => {
      const [verb = "", kind = "", code = ""] = key.split(" ");
      return { verb, kind, code, value };
    }),
    watchRestarts: kinds.flatMap(({ kind, stats }) =>
      [...stats.restarts].map(([reason, value]) => ({ kind, reason, value })),
    ),
    driftRepaired: kinds.map(({ kind, stats }) => ({ kind, value: stats.repaired })),
    reconciles: api?.queues ?? [],
  };
}

function gatherDnsCounters({ dns, selfCheck }: Components): DnsCounterFacts {
  const stats = dns?.stats();
  const counts = stats?.counts;
  return {
    latency: counts?.latency ?? EMPTY,
    replyBytes: Object.entries(counts?.replyBytes ?? {}).map(([proto, sizes]) => ({ proto, sizes })),
    programming: Object.entries(stats?.programming ?? {}).map(([kind, durations]) => ({ kind, durations })),
    truncated: counts?.truncated ?? 0,
    connections: counts?.connectionsTotal ?? 0,
    busySeconds: counts?.busySeconds ?? 0,
    threadRestarts: stats?.threads.restarts ?? 0,
    threadsListening: stats?.threads.listening ?? 0,
    tableBytes: stats?.table.sizeBytes ?? 0,
    leftOut: stats?.omittedCount ?? 0,
    unplaced: stats?.unplacedCount ?? 0,
    pending: stats?.pendingCount ?? 0,
    selfChecks: selfCheck?.rounds ?? 0,
    failedSelfChecks: selfCheck?.failedRounds ?? 0,
  };
}
