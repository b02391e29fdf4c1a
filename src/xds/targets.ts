import type { ImportedService } from "../model/imported-service.ts";
import { type ClusterId, isServiceName, nameOf, namespaceOf, type ServiceName } from "../model/names.ts";
import type { ExplainedTarget } from "../model/network/xds.ts";
import type { Port } from "../model/record.ts";
import { type Priority, prioritizeEndpoints } from "../resolve/outputs/endpoint-priorities.ts";
import { isNodeLocal, NODE_LOCAL } from "../resolve/selection/node-local.ts";
import { samplesOf } from "../resolve/table/compact-endpoints.ts";
import { MAX_ENDPOINTS_PER_TARGET } from "./xds-limits.ts";

/** What a client dials after `xds:///`, such as `cart.shop.svc.clusterset.local:80`. */
export interface Target {
  readonly service: ServiceName;
  /** A number or a name. Undefined if the target has no port. */
  readonly port: number | string | undefined;
}

export type Lookup =
  | { readonly kind: "served"; readonly priorities: readonly Priority[] }
  | { readonly kind: "unknown"; readonly because: string };

/** `NAME.NAMESPACE[.svc[.ZONE]][.][:PORT]` */
const TARGET = /^([^.:]+)\.([^.:]+)(?:\.svc(?:\.([^:]+?))?)?\.?(?::(?:([1-9]\d{0,4})|([a-z0-9-]{1,63})))?$/;

/** Accepts the full name of a service in one of the zones, and its short forms. As in DNS, the case of letters does not matter. */
export function parseTarget(name: string, zones: readonly string[]): Target | undefined {
  const lowerCase = name.replace(/[A-Z]+/g, (letters) => letters.toLowerCase());
  const [isMatch, first, namespace, zone, number, portName] = TARGET.exec(lowerCase) ?? [];
  const service = `${namespace}/${first}`;
  if (!isMatch || !isServiceName(service) || (zone !== undefined && !zones.includes(zone))) return undefined;
  return { service, port: number === undefined ? portName : Number(number) };
}

export function formatTarget({ service, port }: Target, zone: string): string {
  return `${nameOf(service)}.${namespaceOf(service)}.svc.${zone}:${port}`;
}

/** @returns the TCP port that a target means, or why it means none or several */
export function findPort(imported: ImportedService, wanted: Target["port"]): Port | string {
  const [port, ...others] = matchingPorts(imported, wanted);
  if (port === undefined) return `the service has no TCP port${wanted === undefined ? "" : ` ${wanted}`}`;
  if (others.length === 0) return port;
  return `the service has several such ports; end the target with :${port.port} or :${others[0]!.port}, for example`;
}

function matchingPorts(imported: ImportedService, wanted: Target["port"]): readonly Port[] {
  const ports = imported.ports.filter(({ protocol }) => protocol === "TCP");
  if (wanted === undefined) return ports;
  if (typeof wanted === "string") return ports.filter(({ name }) => name === wanted);
  const numbered = ports.filter(({ port }) => port === wanted);
  if (numbered.length > 0 || imported.type !== "Headless") return numbered;
  // With DNS, the clients of a headless service dial the target port.
  const ofPods = imported.clusters.flatMap(samplesOf).flatMap((each) => each.ports);
  const names = new Set(ofPods.filter(({ port }) => port === wanted).map(({ name }) => name));
  return ports.filter(({ name }) => names.has(name));
}

export function lookUp(
  imported: ImportedService | undefined,
  wanted: Target["port"],
  self: ClusterId,
): Lookup {
  if (!imported?.namespaceExists) return { kind: "unknown", because: "no such service is imported" };
  const port = findPort(imported, wanted);
  if (typeof port === "string") return { kind: "unknown", because: port };
  if (isNodeLocal(imported))
    return {
      kind: "unknown",
      because: `the service has ${NODE_LOCAL}, and the nodes of clients are not known`,
    };
  return { kind: "served", priorities: prioritizeEndpoints(imported, port, self, MAX_ENDPOINTS_PER_TARGET) };
}

export function explainLookup(lookup: Lookup): Pick<ExplainedTarget, "priorities" | "because"> {
  if (lookup.kind === "unknown") return { priorities: [], because: lookup.because };
  const priorities = lookup.priorities.map(({ use, clusters }) => ({
    use,
    clusters: clusters.map(({ cluster, endpoints, ratio, omitted }) => ({
      cluster,
      endpoints: endpoints.length,
      ...(omitted !== undefined && { omitted }),
      percent: Math.round(ratio * 1_000) / 10,
    })),
  }));
  return { priorities };
}
