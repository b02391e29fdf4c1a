import type { ImportedCluster, ImportedService } from "../model/imported-service.ts";
import { type ClusterId, nameOf, namespaceOf } from "../model/names.ts";
import type { Address } from "../model/network/address.ts";
import { type OutsideCluster, type OutsideName, outsideTargetOf } from "../model/outside.ts";
import type { ServiceExportState } from "../model/record.ts";
import { OUTSIDE_ANNOTATION } from "../model/well-known-labels.ts";
import { isoTime } from "../runtime/format-time.ts";
import { portSplitter } from "./outputs/split-by-port.ts";
import { eligibilityText, readyText } from "./report/failover-text.ts";
import { type ResolveInput, resolveService } from "./resolve.ts";
import { hasFailed } from "./selection/cluster-eligibility.ts";
import { seenFromOutside } from "./selection/cluster-facts.ts";
import { isOtherNetwork, withExternalEndpoints } from "./selection/cross-network.ts";
import { isOnDownNode } from "./selection/port-groups.ts";

const NODES_DOWN = "the nodes of its ready pods are down";

export interface OutsideRules {
  readonly zone: string;
  readonly isNamespaceServed: (namespace: string) => boolean;
  /** Why another cluster may not direct traffic to an address; undefined if it may. */
  readonly whyRefused: (cluster: ClusterId, address: Address) => string | undefined;
}

/** An export whose endpoints are the addresses that it offers to outside clients. */
interface Offer {
  readonly state: ServiceExportState;
  readonly refused?: string;
}

/**
 * Selects the addresses of a service for clients outside the clusters. The service is resolved a second time, with the
 * addresses that each export offers instead of its endpoints, so the same policy applies. An export without the opt-in offers
 * none, but keeps its place in the precedence, which decides the labels by which a policy is found.
 * @param input what the import is resolved from
 * @param exported the exports as their clusters sent them. The pods behind a load balancer count even if they are refused here.
 * @returns undefined if no export has opted in
 */
export function resolveOutside(
  input: ResolveInput,
  exported: readonly ServiceExportState[],
  rules: OutsideRules,
): OutsideName | undefined {
  const { service } = input;
  const admitted = input.states.filter(({ cluster }) => input.factsOf(cluster).verdict !== "revoked");
  if (!admitted.some(({ record }) => outsideTargetOf(record) !== undefined)) return undefined;
  const name = `${nameOf(service)}.${namespaceOf(service)}.${rules.zone}`;
  if (!rules.isNamespaceServed(namespaceOf(service)))
    return { name, exists: false, stale: false, clusters: [] };
  const isAdmitted = new Set(admitted.map(({ cluster }) => cluster));
  const offers = new Map(
    exported
      .filter(({ cluster }) => isAdmitted.has(cluster))
      .map((state) => [state.cluster, offerOf(state, input, rules)]),
  );
  // `internalTrafficPolicy` concerns only clients in pods.
  const states = Array.from(offers.values(), ({ state }): ServiceExportState => {
    return { ...state, record: { ...state.record, internalTrafficPolicy: "Cluster" } };
  });
  const resolved = resolveService({ ...withoutOwnPaths(input), states })!;
  const clusters = resolved.clusters.map((each) =>
    describe(resolved, each, offers.get(each.cluster)!.refused),
  );
  const used = resolved.clusters.filter((_, at) => clusters[at]!.addresses.length > 0);
  return { name, exists: true, stale: used.length > 0 && used.every(isSilent), clusters };
}

/** A broken path from this cluster to another one says nothing about what outside clients can reach. */
function withoutOwnPaths(input: ResolveInput): ResolveInput {
  const { factsOf, failover } = input;
  return {
    ...input,
    factsOf: (cluster) => seenFromOutside(factsOf(cluster)),
    ...(failover && { failover: { ...failover, flapsOf: (cluster) => failover.flapsOf(cluster, true) } }),
  };
}

