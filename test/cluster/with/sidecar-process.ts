/**
 * Connects to istiod as the sidecar of the pod shop/client, and prints the configuration that istiod has for it. Arguments:
 * addresses of xDS and of the debug pages, the pod's IP, the cluster id, and the Envoy clusters whose endpoints are wanted.
 */
import { once } from "node:events";
import { fromJson, toBinary } from "@bufbuild/protobuf";
import { StructSchema } from "@bufbuild/protobuf/wkt";
import { Client, credentials } from "@grpc/grpc-js";
import { field } from "./proto-field.ts";

const ADS = "/envoy.service.discovery.v3.AggregatedDiscoveryService/StreamAggregatedResources";
/** Numbers of fields in envoy.config.core.v3.Node and in envoy.service.discovery.v3.DiscoveryRequest. */
const NODE = { id: 1, metadata: 3 };
const REQUEST = { node: 2, resourceNames: 3, typeUrl: 4 };

const [xds, debug, podIp, clusterId, ...clusters] = process.argv.slice(2);
const node = Buffer.concat([
  field(NODE.id, `sidecar~${podIp}~client.shop~shop.svc.cluster.local`),
  field(
    NODE.metadata,
    toBinary(StructSchema, fromJson(StructSchema, { CLUSTER_ID: clusterId!, NAMESPACE: "shop" })),
  ),
]);
const client = new Client(xds!, credentials.createInsecure(), { "grpc.enable_http_proxy": 0 });
const stream = client.makeBidiStreamRequest(
  ADS,
  (fields: Uint8Array[]) => Buffer.concat(fields),
  (response) => response,
);
const subscriptions = {
  "cluster.v3.Cluster": [],
  "endpoint.v3.ClusterLoadAssignment": clusters,
  "listener.v3.Listener": [],
  "route.v3.RouteConfiguration": ["80"],
};
for (const [type, names] of Object.entries(subscriptions)) {
  stream.write([
    field(REQUEST.node, node),
    field(REQUEST.typeUrl, `type.googleapis.com/envoy.config.${type}`),
    ...names.map((name) => field(REQUEST.resourceNames, name)),
  ]);
  await once(stream, "data");
}
const response = await fetch(`http://${debug}/debug/config_dump?proxyID=client.shop&types=cds,eds,lds,rds`);
process.stdout.write(await response.text());
stream.end();
client.close();
