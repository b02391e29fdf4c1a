import { stringify } from "yaml";
import { type DemoCluster, type DemoPorts, portBehind, replicaPorts } from "./clusters.ts";
import { DEMO_HOST } from "./ports.ts";

export interface DemoFiles {
  readonly kubeconfig: string;
  readonly certificate: string;
  readonly key: string;
  readonly ca: string;
}

/** Settings that override those of the demo, for tests. */
export interface ExtraSettings {
  readonly gossip?: {
    readonly heartbeatMs?: number;
    readonly unknownSeconds?: number;
    readonly topology?: "auto" | "mesh" | "hubs";
    readonly hubs?: readonly string[];
  };
  readonly replica?: { readonly leaseMs?: number; readonly renewMs?: number; readonly retryMs?: number };
  readonly dns?: {
    readonly backend?: "auto" | "dgram" | "ffi";
    readonly forwardingCheck?: { readonly servers: readonly string[] };
  };
  /** The settings `checks` of each cluster. Outside a pod, the checks connect only to loopback addresses. */
  readonly checks?: object;
  /** The settings `outside` of each cluster. */
  readonly outside?: object;
  /** The settings `externalAddresses` of each cluster. */
  readonly externalAddresses?: object;
  /** The setting `trust` of each cluster. */
  readonly trust?: readonly object[];
  readonly log?: { readonly level?: string };
  readonly tracing?: { readonly endpoint: string; readonly sample: number };
  /** Returns the port of `xds.listen` for a replica. Default: xDS is off. */
  readonly xdsPortOf?: (ports: DemoPorts) => number;
  /** Network by cluster id. Default: all clusters are in the same network. */
  readonly networks?: Readonly<Record<string, string>>;
}

export interface ReplicaOf {
  /** Number of this replica, from 0. */
  readonly replica: number;
  /** Number of replicas of a cluster. */
  readonly countOf: (id: string) => number;
  /** Whether peers connect through the proxy in `links.ts`. */
  readonly hasLinks?: boolean;
  /** Whether the daemon knows no other cluster at first. */
  readonly isSeparate?: boolean;
}

export function daemonConfig(
  cluster: DemoCluster,
  all: readonly DemoCluster[],
  { replica, countOf, hasLinks = false, isSeparate = false }: ReplicaOf,
  files: DemoFiles,
  extra: ExtraSettings = {},
): string {
  const { id } = cluster;
  const ports = replicaPorts(cluster.ports, replica);
  const at = (port: number) => `${DEMO_HOST}:${port}`;
  const gossipOf = (of: DemoCluster) =>
    Array.from({ length: countOf(of.id) }, (_, each) => at(replicaPorts(of.ports, each).gossip));
  return stringify({
    clusterId: id,
    clusterset: "demo",
    kubernetes: { kubeconfig: files.kubeconfig, context: id },
    gossip: {
      listen: at(hasLinks ? portBehind(ports.gossip) : ports.gossip),
      advertise: gossipOf(cluster),
      ...(!isSeparate && { peers: all.filter((other) => other.id !== id).flatMap(gossipOf) }),
      ...extra.gossip,
    },
    replica: { name: `${id}-${replica}`, addresses: gossipOf(cluster), ...extra.replica },
    tls: { certificateFile: files.certificate, keyFile: files.key, ...(isSeparate && { caFile: files.ca }) },
    ...(!isSeparate && { trust: [{ caFile: files.ca, clusters: ["*"] }] }),
    dns: { listen: [at(ports.dns)], ...extra.dns },
    http: { listen: at(ports.http) },
    status: { listen: at(ports.http) },
    lameduckSeconds: 0,
    ...(extra.checks && { checks: extra.checks }),
    ...(extra.outside && { outside: extra.outside }),
    ...(extra.externalAddresses && { externalAddresses: extra.externalAddresses }),
    ...(extra.xdsPortOf && { xds: { listen: at(extra.xdsPortOf(ports)) } }),
    ...(extra.trust && { trust: extra.trust }),
    ...(extra.log && { log: extra.log }),
    ...(extra.tracing && { tracing: extra.tracing }),
    ...(extra.networks?.[id] && { network: extra.networks[id] }),
  });
}
