/** Compares what clients get with the exporters' Services, ServiceExports and EndpointSlices. */
import type { KubeObject } from "../../support/api-client.ts";
import type {
  EndpointSlice,
  Service,
  ServiceExport,
  ServiceImport,
  ServicePort,
} from "../../support/objects.ts";
import { attachedName } from "../services.ts";

export const IMPORT_LABEL = "multicluster.kubernetes.io/service-name";
const SERVICE_LABEL = "kubernetes.io/service-name";

interface Policy extends KubeObject {
  /** Each tier has one cluster. Without `clusters`, it is the policy's own. */
  readonly spec: { readonly tiers: readonly { readonly clusters?: readonly string[] }[] };
}

/** The objects of one cluster, by name. */
export interface Objects {
  readonly services: Map<string, Service>;
  readonly slices: Map<string, EndpointSlice>;
  readonly exports: Map<string, ServiceExport>;
  readonly imports: Map<string, ServiceImport>;
  readonly policies: Map<string, Policy>;
}

/** The objects of each cluster, by its id. */
export type Clusterset = ReadonlyMap<string, Objects>;

/** The sorted addresses of a name. A name that does not exist has none. */
export type Answer = readonly string[] | "an error" | "no response";

/** One property of a service, as clients find it and as it should be. Both lists are sorted. */
export interface View {
  readonly what: string;
  readonly isEndpoints: boolean;
  readonly found: Answer;
  readonly expected: readonly string[];
  /** The clusters that the expected endpoints come from. */
  readonly tier?: string;
}

interface Export {
  readonly cluster: string;
  readonly service: Service;
  readonly slices: readonly EndpointSlice[];
}

export function noObjects(): Objects {
  return {
    services: new Map(),
    slices: new Map(),
    exports: new Map(),
    imports: new Map(),
    policies: new Map(),
  };
}

export function derivedName({ imports }: Objects, name: string): string | undefined {
  return imports.get(name)?.metadata.annotations?.["multicluster.kubernetes.io/derived-service"];
}

/** Reads a service from a cluster's objects, as kube-proxy and the users of the MCS API do. */
export function viewObjects(clusterset: Clusterset, cluster: string, name: string): readonly View[] {
  const objects = clusterset.get(cluster)!;
  const exports = exportsOf(clusterset, name);
  const imported = objects.imports.get(name);
  const derived = objects.services.get(derivedName(objects, name) ?? "");
  const hasIp = exports.length > 0 && !isHeadless(exports);
  const ports = portsOf(exports.flatMap(({ service }) => service.spec.ports ?? []));
  const tier = selectTier(exports, objects.policies.get(name), cluster);
  const backends = backendsOf(tier.flatMap((each) => each.slices));
  const slices = hasIp
    ? slicesOf(objects, SERVICE_LABEL, derived?.metadata.name ?? "")
    : slicesOf(objects, IMPORT_LABEL, name);
  const attached = attachedName(name);
  return [
    property(
      "import",
      imported ? [imported.spec.type] : [],
      exports.length > 0 ? [hasIp ? "ClusterSetIP" : "Headless"] : [],
    ),
    property("ports", portsOf(imported?.spec.ports), ports),
    property("ClusterSet IP", imported?.spec.ips ?? [], hasIp ? expectedIp(objects, name) : []),
    property("derived Service", portsOf(derived?.spec.ports), hasIp ? ports : []),
    endpoints("endpoints", backendsOf(slices), backends, tier),
    endpoints(
      "attached endpoints",
      backendsOf(slicesOf(objects, SERVICE_LABEL, attached)),
      objects.services.has(attached) ? backends : [],
      tier,
    ),
  ];
}

/** Compares the DNS answer of a replica in `cluster`. */
export function viewAnswer(clusterset: Clusterset, cluster: string, name: string, answer: Answer): View {
  const exports = exportsOf(clusterset, name);
  if (isHeadless(exports))
    return endpoints(
      "answer",
      answer,
      sorted(exports.flatMap(({ slices }) => slices.flatMap(readyAddresses))),
      exports,
    );
  return property("answer", answer, exports.length > 0 ? expectedIp(clusterset.get(cluster)!, name) : []);
}

function property(what: string, found: Answer, expected: readonly string[]): View {
  return { what, isEndpoints: false, found, expected };
}

function endpoints(what: string, found: Answer, expected: readonly string[], tier: readonly Export[]): View {
  return { what, isEndpoints: true, found, expected, tier: tier.map(({ cluster }) => cluster).join() };
}

function expectedIp(objects: Objects, name: string): readonly string[] {
  return [
    objects.services.get(derivedName(objects, name) ?? "")?.spec.clusterIP ?? "the IP of a derived Service",
  ];
}

function exportsOf(clusterset: Clusterset, name: string): readonly Export[] {
  return [...clusterset].flatMap(([cluster, objects]) => {
    const service = objects.services.get(name);
    return service && objects.exports.has(name)
      ? [{ cluster, service, slices: slicesOf(objects, SERVICE_LABEL, name) }]
      : [];
  });
}

function isHeadless(exports: readonly Export[]): boolean {
  return exports[0]?.service.spec.clusterIP === "None";
}

/** With a policy, which is always `ActivePassive`, the first tier that has a ready pod gets all traffic. */
function selectTier(exports: readonly Export[], policy: Policy | undefined, own: string): readonly Export[] {
  const tiers = policy?.spec.tiers.map(({ clusters = [own] }) =>
    exports.filter(({ cluster }) => clusters.includes(cluster)),
  ) ?? [exports];
  return tiers.find((tier) => backendsOf(tier.flatMap(({ slices }) => slices)).length > 0) ?? [];
}

function slicesOf({ slices }: Objects, label: string, value: string): readonly EndpointSlice[] {
  return [...slices.values()].filter(({ metadata }) => metadata.labels?.[label] === value);
}

/** Like kube-proxy, uses the endpoints that are serving and terminating only if none is ready. */
function backendsOf(slices: readonly EndpointSlice[]): readonly string[] {
  const addressesOf = slices.some((slice) => readyAddresses(slice).length > 0)
    ? readyAddresses
    : reserveAddresses;
  return sorted(
    slices.flatMap((slice) =>
      addressesOf(slice).flatMap((address) =>
        (slice.ports ?? []).map(({ name, port }) => `${name}=${address}:${port}`),
      ),
    ),
  );
}

function readyAddresses(slice: EndpointSlice): readonly string[] {
  return (slice.endpoints ?? []).flatMap(({ addresses, conditions }) =>
    conditions?.ready === false ? [] : addresses,
  );
}

function reserveAddresses(slice: EndpointSlice): readonly string[] {
  return (slice.endpoints ?? []).flatMap(({ addresses, conditions }) =>
    conditions?.serving && conditions.terminating ? addresses : [],
  );
}

function portsOf(ports: readonly ServicePort[] | undefined): readonly string[] {
  return sorted((ports ?? []).map(({ name, port }) => `${name}=${port}`));
}

function sorted(values: readonly string[]): readonly string[] {
  return [...new Set(values)].sort();
}
