import { findDuplicates } from "../../model/duplicate-endpoints.ts";
import type { Finding, FindingsOf } from "../../model/health.ts";
import type { ImportedCluster, ImportedEndpoint } from "../../model/imported-service.ts";
import { MAX_PORT_LISTS_PER_SERVICE } from "../../model/limits.ts";
import { compareRegions, regionOf } from "../../model/location.ts";
import { isReachable } from "../../model/member.ts";
import { isEndpointAddress } from "../../model/network/address.ts";
import type { EndpointPort, Port, RefusedEndpoints, ServiceExportState } from "../../model/record.ts";
import { mapBackingPorts, type PortMapper, portMapper } from "../merge/merge-ports.ts";
import { type ClusterFacts, effectivePeerState } from "./cluster-facts.ts";
import { failuresOf } from "./endpoint-failures.ts";
import { nearnessOf } from "./locality.ts";

const NO_FINDINGS: readonly Finding[] = [];

interface Checks {
  readonly findingsOf: FindingsOf | undefined;
  /** Whether `onIsolation: Freeze` covers the cluster. */
  readonly isCovered: boolean;
  /** Only for this cluster: see `FailoverInput.returnedNodes`. */
  readonly returnedNodes?: ReadonlySet<string | undefined> | undefined;
}

/** Gives an export the ports of the import, and marks the endpoints that have failed. */
export function importCluster(
  state: ServiceExportState,
  facts: ClusterFacts,
  self: ClusterFacts,
  ports: readonly Port[],
  checks: Checks,
): ImportedCluster {
  const mapPorts = portMapper(state.record, ports);
  const { endpoints, refused } = importEndpoints(
    state,
    mapPorts,
    checks,
    effectivePeerState(facts) === "unreachable",
  );
  const { cluster, record, version, countsFromMs, backingPods, backingPorts } = state;
  const { restoredVerdict } = facts;
  return {
    cluster,
    own: cluster === self.cluster,
    verdict: facts.verdict,
    ...(restoredVerdict && !isReachable(restoredVerdict) && { restoredVerdict }),
    sinceMs: facts.sinceMs,
    nearness: nearnessOf(self, facts),
    region: regionOf(facts),
    regionMatch: compareRegions(self, facts),
    zone: facts.zone,
    record,
    ...(version && { version }),
    ...(countsFromMs !== undefined && { countsFromMs }),
    endpoints,
    ...(refused && { refused }),
    ...(backingPods && { backingPods }),
    ...(backingPorts && { backingPorts: mapBackingPorts(backingPorts, mapPorts) }),
  };
}

/** Omits endpoints that the API server would refuse: one invalid endpoint makes the write of the whole EndpointSlice fail. */
function importEndpoints(
  state: ServiceExportState,
  mapPorts: PortMapper,
  { findingsOf, isCovered, returnedNodes }: Checks,
  isUnreachable: boolean,
): { readonly endpoints: readonly ImportedEndpoint[]; readonly refused: RefusedEndpoints | undefined } {
  const lists = new Set<readonly EndpointPort[]>();
  const endpoints: ImportedEndpoint[] = [];
  let { refused } = state;
  const podOf = findDuplicates(state.endpoints);
  const duplicatesOf = Map.groupBy(podOf.keys(), (duplicate) => podOf.get(duplicate));
  for (const endpoint of state.endpoints) {
    if (podOf.has(endpoint)) continue;
    const ports = mapPorts(endpoint.ports);
    const fits = lists.has(ports) || lists.size < MAX_PORT_LISTS_PER_SERVICE;
    if (!fits || !isEndpointAddress(endpoint)) {
      const because = fits
        ? "nothing can be sent to such an address"
        : `more than ${MAX_PORT_LISTS_PER_SERVICE} lists of ports`;
      const example = refused?.example ?? `${endpoint.address}: ${because}`;
      refused = { count: (refused?.count ?? 0) + 1, example };
      continue;
    }
    lists.add(ports);
    const duplicates = duplicatesOf
      .get(endpoint)
      ?.map((each) => ({ endpoint: each, ports: mapPorts(each.ports) }));
    const imported = { endpoint, ports, listed: endpoint.ready, ...(duplicates && { duplicates }) };
    const findings = (endpoint.ready && findingsOf?.(endpoint, ports)) || NO_FINDINGS;
    const failures = endpoint.ready && failuresOf(imported, findings, isUnreachable);
    if (!failures) {
      endpoints.push(imported);
      continue;
    }
    const { isNodeDown, node } = endpoint;
    const isNew = isCovered && !isNodeDown && findings.every(({ isSinceOutage }) => isSinceOutage);
    const current = findings.filter(({ isRecovering }) => !isRecovering);
    const mayBeIntended = !isNodeDown && current.length > 0 && current.every((each) => each.mayBeIntended);
    endpoints.push({
      ...imported,
      ...failures,
      ...(isNew && { isCovered: true }),
      ...(isNodeDown && returnedNodes?.has(node) && { isHeld: true }),
      ...(mayBeIntended && { mayBeIntended }),
    });
  }
  // Copy the array to save memory: V8 reserves extra space in an array that grew by `push`.
  return { endpoints: endpoints.slice(), refused };
}