function offerOf(state: ServiceExportState, { self, factsOf }: ResolveInput, rules: OutsideRules): Offer {
  const { cluster, record } = state;
  const { externalAddresses } = record;
  const target = outsideTargetOf(record);
  const nothing = { ...state, endpoints: [] };
  if (target === undefined) return { state: nothing };
  let offered = state;
  if (target === "LoadBalancer") {
    // Node ports cannot be used instead, because an address record has no port.
    if (externalAddresses?.kind !== "LoadBalancer")
      return { state: nothing, refused: "its Service has no load balancer address" };
    offered = withExternalEndpoints(state, externalAddresses);
  } else if (isOtherNetwork(self, factsOf(cluster)) || state.backingPods !== undefined) {
    return { state: nothing, refused: "its pods are in another network; use the value LoadBalancer" };
  }
  if (cluster === self.cluster) return { state: offered };
  let refused: string | undefined;
  const endpoints = offered.endpoints.filter((endpoint) => {
    const problem = rules.whyRefused(cluster, endpoint);
    if (problem !== undefined) refused ??= `${endpoint.address} is refused: ${problem}`;
    return problem === undefined;
  });
  return { state: { ...offered, endpoints }, ...(refused !== undefined && { refused }) };
}

function describe(
  resolved: ImportedService,
  exporter: ImportedCluster,
  refused: string | undefined,
): OutsideCluster {
  const addresses = chosenAddresses(resolved, exporter);
  const because = addresses.length > 0 ? whyChosen(exporter) : whyNotChosen(resolved, exporter, refused);
  const { cluster, eligibility } = exporter;
  return {
    cluster,
    addresses,
    because,
    ...(refused !== undefined && { refused }),
    ...(eligibility?.kind === "recovering" && { heldUntil: isoTime(Math.ceil(eligibility.untilMs)) }),
  };
}

/** An address record has no port, so an endpoint is listed only if it is chosen for all its ports. */
function chosenAddresses(resolved: ImportedService, exporter: ImportedCluster): readonly string[] {
  const split = {
    IPv4: portSplitter(resolved, exporter, "IPv4"),
    IPv6: portSplitter(resolved, exporter, "IPv6"),
  };
  const chosen = exporter.endpoints.filter((each) => {
    if (resolved.type === "Headless") return each.listed;
    const parts = each.endpoint.ready && each.ports.length > 0 ? split[each.endpoint.family](each) : [];
    return parts.length > 0 && parts.every(({ role }) => role === undefined);
  });
  return [...new Set(chosen.map(({ endpoint }) => endpoint.address))];
}

function whyChosen(exporter: ImportedCluster): string {
  const { record, eligibility } = exporter;
  const what = outsideTargetOf(record) === "Pods" ? "its ready pods" : "its load balancer";
  const note = eligibilityText(eligibility);
  if (note !== "") return `${what}, although it ${note}`;
  return areNodesDown(exporter) ? `${what}, although ${NODES_DOWN}` : what;
}

function whyNotChosen(
  { failover }: ImportedService,
  exporter: ImportedCluster,
  refused: string | undefined,
): string {
  const { record, endpoints, backingPods, eligibility, policyTier, weight } = exporter;
  if (outsideTargetOf(record) === undefined) return `its export lacks the annotation ${OUTSIDE_ANNOTATION}`;
  if (endpoints.length === 0) return refused ?? "it has no endpoints";
  if (!endpoints.some(({ endpoint }) => endpoint.ready))
    return `it has ${readyText(0, backingPods?.total ?? endpoints.length)}`;
  const note = eligibilityText(eligibility);
  if (note !== "") return `it ${note}`;
  if (areNodesDown(exporter)) return NODES_DOWN;
  if (failover === undefined) return "it has none of the import's ports";
  if (policyTier === undefined) return "the policy has no tier for it";
  return weight === 0 ? "it has weight 0" : "the policy prefers other clusters";
}

function isSilent(exporter: ImportedCluster): boolean {
  return (exporter.eligibility !== undefined && hasFailed(exporter.eligibility)) || areNodesDown(exporter);
}

/** @param exporter has a ready endpoint */
function areNodesDown({ endpoints }: ImportedCluster): boolean {
  return endpoints.every((each) => !each.endpoint.ready || isOnDownNode(each));
}
