import type { ImportedService } from "../model/imported-service.ts";
import { type ClusterId, isServiceName, nameOf, namespaceOf, type ServiceName } from "../model/names.ts";
import type { ExplainedTarget } from "../model/xds.ts";
import { type Priority, prioritizeEndpoints } from "../resolve/outputs/endpoint-priorities.ts";
import { isNodeLocal, NODE_LOCAL } from "../resolve/selection/node-local.ts";
import { MAX_ENDPOINTS_PER_TARGET } from "./xds-limits.ts";

/** What a client dials after `xds:///`, such as `cart.shop.svc.clusterset.local:80`. */
export interface Target {
  readonly service: ServiceName;
  readonly port: number;
}

export type Lookup =
  | { readonly kind: "served"; readonly priorities: readonly Priority[] }
  | { readonly kind: "unknown"; readonly because: string };

/** Accepts one spelling for each port and zone, so that clients cannot make the daemon hold many copies of a service. */
export function parseTarget(name: string, zones: readonly string[]): Target | undefined {
  const [, first, namespace, zone = "", port] =
    /^([^.]+)\.([^.]+)\.svc\.(.+):([1-9]\d{0,4})$/.exec(name) ?? [];
  const service = `${namespace}/${first}`;
  return zones.includes(zone) && isServiceName(service) ? { service, port: Number(port) } : undefined;
}

export function formatTarget({ service, port }: Target, zone: string): string {
  return `${nameOf(service)}.${namespaceOf(service)}.svc.${zone}:${port}`;
}

export function lookUp(imported: ImportedService | undefined, number: number, self: ClusterId): Lookup {
  if (!imported?.namespaceExists) return { kind: "unknown", because: "no such service is imported" };
  const port = imported.ports.find((each) => each.port === number && each.protocol === "TCP");
  if (port === undefined) return { kind: "unknown", because: `the service has no TCP port ${number}` };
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
    clusters: clusters.map(({ cluster, endpoints, ratio }) => ({
      cluster,
      endpoints: endpoints.length,
      percent: Math.round(ratio * 1_000) / 10,
    })),
  }));
  return { priorities };
}
