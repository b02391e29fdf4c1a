import { networkInterfaces } from "node:os";
import type { Informers } from "../../kubernetes/informer/informers.ts";
import { isOfSelectedPods } from "../../kubernetes/informer/slice-owner.ts";
import type { EndpointSliceObject } from "../../kubernetes/objects/types.ts";
import { byText, isPlatformNamespace } from "../../model/names.ts";
import { isEndpointAddress } from "../../model/network/address.ts";
import type { OwnPod } from "../../model/node.ts";
import type { IpFamily } from "../../model/record.ts";

const MAX_PODS = 8;
/** Maximum number of slices that are read of the platform, and of the other namespaces. */
const MAX_SLICES = 200;
/** Egress policies nearly always allow DNS. */
const DNS_PORT = 53;

/**
 * Picks a few pods of this cluster, from different namespaces and nodes. An egress policy around the daemon silences them
 * together with all other clusters.
 * @param ownNamespace is left out, because such a policy may allow the daemon's replicas
 */
export function pickControlPods(
  { slices, sliceIndex, nodes, exports }: Pick<Informers, "slices" | "sliceIndex" | "nodes" | "exports">,
  ownNamespace: string,
  families: readonly IpFamily[],
): readonly OwnPod[] {
  const isUsable = (slice: EndpointSliceObject): boolean =>
    isOfSelectedPods(slice) &&
    slice.meta.namespace !== ownNamespace &&
    slice.endpoints.some(({ ready, family }) => ready && families.includes(family));
  // One slice of each Service is enough: those of a few DaemonSets would reach the limit. Sorting keeps the choice stable.
  const ofPlatform = Iterator.from(sliceIndex.platformServices()).flatMap((key) =>
    sliceIndex
      .ofService(key)
      .filter(isUsable)
      .sort((a, b) => byText(a.meta.name, b.meta.name))
      .slice(0, 1),
  );
  const ofTenants = Iterator.from(slices.values()).filter(
    (slice) => !isPlatformNamespace(slice.meta.namespace) && isUsable(slice),
  );
  const selected = [...ofPlatform.take(MAX_SLICES), ...ofTenants.take(MAX_SLICES)];
  const exempt = listExemptAddresses({ exports, sliceIndex });
  const byPlace = new Map<string, OwnPod & { readonly rank: number }>();
  const counts = new Map<string, number>();
  for (const { meta, ports, endpoints } of selected) {
    const port = ports.find((each) => each.protocol === "TCP" && each.port !== DNS_PORT)?.port;
    if (port === undefined) continue;
    for (const endpoint of endpoints.slice(0, MAX_PODS)) {
      const { address: host, node, ready, family } = endpoint;
      const place = `${meta.namespace} ${node}`;
      if (!ready || node === undefined || byPlace.has(place) || !families.includes(family)) continue;
      if (!isEndpointAddress(endpoint) || exempt.has(host) || nodes.get(node)?.addresses.includes(host))
        continue;
      const count = counts.get(meta.namespace) ?? 0;
      counts.set(meta.namespace, count + 1);
      byPlace.set(place, {
        host,
        port,
        node,
        rank: 2 * count + Number(!isPlatformNamespace(meta.namespace)),
      });
    }
  }
  return [...byPlace.values()].sort((a, b) => a.rank - b.rank).slice(0, MAX_PODS);
}

/** The pods of exports that forbid handshakes. Other Services can select the same pods, as a derived Service does. */
function listExemptAddresses({
  exports,
  sliceIndex,
}: Pick<Informers, "exports" | "sliceIndex">): ReadonlySet<string> {
  const slices = Iterator.from(exports.values())
    .filter(({ forbidsHandshakes }) => forbidsHandshakes)
    .flatMap(({ meta }) => sliceIndex.ofService(`${meta.namespace}/${meta.name}`));
  return new Set(slices.flatMap(({ endpoints }) => endpoints.map(({ address }) => address)));
}

export function podFamilies(): readonly IpFamily[] {
  const all = Object.values(networkInterfaces()).flatMap((addresses) => addresses ?? []);
  // Link-local IPv6 addresses, which every interface has, have a scope id.
  return all.filter(({ internal, scopeid }) => !internal && !scopeid).map(({ family }) => family);
}
