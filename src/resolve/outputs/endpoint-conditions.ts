import type { ImportedService } from "../../model/imported-service.ts";
import {
  type Conditions,
  type Endpoint,
  type EndpointPort,
  type IpFamily,
  isDraining,
} from "../../model/record.ts";
import { type PortPart, type Ports, portSplitter } from "./split-by-port.ts";

/** kube-proxy uses an endpoint with these conditions only for ports without a ready endpoint (KEP-1669). */
export const RESERVE_CONDITIONS: Conditions = { ready: false, serving: true, terminating: true };

/** Ports of an endpoint that have the same conditions in the slices. */
export interface PartWithConditions extends PortPart {
  readonly endpoint: Endpoint;
  readonly conditions: Conditions;
}

/**
 * Calculates the conditions of endpoints in the EndpointSlices. Endpoints with the same address and port all get the best of
 * their conditions, because kube-proxy reads only the first one (kubernetes/kubernetes pkg/proxy/endpointslicecache.go).
 */
export class EndpointConditions {
  /** Best conditions for each address that several endpoints have: by address, then by protocol and port. */
  readonly #best = new Map<string, Map<string, Conditions>>();

  constructor(imported: ImportedService, family: IpFamily) {
    if (imported.type === "Headless") return;
    const shared = findSharedAddresses(imported, family);
    if (shared.size === 0) return;
    for (const cluster of imported.clusters) {
      const split = portSplitter(imported, cluster, family);
      for (const each of cluster.endpoints) {
        if (!shared.has(each.endpoint.address)) continue;
        for (const part of split(each)) this.#add(each.endpoint, part);
      }
    }
  }

  /** Splits `part` further if another endpoint with the same address has better conditions for some of the ports. */
  split(endpoint: Endpoint, part: PortPart): readonly PartWithConditions[] {
    const conditions = conditionsOf(endpoint, part);
    const best = this.#best.get(endpoint.address);
    // This runs for each endpoint of each plan, and a spread would take several times as long.
    if (best === undefined || part.ports.length === 0)
      return [{ ports: part.ports, role: part.role, hasReserve: part.hasReserve, endpoint, conditions }];
    const bestOf = (port: EndpointPort) => best.get(portKey(port)) ?? conditions;
    const groups = Map.groupBy(part.ports, (port) => rankOf(bestOf(port)));
    return Array.from(groups.values(), (group) => {
      const ports = groups.size === 1 ? part.ports : group;
      return { ...part, endpoint, conditions: bestOf(group[0]!), ports };
    });
  }

  #add(endpoint: Endpoint, part: PortPart): void {
    const conditions = conditionsOf(endpoint, part);
    const ofAddress = this.#best.getOrInsert(endpoint.address, new Map());
    for (const port of part.ports) {
      const before = ofAddress.get(portKey(port));
      if (before === undefined || rankOf(conditions) > rankOf(before))
        ofAddress.set(portKey(port), conditions);
    }
  }
}

/**
 * Lists each target port of an endpoint in only one part, for a data plane with `hasOneBackendPerTarget`. That is the part with the best
 * conditions. A port with the same target joins it if its conditions are equal, and is otherwise left out.
 */
export function withOnePartPerTarget(parts: readonly PartWithConditions[]): readonly PartWithConditions[] {
  if (parts.length === 1) return parts;
  const ranked = parts.toSorted((a, b) => rankOf(b.conditions) - rankOf(a.conditions));
  const portsByPart = new Map<PartWithConditions, EndpointPort[]>();
  const bestByTarget = new Map<string, PartWithConditions>();
  for (const part of ranked) {
    for (const port of part.ports) {
      const best = bestByTarget.getOrInsert(portKey(port), part);
      if (rankOf(best.conditions) === rankOf(part.conditions)) portsByPart.getOrInsert(best, []).push(port);
    }
  }
  return Array.from(portsByPart, ([part, ports]) =>
    ports.length === part.ports.length && ports.every((port, at) => port === part.ports[at])
      ? part
      : { ...part, ports },
  );
}

function findSharedAddresses({ clusters }: ImportedService, family: IpFamily): ReadonlySet<string> {
  const seen = new Set<string>();
  const shared = new Set<string>();
  for (const { endpoints } of clusters) {
    for (const { endpoint } of endpoints) {
      if (endpoint.family === family) (seen.has(endpoint.address) ? shared : seen).add(endpoint.address);
    }
  }
  return shared;
}

function portKey({ protocol, port }: EndpointPort): string {
  return `${protocol}/${port}`;
}

/** Higher is better. Different conditions have different ranks. */
function rankOf({ ready, serving, terminating }: Conditions): number {
  return 4 * Number(ready) + 2 * Number(serving) + Number(ready ? !terminating : serving === terminating);
}

/**
 * Converts the role of an endpoint to conditions. The role `reserve` means that the endpoint gets traffic only if no endpoint is
 * ready. In that case kube-proxy uses endpoints that are serving and terminating (KEP-1669), so a reserve endpoint gets these
 * conditions. While a reserve exists, endpoints that really terminate get `serving: false`, so that they get no traffic.
 */
function conditionsOf(endpoint: Endpoint, { ports, role, hasReserve }: PortPart): Conditions {
  const { ready, serving, terminating } = endpoint;
  if (!ready) {
    const isOffered = !hasReserve && role !== "idle" && (role !== "lastResort" || !hasUdp(ports));
    return { ready, serving: isDraining(endpoint) ? isOffered : serving, terminating };
  }
  switch (role) {
    case undefined:
      return { ready, serving, terminating };
    case "reserve":
      return RESERVE_CONDITIONS;
    case "lastResort":
      return { ready: false, serving: !hasUdp(ports), terminating: true };
    case "idle":
      return { ready: false, serving: false, terminating };
  }
}

/** A `lastResort` endpoint may be dead, so with UDP it must not be `serving`: kube-proxy would keep existing flows on it. */
function hasUdp(ports: Ports): boolean {
  return ports.some(({ protocol }) => protocol === "UDP");
}
