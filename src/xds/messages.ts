import { create, type DescMessage, fromBinary, type MessageInitShape, toBinary } from "@bufbuild/protobuf";
import type { Priority } from "../resolve/outputs/endpoint-priorities.ts";
import {
  AnySchema,
  ClusterLoadAssignmentSchema,
  ClusterSchema,
  type DiscoveryRequest,
  DiscoveryRequestSchema,
  DiscoveryResponseSchema,
  HttpConnectionManagerSchema,
  ListenerSchema,
} from "../wire/gen/xds/xds_pb.js";

/** The only method: the Aggregated Discovery Service in its variant "state of the world" (gRFC A27). */
export const ADS_METHOD = "/envoy.service.discovery.v3.AggregatedDiscoveryService/StreamAggregatedResources";

/** A client requests a resource of each type for a target, in this order. All three have the name of the target. */
export const TYPE_URLS = {
  listener: "type.googleapis.com/envoy.config.listener.v3.Listener",
  cluster: "type.googleapis.com/envoy.config.cluster.v3.Cluster",
  endpoints: "type.googleapis.com/envoy.config.endpoint.v3.ClusterLoadAssignment",
} as const;
export type ResourceType = keyof typeof TYPE_URLS;
export const RESOURCE_TYPES = Object.keys(TYPE_URLS) as readonly ResourceType[];

const MANAGER_URL =
  "type.googleapis.com/envoy.extensions.filters.network.http_connection_manager.v3.HttpConnectionManager";
const ROUTER_URL = "type.googleapis.com/envoy.extensions.filters.http.router.v3.Router";
const EDS = 3;
/** The weights of a priority add up to about this number. */
const TOTAL_WEIGHT = 1_000_000;

/** @throws if the bytes are no request */
export function decodeRequest(bytes: Uint8Array): DiscoveryRequest {
  return fromBinary(DiscoveryRequestSchema, bytes, { readUnknownFields: false });
}

/** @param resources results of the other functions of this file */
export function encodeResponse(type: ResourceType, resources: Uint8Array[], nonce: string): Uint8Array {
  return encode(DiscoveryResponseSchema, { typeUrl: TYPE_URLS[type], resources, nonce, versionInfo: nonce });
}

/** The listener sends all calls to the cluster of the same name. */
export function encodeListener(name: string): Uint8Array {
  const routes = [{ match: { prefix: "/" }, route: { cluster: name } }];
  const manager = encode(HttpConnectionManagerSchema, {
    routeConfig: { virtualHosts: [{ domains: ["*"], routes }] },
    httpFilters: [{ name: "router", typedConfig: { typeUrl: ROUTER_URL } }],
  });
  const apiListener = { apiListener: { typeUrl: MANAGER_URL, value: manager } };
  return asResource("listener", encode(ListenerSchema, { name, apiListener }));
}

export function encodeCluster(name: string): Uint8Array {
  const edsClusterConfig = { edsConfig: { ads: {} } };
  return asResource("cluster", encode(ClusterSchema, { name, type: EDS, edsClusterConfig }));
}

/**
 * Each Kubernetes cluster is a locality. Clients follow a locality from one priority to another and keep its connections, so its
 * best endpoints always have the same locality.
 */
export function encodeEndpoints(name: string, priorities: readonly Priority[]): Uint8Array {
  const seen = new Set<string>();
  const localities = priorities.flatMap(({ use, clusters }, priority) =>
    clusters.map(({ cluster, ratio, endpoints }) => {
      const subZone = seen.has(cluster) ? use : "";
      seen.add(cluster);
      return {
        locality: { zone: cluster, subZone },
        priority,
        loadBalancingWeight: { value: Math.max(1, Math.round(ratio * TOTAL_WEIGHT)) },
        lbEndpoints: endpoints.map(({ host, port }) => ({
          endpoint: { address: { socketAddress: { address: host, portValue: port } } },
        })),
      };
    }),
  );
  const assignment = encode(ClusterLoadAssignmentSchema, { clusterName: name, endpoints: localities });
  return asResource("endpoints", assignment);
}

function asResource(type: ResourceType, value: Uint8Array): Uint8Array {
  return encode(AnySchema, { typeUrl: TYPE_URLS[type], value });
}

function encode<Schema extends DescMessage>(schema: Schema, fields: MessageInitShape<Schema>): Uint8Array {
  return toBinary(schema, create(schema, fields));
}
