/**
 * The container `istio-proxy`. It runs upstream Envoy with istiod as its control plane, and does the work of pilot-agent and
 * istio-init: it redirects the pod's connections, serves the certificates, and responds to the readiness probe.
 * `mesh.ts` sets its environment variables.
 */
import { execFileSync, spawn } from "node:child_process";
import { createServer } from "node:http";
import { promisify } from "node:util";
import { Server, ServerCredentials, type ServerDuplexStream } from "@grpc/grpc-js";
import { decodeRequest } from "../../../../src/xds/messages.ts";
import { field } from "../proto-field.ts";
import { PORTS } from "./ports.ts";

const { ENVOY = "", ISTIOD = "", CLUSTER, NAMESPACE, HOSTNAME, POD_IP } = process.env;
const { CERTIFICATE = "", KEY = "", ROOT = "" } = process.env;
/** The user of Istio's proxy. */
const PROXY_UID = 1337;
/** The source address of the sidecar's connections to the application. */
const INBOUND_SOURCE = "127.0.0.6";
const SECRET_URL = "type.googleapis.com/envoy.extensions.transport_sockets.tls.v3.Secret";
/** Numbers of fields in Envoy's messages. */
const RESPONSE = { version: 1, resources: 2, typeUrl: 4, nonce: 5 };
const ANY = { typeUrl: 1, value: 2 };
const SECRET = { name: 1, certificate: 2, validation: 4 };
const CERTIFICATE_FIELDS = { chain: 1, key: 2 };
const TRUSTED_CA = 1;
const INLINE_STRING = 3;

/** Changes only the network namespace of this pod. */
function redirectConnections(): void {
  const fromProxy = `-m owner --uid-owner ${PROXY_UID}`;
  const rules = [
    `PREROUTING -p tcp ! --dport ${PORTS.readiness} -j REDIRECT --to-ports ${PORTS.inbound}`,
    `OUTPUT -o lo -s ${INBOUND_SOURCE} -j RETURN`,
    // A call to the pod itself passes through the sidecar twice, like a call to another pod.
    `OUTPUT -o lo ! -d 127.0.0.1 -p tcp ${fromProxy} -j REDIRECT --to-ports ${PORTS.inbound}`,
    "OUTPUT -o lo -j RETURN",
    `OUTPUT ${fromProxy} -j RETURN`,
    `OUTPUT -p tcp -j REDIRECT --to-ports ${PORTS.outbound}`,
  ];
  const input = ["*nat", ...rules.map((rule) => `-A ${rule}`), "COMMIT", ""].join("\n");
  execFileSync("iptables-restore", { input });
}

/** istiod names the root certificate `ROOTCA`, and the pod's own one `default`. */
function encodeSecret(name: string): Uint8Array {
  const inline = (number: number, pem: string) => field(number, field(INLINE_STRING, pem));
  const { chain, key } = CERTIFICATE_FIELDS;
  const content =
    name === "ROOTCA"
      ? field(SECRET.validation, inline(TRUSTED_CA, ROOT))
      : field(SECRET.certificate, inline(chain, CERTIFICATE), inline(key, KEY));
  const secret = field(ANY.value, field(SECRET.name, name), content);
  return field(RESPONSE.resources, field(ANY.typeUrl, SECRET_URL), secret);
}

async function serveSecrets(): Promise<void> {
  const server = new Server();
  const respond = (stream: ServerDuplexStream<ReturnType<typeof decodeRequest>, Uint8Array[]>) =>
    stream.once("data", ({ resourceNames }: ReturnType<typeof decodeRequest>) => {
      const header = [field(RESPONSE.version, "1"), field(RESPONSE.nonce, "1")];
      stream.write([...header, field(RESPONSE.typeUrl, SECRET_URL), ...resourceNames.map(encodeSecret)]);
    });
  const method = "/envoy.service.secret.v3.SecretDiscoveryService/StreamSecrets";
  server.register(method, respond, (fields: Uint8Array[]) => Buffer.concat(fields), decodeRequest, "bidi");
  await promisify(server.bindAsync.bind(server))(
    `127.0.0.1:${PORTS.secrets}`,
    ServerCredentials.createInsecure(),
  );
}

/** Like pilot-agent, this probes the application for the kubelet, whose plain text `STRICT` would refuse. */
function serveReadiness(): void {
  const urls = [`http://127.0.0.1:${PORTS.admin}/ready`, `http://127.0.0.1:${PORTS.application}/`];
  const isOk = async (url: string) => (await fetch(url, { method: "HEAD" }).catch(() => undefined))?.ok;
  createServer((_request, response) => {
    void Promise.all(urls.map(isOk)).then((all) => response.writeHead(all.every(Boolean) ? 200 : 503).end());
  }).listen(PORTS.readiness);
}

function addressOf(address: string, port: number): object {
  return { socket_address: { address, port_value: port } };
}

function grpcCluster(name: string, address: object): object {
  const options = "envoy.extensions.upstreams.http.v3.HttpProtocolOptions";
  return {
    name,
    load_assignment: { cluster_name: name, endpoints: [{ lb_endpoints: [{ endpoint: { address } }] }] },
    typed_extension_protocol_options: {
      [options]: {
        "@type": `type.googleapis.com/${options}`,
        explicit_http_config: { http2_protocol_options: {} },
      },
    },
  };
}

const fromIstiod = { ads: {}, initial_fetch_timeout: "0s" };
const bootstrap = {
  node: {
    id: `sidecar~${POD_IP}~${HOSTNAME}.${NAMESPACE}~${NAMESPACE}.svc.cluster.local`,
    cluster: NAMESPACE,
    metadata: {
      NAMESPACE,
      NAME: HOSTNAME,
      CLUSTER_ID: CLUSTER,
      INSTANCE_IPS: POD_IP,
      INTERCEPTION_MODE: "REDIRECT",
      SERVICE_ACCOUNT: "default",
    },
  },
  admin: { address: addressOf("127.0.0.1", PORTS.admin) },
  dynamic_resources: {
    lds_config: fromIstiod,
    cds_config: fromIstiod,
    ads_config: { api_type: "DELTA_GRPC", grpc_services: [{ envoy_grpc: { cluster_name: "xds-grpc" } }] },
  },
  static_resources: {
    clusters: [
      grpcCluster("xds-grpc", addressOf(ISTIOD, PORTS.istiod)),
      grpcCluster("sds-grpc", addressOf("127.0.0.1", PORTS.secrets)),
    ],
  },
};

redirectConnections();
await serveSecrets();
serveReadiness();
// Unlike the option `uid` of spawn, setpriv can start a program in a folder that only root may read.
const user = [`--reuid=${PROXY_UID}`, `--regid=${PROXY_UID}`, "--clear-groups"];
const flags =
  "--concurrency 1 --disable-hot-restart --drain-time-s 45 --drain-strategy immediate -l warning --skip-deprecated-logs";
spawn("setpriv", [...user, ENVOY, ...flags.split(" "), "--config-yaml", JSON.stringify(bootstrap)], {
  stdio: "inherit",
}).on("exit", () => process.exit(1));
