import { isDeepStrictEqual } from "node:util";
import { ENDPOINT_SLICES, ENDPOINTS, NODES, PODS, SERVICES } from "../api/kinds/resources.ts";
import type { EndpointSubset, Endpoints, Service, SliceEndpoint } from "../api/kinds/service-types.ts";
import type { StringMap } from "../api/kinds/types.ts";
import type { KubeObject } from "../api/objects.ts";
import type { ObjectEvent } from "../api/storage.ts";
import { familyOf } from "../api/validation/addresses.ts";
import { type Context, keyOf, ownedBy, parseKey, watchOwn } from "./context.ts";
import { type EndpointGroup, findEndpoints, hasSelector, selects } from "./pod-endpoints.ts";

const SERVICE_NAME = "kubernetes.io/service-name";
const MANAGED_BY = "endpointslice.kubernetes.io/managed-by";
const HEADLESS = "service.kubernetes.io/headless";
const SKIP_MIRROR = "endpointslice.kubernetes.io/skip-mirror";
const CONTROLLER = "endpointslice-controller.k8s.io";
const MIRRORING = "endpointslicemirroring-controller.k8s.io";
const MAX_ENDPOINTS = 100;

/**
 * Writes EndpointSlices and Endpoints for the pods that a Service selects. For a Service without a selector, it creates
 * EndpointSlices from the Endpoints that a user wrote. Slices of other managers stay unchanged.
 */
export function startEndpointSlices(context: Context): void {
  const { storage, queue, parts } = context;
  const enqueue = queue.register("endpointslices", reconcile);
  watchOwn(context, SERVICES, enqueue);
  watchOwn(context, ENDPOINTS, enqueue);
  /** Endpoints are deleted with their Service. Those that a user wrote before the Service exists must stay. */
  const deletedServices = new Set<string>();
  parts.use(
    storage.subscribe(SERVICES, ({ type, object }) => {
      if (type === "DELETED") deletedServices.add(keyOf(object.metadata));
    }),
  );
  parts.use(
    storage.subscribe(PODS, ({ object, previous = object }) => {
      for (const service of storage.list(SERVICES, { namespace: object.metadata.namespace }))
        if (selects(service, object) || selects(service, previous)) enqueue(keyOf(service.metadata));
    }),
  );
  parts.use(
    storage.subscribe(NODES, () => {
      for (const { metadata } of storage.list(SERVICES)) enqueue(keyOf(metadata));
    }),
  );
  /** Names of this controller's slices, by the key of their Service. Listing the namespace each time would be too slow. */
  const sliceNames = new Map<string, Set<string>>();
  parts.use(storage.subscribe(ENDPOINT_SLICES, onSliceChanged, { initial: true }));

  function onSliceChanged({ type, object, previous }: ObjectEvent): void {
    const { name } = object.metadata;
    const before = previous && serviceKeyOf(previous);
    if (before !== undefined) {
      sliceNames.get(before)?.delete(name);
      if (sliceNames.get(before)?.size === 0) sliceNames.delete(before);
      enqueue(before);
    }
    const key = type === "DELETED" ? undefined : serviceKeyOf(object);
    if (key === undefined) return;
    sliceNames.set(key, (sliceNames.get(key) ?? new Set()).add(name));
    enqueue(key);
  }

  function reconcile(key: string): undefined {
    const service = storage.get(SERVICES, parseKey(key));
    const endpoints = storage.get(ENDPOINTS, parseKey(key));
    const wasDeleted = deletedServices.delete(key);
    if (service === undefined) {
      if (wasDeleted && endpoints) storage.delete(ENDPOINTS, endpoints.metadata);
    } else if (hasSelector(service)) {
      const groups = findEndpoints(context, service);
      writeSlices(service, groups, CONTROLLER);
      writeEndpoints(service, endpoints, groups);
    } else {
      const isMirrored = endpoints && endpoints.metadata.labels?.[SKIP_MIRROR] !== "true";
      writeSlices(service, isMirrored ? (endpoints.subsets ?? []).flatMap(groupsOf) : [], MIRRORING);
    }
  }

  /** Writes the slices of a Service. Reuses existing slices in name order, so that unchanged ones need no write. */
  function writeSlices(service: Service, groups: readonly EndpointGroup[], manager: string): void {
    const { namespace, name } = service.metadata;
    const left = new Set(
      [...(sliceNames.get(keyOf(service.metadata)) ?? [])]
        .sort()
        .flatMap((slice) => storage.get(ENDPOINT_SLICES, { namespace, name: slice }) ?? [])
        .filter(({ metadata }) => metadata.labels?.[MANAGED_BY] === manager),
    );
    const labels = { ...labelsOf(service), [SERVICE_NAME]: name, [MANAGED_BY]: manager };
    for (const { addressType, ports, endpoints } of groups.flatMap(chunksOf)) {
      const slice = [...left].find((other) => other.addressType === addressType);
      if (!slice) {
        const metadata = { ...ownedBy(service), generateName: `${name}-`, labels };
        storage.create(ENDPOINT_SLICES, { metadata, addressType, ports, endpoints });
        continue;
      }
      left.delete(slice);
      const present = [slice.ports ?? [], slice.endpoints ?? [], slice.metadata.labels];
      if (isDeepStrictEqual(present, [ports, endpoints, labels])) continue;
      storage.update(ENDPOINT_SLICES, {
        ...slice,
        metadata: { ...slice.metadata, labels },
        ports,
        endpoints,
      });
    }
    for (const { metadata } of left) storage.delete(ENDPOINT_SLICES, metadata);
  }

  function writeEndpoints(
    service: Service,
    present: Endpoints | undefined,
    groups: readonly EndpointGroup[],
  ): void {
    const { namespace = "", name } = service.metadata;
    const [primary] = service.spec.ipFamilies ?? [];
    const subsets = groups.filter(({ addressType }) => addressType === primary).flatMap(subsetOf);
    const labels = labelsOf(service);
    if (!present) storage.create(ENDPOINTS, { metadata: { namespace, name, labels }, subsets });
    else if (!isDeepStrictEqual(present.subsets ?? [], subsets))
      storage.update(ENDPOINTS, { ...present, subsets });
  }
}

