import {
  MAX_ENDPOINTS_PER_ADDRESS,
  MAX_ENDPOINTS_PER_SERVICE,
  MAX_PORT_LISTS_PER_SERVICE,
} from "./limits.ts";
import { byPort, type Endpoint } from "./record.ts";

/** Maximum number of notes about single addresses. */
const MAX_NOTES = 20;
/** Maximum total size of the ports of all endpoints at one address: these endpoints are in one record, which holds 64 KiB. */
const MAX_PORT_BYTES = 48 * 1024;
/** Size of a port in a record, without its name and application protocol. */
const PORT_BYTES = 16;

export interface FittingEndpoints {
  readonly endpoints: readonly Endpoint[];
  /** What was left out, and why. */
  readonly notes: readonly string[];
}

/**
 * Leaves out endpoints that exceed a limit. Ready endpoints are kept first.
 * @param endpoints sorted by address
 */
export function fittingEndpoints(endpoints: readonly Endpoint[]): FittingEndpoints {
  const steps = [cutAddresses, cutPortLists, cutCount];
  let kept = endpoints;
  const notes: string[] = [];
  for (const cut of steps) {
    const fitting = cut(kept);
    kept = fitting.endpoints;
    notes.push(...fitting.notes);
  }
  return { endpoints: kept, notes };
}

function cutAddresses(endpoints: readonly Endpoint[]): FittingEndpoints {
  const isShared = endpoints.some(({ address }, at) => address === endpoints[at - 1]?.address);
  if (!isShared) return { endpoints, notes: [] };
  const leftOut = new Set<Endpoint>();
  const notes: string[] = [];
  for (const [address, same] of Map.groupBy(endpoints, (endpoint) => endpoint.address)) {
    const excess = excessOf(same);
    if (excess.length === 0) continue;
    for (const endpoint of excess) leftOut.add(endpoint);
    notes.push(
      `${excess.length} of ${same.length} endpoints at ${address} are left out: at most ${MAX_ENDPOINTS_PER_ADDRESS} with ${MAX_PORT_BYTES / 1024} KiB of ports are exported`,
    );
  }
  if (notes.length > MAX_NOTES)
    notes.splice(MAX_NOTES, notes.length, `The same at ${notes.length - MAX_NOTES} more addresses`);
  return { endpoints: endpoints.filter((endpoint) => !leftOut.has(endpoint)), notes };
}

/** Leaves out endpoints if the Service has too many different port lists. */
function cutPortLists(endpoints: readonly Endpoint[]): FittingEndpoints {
  const shared = new Set(endpoints.map(({ ports }) => ports));
  // Fast path without comparing contents: the endpoints of one EndpointSlice share one array, so there are usually few arrays.
  if (shared.size <= MAX_PORT_LISTS_PER_SERVICE) return { endpoints, notes: [] };
  const keys = new Map([...shared].map((ports) => [ports, JSON.stringify(ports.toSorted(byPort))]));
  const used = new Set<string>();
  for (const { ports } of readyFirst(endpoints)) {
    if (used.size === MAX_PORT_LISTS_PER_SERVICE) break;
    used.add(keys.get(ports)!);
  }
  const kept = endpoints.filter(({ ports }) => used.has(keys.get(ports)!));
  const excess = endpoints.length - kept.length;
  const limit = `at most ${MAX_PORT_LISTS_PER_SERVICE} different lists of ports are exported`;
  return { endpoints: kept, notes: excess === 0 ? [] : [`${excess} endpoints are left out: ${limit}`] };
}

function cutCount(endpoints: readonly Endpoint[]): FittingEndpoints {
  const excess = endpoints.length - MAX_ENDPOINTS_PER_SERVICE;
  if (excess <= 0) return { endpoints, notes: [] };
  const kept = new Set(readyFirst(endpoints).slice(0, MAX_ENDPOINTS_PER_SERVICE));
  return {
    endpoints: endpoints.filter((endpoint) => kept.has(endpoint)),
    notes: [`${excess} endpoints are left out: at most ${MAX_ENDPOINTS_PER_SERVICE} are exported`],
  };
}

function readyFirst(endpoints: readonly Endpoint[]): readonly Endpoint[] {
  return [...endpoints.filter(({ ready }) => ready), ...endpoints.filter(({ ready }) => !ready)];
}

function excessOf(same: readonly Endpoint[]): readonly Endpoint[] {
  if (same.length === 1) return [];
  let count = 0;
  let bytes = 0;
  return readyFirst(same).filter(({ ports }) => {
    if (count === MAX_ENDPOINTS_PER_ADDRESS) return true;
    const size = ports.reduce(
      (sum, { name, appProtocol = "" }) => sum + PORT_BYTES + name.length + appProtocol.length,
      0,
    );
    if (count > 0 && bytes + size > MAX_PORT_BYTES) return true;
    count += 1;
    bytes += size;
    return false;
  });
}
