import type { ServiceName } from "../../../../src/model/names.ts";
import type { HostPort } from "../../../../src/model/network/host-port.ts";
import {
  ATTACH_ANNOTATION,
  IMPORT_ANNOTATION,
  SERVICE_NAME_LABEL,
  SOURCE_CLUSTER_LABEL,
} from "../../../../src/model/well-known-labels.ts";
import { fields, items, text } from "../../../../src/text/json.ts";
import type { Json, MemoryApi } from "../../../kubernetes/memory-api.ts";
import { POLICIES, SLICES } from "../../../kubernetes/world.ts";
import { CLIENT_FACTS } from "../client-facts.ts";

/** Where kube-proxy sends the IPv4 connections to one port of a derived or attached Service. */
export interface Route {
  readonly reached: readonly string[];
  /** The reached addresses that work, and that should have traffic. */
  readonly preferred: readonly string[];
  /** Whether connections reach an address that is not preferred. */
  readonly usesStandby: boolean;
  /** The share of the connections that fail. */
  readonly lossRatio: number;
}

interface Backend extends HostPort {
  readonly service: ServiceName;
  readonly route: string;
  readonly isReady: boolean;
  readonly isLocal: boolean;
}

/** Reads the routes of a cluster by a name such as `east: shop/cart, port http`. A route without an endpoint is absent. */
export function readRoutes(api: MemoryApi, cluster: string): ReadonlyMap<string, Route> {
  const facts = CLIENT_FACTS.get(api) ?? {};
  const isPreferred = ({ host, service, isLocal }: Backend) =>
    facts.isPreferred?.(host, service) ?? (isLocal || api.get(POLICIES, service) === undefined);
  const lossAt = (backend: Backend) => facts.lossAt?.(backend, backend.service) ?? 0;
  const backends = api.keys(SLICES).flatMap((key) => backendsOf(api.get(SLICES, key)!, api, cluster));
  const routes = new Map<string, Route>();
  for (const [name, usable] of Map.groupBy(backends, ({ route }) => route)) {
    // kube-proxy uses terminating endpoints only if none is ready (KEP-1669).
    const used = usable.some(({ isReady }) => isReady) ? usable.filter(({ isReady }) => isReady) : usable;
    const reached = [...new Map(used.map((each) => [each.host, each])).values()];
    routes.set(name, {
      reached: reached.map(({ host }) => host).sort(),
      preferred: reached.filter((each) => isPreferred(each) && lossAt(each) === 0).map(({ host }) => host),
      usesStandby: !reached.every(isPreferred),
      lossRatio: reached.reduce((sum, each) => sum + lossAt(each), 0) / reached.length,
    });
  }
  return routes;
}

function backendsOf(slice: Json, api: MemoryApi, cluster: string): readonly Backend[] {
  const { namespace, labels } = fields(slice.metadata);
  const owner = ownerOf(api, text(namespace), text(fields(labels)[SERVICE_NAME_LABEL]));
  if (owner === undefined || slice.addressType !== "IPv4") return [];
  const isLocal = (fields(labels)[SOURCE_CLUSTER_LABEL] ?? cluster) === cluster;
  return items(slice.endpoints).flatMap((endpoint) => {
    const { addresses, conditions } = fields(endpoint);
    const { ready, serving, terminating } = fields(conditions);
    if (ready === false && (serving === false || terminating !== true)) return [];
    return items(slice.ports).map((port) => ({
      host: text(items(addresses)[0]),
      port: Number(fields(port).port),
      service: owner.service,
      route: `${cluster}: ${owner.title}, port ${text(fields(port).name)}`,
      isReady: ready !== false,
      isLocal,
    }));
  });
}

/** Returns undefined for a Service that is neither derived nor attached. */
function ownerOf(
  api: MemoryApi,
  namespace: string,
  name: string,
): { readonly service: ServiceName; readonly title: string } | undefined {
  const annotations = fields(fields(api.get("services", `${namespace}/${name}`)?.metadata).annotations);
  const [imported, attached] = [text(annotations[IMPORT_ANNOTATION]), text(annotations[ATTACH_ANNOTATION])];
  if (imported !== "") return { service: imported as ServiceName, title: imported };
  if (attached === "") return undefined;
  return { service: `${namespace}/${attached}` as ServiceName, title: `Service ${namespace}/${name}` };
}
