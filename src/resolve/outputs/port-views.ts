/** An address record has no port, but an SRV name has. If the pods of a headless service differ, each port selects among its own. */
import type { ImportedEndpoint, ImportedService } from "../../model/imported-service.ts";
import type { ClusterId } from "../../model/names.ts";
import type { Endpoint, Port } from "../../model/record.ts";
import { memoizeByPorts } from "../merge/merge-ports.ts";
import { NO_POLICY } from "../selection/effective-policy.ts";
import { candidatesOf } from "../selection/plans-of.ts";
import { samplesOf, unpacked } from "../table/compact-endpoints.ts";
import { selectEndpoints } from "./select-endpoints.ts";
import { getsTrafficByDns } from "./select-headless.ts";

/** The table stores no views, because they would repeat the endpoints for each port. Readers need them several times in a row. */
let last: { readonly imported: ImportedService; readonly views: readonly ImportedService[] } | undefined;

/** Whether a headless service has a named port that some of its pods lack. */
export function hasPortViews({ type, ports, clusters }: ImportedService): boolean {
  return (
    type === "Headless" &&
    ports.some(({ name }) => name !== "") &&
    clusters.some((cluster) => samplesOf(cluster).some((each) => each.ports.length < ports.length))
  );
}

/**
 * Returns a headless service as the clients of its ports see it. Each view has the ports that the same pods have, and only these
 * pods, which the usual rules select. If all pods have all ports, the only view is the service itself.
 */
export function portViewsOf(imported: ImportedService): readonly ImportedService[] {
  if (last?.imported === imported) return last.views;
  if (!hasPortViews(imported)) return [imported];
  const whole = unpacked(imported);
  const views = groupPorts(whole).map((ports) => withOnlyPorts(whole, ports));
  last = { imported, views: imported.isInClusterDns ? views : views.map(selectAgain) };
  return last.views;
}

/** @param port undefined for the address records */
export function viewOfPort(imported: ImportedService, port: string | undefined): ImportedService {
  return portViewsOf(imported).find(({ ports }) => ports.some(({ name }) => name === port)) ?? imported;
}

/** The endpoints of a headless service to which address records or SRV records send clients. An endpoint can occur several times. */
export function listDnsTargets(
  imported: ImportedService,
): readonly { readonly cluster: ClusterId; readonly endpoint: Endpoint }[] {
  const listIn = ({ clusters }: ImportedService, isTarget: (each: ImportedEndpoint) => boolean) =>
    clusters.flatMap(({ cluster, endpoints }) =>
      endpoints.filter(isTarget).map(({ endpoint }) => ({ cluster, endpoint })),
    );
  return [
    ...listIn(imported, ({ listed }) => listed),
    ...portViewsOf(imported).flatMap((view) => listIn(view, getsTrafficByDns)),
  ];
}

/** Removes the other ports, and the endpoints that have none of these. */
export function withOnlyPorts(imported: ImportedService, ports: readonly Port[]): ImportedService {
  const names = new Set(ports.map(({ name }) => name));
  const keep = memoizeByPorts((all) => all.filter(({ name }) => names.has(name)));
  const clusters = imported.clusters.map((cluster) => ({
    ...cluster,
    endpoints: cluster.endpoints.flatMap((each) =>
      keep(each.ports).length === 0 ? [] : { ...each, ports: keep(each.ports) },
    ),
  }));
  return { ...imported, ports, clusters };
}

/** Groups the ports that the same pods have. */
function groupPorts({ ports, clusters }: ImportedService): readonly (readonly Port[])[] {
  const lists = new Set(clusters.flatMap(({ endpoints }) => endpoints.map((each) => each.ports)));
  const namesOfLists = Array.from(lists, (list) => new Set(list.map(({ name }) => name)));
  return [...Map.groupBy(ports, ({ name }) => namesOfLists.map((names) => names.has(name)).join()).values()];
}

function selectAgain(imported: ImportedService): ImportedService {
  const { service, type, ipFamilies, failover } = imported;
  const clusters = imported.clusters.map((cluster) => ({
    ...cluster,
    endpoints: cluster.endpoints.map(({ srv: _srv, ...each }) => ({ ...each, listed: each.endpoint.ready })),
  }));
  const { source, rules, passedOver } = failover ?? NO_POLICY;
  const selection = selectEndpoints(candidatesOf({ ...imported, clusters }), {
    source,
    rules,
    passedOver,
    service,
    type,
    ipFamilies,
    // Without a policy or weights, no sample is taken, so any cluster will do.
    importer: failover?.importer ?? clusters[0]!.cluster,
    usesAddresses: true,
    isNodeLocal: false,
  });
  return { ...imported, ...selection };
}