/** Returns the key of a slice's Service; undefined for a slice of another manager. */
function serviceKeyOf({ metadata: { namespace, labels = {} } }: KubeObject): string | undefined {
  const [name, manager] = [labels[SERVICE_NAME], labels[MANAGED_BY]];
  return name && (manager === CONTROLLER || manager === MIRRORING) ? keyOf({ namespace, name }) : undefined;
}

/** Returns the labels of the Service. For a headless Service, adds the label that makes kube-proxy ignore the slices. */
function labelsOf({ metadata, spec }: Service): StringMap {
  return { ...metadata.labels, ...(spec.clusterIP === "None" ? { [HEADLESS]: "" } : {}) };
}

function chunksOf({ endpoints, ...group }: EndpointGroup): readonly EndpointGroup[] {
  const count = Math.max(1, Math.ceil(endpoints.length / MAX_ENDPOINTS));
  return Array.from({ length: count }, (_, index) => {
    return { ...group, endpoints: endpoints.slice(index * MAX_ENDPOINTS, (index + 1) * MAX_ENDPOINTS) };
  });
}

function subsetOf({ ports, endpoints }: EndpointGroup): readonly EndpointSubset[] {
  const addressesOf = (isReady: boolean) =>
    endpoints
      .filter(({ conditions }) => conditions?.ready === isReady && !conditions.terminating)
      .map(({ addresses: [ip = ""], nodeName = "", targetRef = {} }) => ({ ip, nodeName, targetRef }));
  const [addresses, notReadyAddresses] = [addressesOf(true), addressesOf(false)];
  const lists = Object.entries({ addresses, notReadyAddresses }).filter(([, list]) => list.length > 0);
  return lists.length > 0 ? [{ ...Object.fromEntries(lists), ports }] : [];
}

function groupsOf({
  addresses = [],
  notReadyAddresses = [],
  ports = [],
}: EndpointSubset): readonly EndpointGroup[] {
  const endpoints = [
    ...addresses.map(({ ip }): SliceEndpoint => ({ addresses: [ip], conditions: { ready: true } })),
    ...notReadyAddresses.map(({ ip }): SliceEndpoint => ({ addresses: [ip], conditions: { ready: false } })),
  ];
  const named = ports.map((port) => ({ name: "", ...port }));
  return (["IPv4", "IPv6"] as const).flatMap((addressType) => {
    const own = endpoints.filter(({ addresses: [ip = ""] }) => familyOf(ip) === addressType);
    return own.length > 0 ? [{ addressType, ports: named, endpoints: own }] : [];
  });
}
