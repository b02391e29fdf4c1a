/** The limits of what the daemons of one cluster may cost. Requests come from the API servers' audit logs. */
import { type AuditEvent, READS } from "../../support/audit.ts";
import { LEADER_LEASE } from "../services.ts";

/**
 * Of one daemon. While pods are unreachable, the health check keeps up to 400 more sockets open: it makes 200 attempts a second, and
 * each waits for up to 2 s.
 */
export const MAX_OPEN_FILES = { "at rest": 120, "at any time": 520 } as const;
/** A cluster is at rest if it has at most `maxWrites` in this time, apart from those of the leader's Lease. */
export const REST = { ms: 20_000, maxWrites: 2 } as const;

const LIST_WINDOW_MS = 120_000;
/** Full lists of one kind in that window. Each fault allows one more for each of the two replicas. */
const MAX_LISTS = 6;
const LISTS_PER_FAULT = 2;
/** A back-off can delay the list that a fault causes. */
const LIST_DELAY_MS = 60_000;

/** In the time of `Date.now()`. */
export interface Period {
  readonly startMs: number;
  readonly endMs: number;
}

/** Leaves out refused lists, further pages, and the lists of one item by which the daemon checks its watches. */
export function fullLists(requests: readonly AuditEvent[], sinceMs: number): readonly AuditEvent[] {
  return requests.filter((request) => {
    const isList = request.verb === "list" && request.responseStatus?.code === 200;
    return isList && timeOf(request) >= sinceMs && !/[?&](limit=1(&|$)|continue=)/.test(request.requestURI);
  });
}

/** @returns a message if the lists of a kind exceed the limit */
export function findListStorm(lists: readonly AuditEvent[], faults: readonly Period[]): string | undefined {
  for (const [path, ofKind] of Map.groupBy(lists, ({ requestURI }) => requestURI.split("?")[0])) {
    const times = ofKind.map(timeOf);
    for (const fromMs of times) {
      const toMs = fromMs + LIST_WINDOW_MS;
      const count = times.filter((atMs) => atMs >= fromMs && atMs < toMs).length;
      const causes = faults.filter(({ startMs, endMs }) => startMs < toMs && endMs + LIST_DELAY_MS > fromMs);
      const limit = MAX_LISTS + LISTS_PER_FAULT * causes.length;
      if (count > limit)
        return `${count} lists of ${path} in ${LIST_WINDOW_MS / 1_000} s, expected at most ${limit}`;
    }
  }
  return undefined;
}

/** @returns a message unless the cluster is at rest */
export function findUnrest(requests: readonly AuditEvent[], nowMs: number): string | undefined {
  const writes = requests
    .filter((request) => timeOf(request) > nowMs - REST.ms)
    .filter(({ verb, objectRef }) => !READS.has(verb) && objectRef?.name !== LEADER_LEASE)
    .map(({ verb, requestURI }) => `${verb} ${requestURI}`);
  if (writes.length <= REST.maxWrites) return undefined;
  return `${writes.length} writes in ${REST.ms / 1_000} s, expected at most ${REST.maxWrites}: ${[...new Set(writes)].join(", ")}`;
}

function timeOf({ requestReceivedTimestamp }: AuditEvent): number {
  return Date.parse(requestReceivedTimestamp);
}
