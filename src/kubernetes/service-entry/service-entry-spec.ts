import type { ImportedService } from "../../model/imported-service.ts";
import { MAX_ENDPOINTS_PER_ENTRY } from "../../model/limits.ts";
import { type ClusterId, nameOf, namespaceOf } from "../../model/names.ts";
import type { Port } from "../../model/record.ts";
import { SERVICE_ACCOUNT_ANNOTATION, SOURCE_CLUSTER_LABEL } from "../../model/well-known-labels.ts";
import { type WeightedEndpoint, weighEndpoints } from "../../resolve/outputs/weighted-endpoints.ts";
import { isNodeLocal } from "../../resolve/selection/node-local.ts";
import { unpacked } from "../../resolve/table/compact-endpoints.ts";
import { isDnsSubdomain, isLabelValue } from "../../text/label-syntax.ts";

/** `spec` of a ServiceEntry (istio.io/docs/reference/config/networking/service-entry). */
export interface ServiceEntrySpec {
  readonly hosts: readonly string[];
  readonly addresses: readonly string[];
  readonly location: "MESH_INTERNAL";
  readonly resolution: "STATIC";
  readonly ports: readonly { readonly name: string; readonly number: number; readonly protocol?: string }[];
  readonly endpoints: readonly (Workload & { readonly ports: Readonly<Record<string, number>> })[];
}

/** An endpoint without its ports. It has no `network`, because Causeway imports only addresses that are reached directly. */
interface Workload {
  readonly address: string;
  readonly weight: number;
  readonly labels: Readonly<Record<string, string>>;
  readonly locality?: string;
  /** If present, sidecars use mutual TLS and verify this identity. */
  readonly serviceAccount?: string;
}

/**
 * Builds the ServiceEntries of an import, by name. Each endpoint of a ServiceEntry must serve all of its ports, so ports whose
 * endpoints differ get separate ServiceEntries for the same host. UDP, SCTP and node-local services are left to kube-proxy.
 */
export function serviceEntrySpecs(
  packed: ImportedService,
  importer: ClusterId,
  dnsZone: string,
): ReadonlyMap<string, ServiceEntrySpec> {
  const specs = new Map<string, ServiceEntrySpec>();
  if (packed.ips.length === 0 || isNodeLocal(packed)) return specs;
  const imported = unpacked(packed);
  const name = nameOf(imported.service);
  const ports = imported.ports
    .filter(({ protocol }) => protocol === "TCP")
    .map((port) => {
      const endpoints = weighEndpoints(imported, port, importer, MAX_ENDPOINTS_PER_ENTRY);
      return { port: portOf(port), endpoints, workloads: endpoints.map(workloadOf) };
    });
  for (const group of Map.groupBy(ports, ({ workloads }) => JSON.stringify(workloads)).values()) {
    const first = group[0]!;
    specs.set(`${name}.clusterset${specs.size === 0 ? "" : `-${first.port.number}`}`, {
      hosts: [`${name}.${namespaceOf(imported.service)}.svc.${dnsZone}`],
      addresses: imported.ips,
      location: "MESH_INTERNAL",
      resolution: "STATIC",
      ports: group.map(({ port }) => port),
      endpoints: first.workloads.map((workload, at) => ({
        ...workload,
        ports: Object.fromEntries(group.map(({ port, endpoints }) => [port.name, endpoints[at]!.targetPort])),
      })),
    });
  }
  return specs;
}

/** Reads the name of the service from the name of one of its ServiceEntries. */
export function serviceInEntryName(name: string): string | undefined {
  return /^([^.]+)\.clusterset(-\d+)?$/.exec(name)?.[1];
}

function workloadOf({ cluster, endpoint, address, weight }: WeightedEndpoint): Workload {
  const { region = "", record } = cluster;
  const zone = endpoint.zone ?? cluster.zone ?? "";
  const locality = zone !== "" && isLabelValue(zone) ? `${region}/${zone}` : region;
  const serviceAccount = record.annotations.find(([key]) => key === SERVICE_ACCOUNT_ANNOTATION)?.[1] ?? "";
  return {
    address,
    weight,
    labels: { [SOURCE_CLUSTER_LABEL]: cluster.cluster },
    ...(region !== "" && isLabelValue(region) && { locality }),
    ...(isDnsSubdomain(serviceAccount) && { serviceAccount }),
  };
}

/** Converts a port, and names it `port-<number>`. Its name in the Service may be empty, or longer than Istio allows. */
function portOf(port: Port): ServiceEntrySpec["ports"][number] {
  const protocol = protocolOf(port);
  return { name: `port-${port.port}`, number: port.port, ...(protocol !== undefined && { protocol }) };
}

const KUBERNETES_PROTOCOLS: ReadonlyMap<string, string> = new Map([
  ["kubernetes.io/h2c", "HTTP2"],
  ["kubernetes.io/ws", "HTTP"],
  ["kubernetes.io/wss", "HTTPS"],
]);
const PROTOCOL_PREFIX = /^(grpc-web|grpc|http|http2|https|mongo|mysql|redis|tcp|tls)(-|$)/i;
/** Istio never detects the protocol on the ports of SMTP, DNS, MySQL and MongoDB. */
const TCP_PORTS: ReadonlySet<number> = new Set([25, 53, 3306, 27_017]);

/** Selects the protocol as Istio does for a Service (istio/istio pkg/config/kube). If undefined, the sidecar detects it. */
function protocolOf({ name, port, appProtocol = name }: Port): string | undefined {
  const declared =
    KUBERNETES_PROTOCOLS.get(appProtocol) ?? PROTOCOL_PREFIX.exec(appProtocol)?.[1]?.toUpperCase();
  return declared ?? (TCP_PORTS.has(port) ? "TCP" : undefined);
}
