import { type ClusterId, parseClusterId } from "../model/names.ts";

export interface DemoCluster {
  readonly id: ClusterId;
  readonly region: string;
  readonly zones: readonly string[];
  /** One node for each zone. */
  readonly nodes: readonly DemoNode[];
  /** One range for each IP family, with the primary family (IPv4) first. */
  readonly podCidrs: readonly string[];
  readonly serviceCidrs: readonly string[];
  /** Names of files in deploy/examples, without extension. The demo creates their objects at the start. */
  readonly examples: readonly string[];
  /** Ports of the first replica. */
  readonly ports: DemoPorts;
}

export interface DemoNode {
  readonly name: string;
  readonly zone: string;
  readonly region: string;
  readonly address: string;
}

export interface DemoPorts {
  readonly dns: number;
  readonly api: number;
  readonly gossip: number;
  readonly http: number;
  /** The simulated client pod, which sends requests for the user. */
  readonly client: number;
}

export const DEFAULT_PORT_BASE = 5_300;
/** Each port is the sum of the port base, one of these offsets and the number of the cluster, which starts from 1. */
const OFFSETS = { dns: 0, client: 500, api: 1_000, gossip: 2_000, http: 3_000 } as const;
/** Peers connect to a daemon through a proxy (`links.ts`). The daemon's gossip port is the proxy's port plus this offset. */
const DAEMON_OFFSET = 50;
/** Difference between the ports of successive replicas. */
const REPLICA_OFFSET = 10;
export const MAX_REPLICAS = 3;
export const MAX_PORT_BASE = 65_535 - OFFSETS.http - 3 - (MAX_REPLICAS - 1) * REPLICA_OFFSET;

export interface DemoPlace {
  readonly id: string;
  readonly region: string;
  readonly zones: readonly string[];
  readonly examples: readonly string[];
}

const PLACES: readonly DemoPlace[] = [
  {
    id: "east",
    region: "eu",
    zones: ["eu-a", "eu-b"],
    examples: ["namespace", "cart", "orders", "db", "cart-export"],
  },
  { id: "west", region: "eu", zones: ["eu-c"], examples: ["namespace", "cart", "db", "cart-export"] },
  { id: "north", region: "us", zones: ["us-a"], examples: ["namespace", "cart"] },
];

/** @param places at most nine, because the ports of the replicas begin at 11 */
export function demoClusters(portBase: number, places = PLACES): readonly DemoCluster[] {
  return places.map(({ id, ...place }, at) => {
    const number = at + 1;
    return {
      ...place,
      id: parseClusterId(id),
      nodes: place.zones.map((zone, node) => ({
        name: `${id}-${node + 1}`,
        zone,
        region: place.region,
        address: `172.18.${number}.${node + 1}`,
      })),
      podCidrs: [`10.${10 * number}.0.0/16`, `fd00:${10 * number}::/64`],
      serviceCidrs: [`10.${100 + number}.0.0/16`, `fd00:${100 + number}::/112`],
      ports: {
        dns: portBase + OFFSETS.dns + number,
        api: portBase + OFFSETS.api + number,
        gossip: portBase + OFFSETS.gossip + number,
        http: portBase + OFFSETS.http + number,
        client: portBase + OFFSETS.client + number,
      },
    };
  });
}

/** Returns the gossip port of a daemon, given the port of its proxy in `links.ts`. */
export function portBehind(gossip: number): number {
  return gossip + DAEMON_OFFSET;
}

/** Ports of a replica. All replicas use the same API server and client. */
export function replicaPorts({ dns, api, gossip, http, client }: DemoPorts, replica: number): DemoPorts {
  const offset = REPLICA_OFFSET * replica;
  return { dns: dns + offset, api, gossip: gossip + offset, http: http + offset, client };
}
