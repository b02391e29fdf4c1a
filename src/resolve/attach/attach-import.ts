import type { AttachedService, AttachmentProblem } from "../../model/attached-service.ts";
import { withoutDuplicates } from "../../model/duplicate-endpoints.ts";
import {
  DEFAULT_RULES,
  DEFAULT_WEIGHT,
  type FailoverRules,
  hasPolicy,
  type TrafficRoute,
} from "../../model/failover.ts";
import type {
  ImportedCluster,
  ImportedEndpoint,
  ImportedService,
  PolicyTier,
} from "../../model/imported-service.ts";
import { type ClusterId, nameOf } from "../../model/names.ts";
import type { Endpoint } from "../../model/record.ts";
import { primaryOf } from "../../model/term.ts";
import { ATTACH_CLUSTERS_ANNOTATION } from "../../model/well-known-labels.ts";
import { listText } from "../../text/printable.ts";
import { memoizeByPorts } from "../merge/merge-ports.ts";
import { selectEndpoints } from "../outputs/select-endpoints.ts";
import { withSizes } from "../return/with-sizes.ts";
import { type EffectivePolicy, NO_POLICY, ONE_TIER } from "../selection/effective-policy.ts";
import { isNodeLocal, NODE_LOCAL } from "../selection/node-local.ts";
import type { Candidate } from "../selection/plan.ts";
import { isOnDownNode } from "../selection/port-groups.ts";
import { policyText } from "../traffic/failover-text.ts";
import { partOf, recount } from "../traffic/routes.ts";
import {
  listAmbiguousPorts,
  listUnnamedMatches,
  matchPorts,
  type PortMatches,
  unmatchedText,
} from "./match-ports.ts";

export interface Attachment {
  /**
   * The import as the clients of the Service see it: under the name of the Service, with its ports and its own endpoints.
   * Undefined if the Service gets no endpoints.
   */
  readonly view: ImportedService | undefined;
  /** Whether the Service has endpoints of its own. They are the first cluster of `view`, and Causeway writes no slices for them. */
  readonly keepsOwn: boolean;
  readonly problems: readonly AttachmentProblem[];
  /** Matches of ports that may surprise. */
  readonly notes?: readonly string[];
}

/** The tiers of an attached Service whose own pods have no place in a policy. */
export const OWN_FIRST: PolicyTier = { index: -1, title: "own cluster" };
const OTHERS: PolicyTier = { index: 0, title: "other clusters" };
const OWN_LAST: PolicyTier = { index: Number.MAX_SAFE_INTEGER, title: "own cluster" };

/** With `nextTier`, the endpoints of an unreachable cluster are no part of the reserve while others are ready. */
const OWN_FIRST_RULES: FailoverRules = {
  ...NO_POLICY.rules,
  reserve: { from: "nextTier" },
  returnMs: DEFAULT_RULES.returnMs,
  returnsGradually: true,
};

export function notAttached(message: string): Attachment {
  return { view: undefined, keepsOwn: false, problems: [{ reason: "NotAttached", message }] };
}

/**
 * Selects the endpoints of an import again, for one attached Service. The result depends only on the arguments, so a restarted
 * daemon finds it again from the restored import.
 * @param self this cluster
 */
export function attachImport(
  attached: AttachedService,
  imported: ImportedService | undefined,
  self: ClusterId,
): Attachment {
  const name = nameOf(attached.request.import);
  if (imported === undefined) return withoutImport(attached);
  if (isNodeLocal(imported))
    return notAttached(`Import ${name} has ${NODE_LOCAL}, so its traffic cannot go to another cluster`);
  const matches = matchPorts(attached.ports, imported.ports);
  if (matches.size === 0) return notAttached(unmatchedText(attached.ports, imported));
  const ipFamilies = attached.ipFamilies.filter((family) => imported.ipFamilies.includes(family));
  if (ipFamilies.length === 0)
    return notAttached(
      `Import ${name} does not have ${attached.ipFamilies.join(" or ")}, which the Service uses`,
    );

  const exported =
    attached.service === imported.service ? imported.clusters.find(({ own }) => own) : undefined;
  const ownEndpoints = attached.ownEndpoints ?? (exported && []);
  const keepsOwn = ownEndpoints !== undefined;
  const others = listOthers(attached, imported, matches, ownEndpoints);
  const policy = policyFor(attached, imported, keepsOwn);
  const own = ownEndpoints && ownCandidate(attached, imported, ownEndpoints, exported, self, policy.rules);
  const { clusters, failover } = selectEndpoints(own === undefined ? others : [own, ...others], {
    ...policy,
    service: imported.service,
    type: "ClusterSetIP",
    ipFamilies,
    importer: self,
    usesAddresses: false,
    isNodeLocal: false,
  });
  const isOwnDemoted = own !== undefined && isDemoted(clusters[0]!);
  const isReturning = failover?.routes.some(({ tiers }) =>
    tiers.some(({ returning }) => returning?.keptPods),
  );
  // Hints would send all traffic to the own endpoints, which should get less of it.
  const trafficDistribution =
    isOwnDemoted || (keepsOwn && isReturning)
      ? undefined
      : (attached.trafficDistribution ?? (keepsOwn ? undefined : imported.trafficDistribution));
  const routes = (failover?.routes ?? []).map((route) =>
    isOwnDemoted ? withAllOwnPods(route, self) : route,
  );
  const { failover: _failover, trafficDistribution: _distribution, problem: _problem, ...rest } = imported;
  const view: ImportedService = {
    ...rest,
    service: attached.service,
    type: "ClusterSetIP",
    ports: [...matches.keys()],
    ipFamilies,
    clusters: isOwnDemoted ? clusters.with(0, { ...own.imported, policyTier: own.policyTier }) : clusters,
    ...(failover && {
      failover: { ...failover, routes, source: imported.failover?.source ?? NO_POLICY.source },
    }),
    ...(trafficDistribution !== undefined && { trafficDistribution }),
  };
  const down = isOwnDemoted ? own.imported.endpoints.find(isOnDownNode) : undefined;
  const rival = ownEndpoints?.some(({ ready }) => ready) ? whyNotPrimary(imported, self) : undefined;
  const stay =
    down === undefined && rival === undefined ? whyOwnStays(view, exported, isOwnDemoted) : undefined;
  const gaps = [...listGaps(attached, imported, view), ...listAmbiguousPorts(matches, imported)];
  const notes = listUnnamedMatches(matches, imported);
  return {
    view,
    keepsOwn,
    problems: [
      ...(down === undefined ? [] : [downPodProblem(down.endpoint)]),
      ...(rival === undefined ? [] : [{ reason: "SecondPrimary", message: stayText(rival) } as const]),
      ...(stay === undefined ? [] : [{ reason: "OwnPodsStay", message: stayText(stay) } as const]),
      ...gaps.map((message) => ({ reason: "PartlyAttached", message }) as const),
    ],
    ...(notes.length > 0 && { notes }),
  };
}

/** The own pods in the view of an attached Service, if they have a size of their own. */
export function findSizedOwnPods(view: ImportedService): ImportedCluster | undefined {
  const own = view.clusters.find(({ policyTier }) => policyTier?.index === OWN_FIRST.index);
  return own && whyNotPrimary(view, own.cluster) === undefined ? own : undefined;
}

/** Kubernetes uses every ready pod of the Service, whatever the plan says. */
function withAllOwnPods(route: TrafficRoute, self: ClusterId): TrafficRoute {
  const own = partOf([route], self);
  return recount(route, (part) => (part === own ? part.ready + part.leftOut : part.chosen));
}

function downPodProblem({ address }: Endpoint): AttachmentProblem {
  const message = `The node of the Service's local pod ${address} does not respond, and the pod receives traffic until Kubernetes detects that`;
  return { reason: "FailedEndpointsInUse", message };
}

function withoutImport({ request, ownEndpoints }: AttachedService): Attachment {
  const missing = `There is no import ${nameOf(request.import)}, because no cluster exports that service or is allowed to`;
  if (ownEndpoints !== undefined) return notAttached(missing);
  const message = `${missing}, so the Service has no endpoints`;
  return { view: undefined, keepsOwn: false, problems: [{ reason: "AttachedServiceDown", message }] };
}

/**
 * Lists the exporters whose endpoints the Service may get, with the port names of the Service. This cluster's export is one of
 * them, unless it comes from the Service itself. Endpoints that the Service has already are left out.
 */
function listOthers(
  { request, service }: AttachedService,
  imported: ImportedService,
  matches: PortMatches,
  ownEndpoints: readonly Endpoint[] | undefined,
): readonly Candidate[] {
  const keepsOwn = ownEndpoints !== undefined;
  const ownAddresses = new Set(ownEndpoints?.map(({ address }) => address));
  const rename = memoizeByPorts((ports) =>
    [...matches].flatMap(([{ name }, match]) => {
      const found = ports.find((port) => port.name === match.name);
      return found === undefined ? [] : { ...found, name };
    }),
  );
  const isOrdered = hasPolicy(imported.failover) && request.clusters === undefined;
  return imported.clusters
    .filter(
      ({ own, cluster }) =>
        !(own && service === imported.service) && (request.clusters?.includes(cluster) ?? true),
    )
    .filter(({ policyTier }) => !hasPolicy(imported.failover) || policyTier !== undefined)
    .map(
      ({
        demotions: _ofCluster,
        eligibility = { kind: "serving" },
        policyTier,
        weight = DEFAULT_WEIGHT,
        ...cluster
      }) => {
        const endpoints = cluster.endpoints
          .filter(({ endpoint }) => !(cluster.own && ownAddresses.has(endpoint.address)))
          .map(({ demotions: _demotions, ...each }) => {
            return { ...each, ports: rename(each.ports) };
          });
        const tier = isOrdered ? policyTier : keepsOwn ? OTHERS : ONE_TIER;
        return { imported: { ...cluster, endpoints }, eligibility, policyTier: tier, weight };
      },
    );
}

/**
 * Kubernetes sends traffic to every ready endpoint of the Service, so these are always eligible. They come first, unless they are
 * this cluster's export and a policy orders the clusters.
 * @param exported this cluster's part of the import, if it comes from the attached Service
 */
function ownCandidate(
  { request, ports, sizes }: AttachedService,
  imported: ImportedService,
  endpoints: readonly Endpoint[],
  exported: ImportedCluster | undefined,
  self: ClusterId,
  rules: FailoverRules,
): Candidate {
  const isOrdered = exported !== undefined && hasPolicy(imported.failover) && request.clusters === undefined;
  const isTakenOut = exported !== undefined && whyTakenOut(exported) !== undefined;
  // The node check marks endpoints only in the export.
  const down = new Set(
    imported.clusters
      .find(({ own }) => own)
      ?.endpoints.filter(isOnDownNode)
      .map(({ endpoint }) => endpoint.address),
  );
  const toImported = (endpoint: Endpoint): ImportedEndpoint => {
    const each = { endpoint, ports: endpoint.ports, listed: endpoint.ready };
    const isDown = endpoint.ready && down.has(endpoint.address);
    return isDown ? { ...each, endpoint: { ...endpoint, isNodeDown: true }, failure: "nodeDown" } : each;
  };
  const own: Candidate = {
    imported: {
      cluster: self,
      own: true,
      verdict: "connected",
      sinceMs: 0,
      nearness: 0,
      record: { ...imported.clusters[0]!.record, ports },
      endpoints: withoutDuplicates(endpoints).map(toImported),
      ...(isOrdered && exported.size && { size: exported.size }),
    },
    eligibility: { kind: "serving" },
    policyTier: isOrdered ? (exported.policyTier ?? OWN_LAST) : OWN_FIRST,
    weight: (isTakenOut ? undefined : exported?.weight) ?? DEFAULT_WEIGHT,
  };
  // A return must not divide the traffic between a primary and a standby.
  const hasOwnSize = sizes !== undefined && !isOrdered && whyNotPrimary(imported, self) === undefined;
  return hasOwnSize ? withSizes([own], rules, sizes)[0]! : own;
}

function policyFor(
  { request }: AttachedService,
  imported: ImportedService,
  keepsOwn: boolean,
): EffectivePolicy {
  if (hasPolicy(imported.failover)) {
    const { source, rules, passedOver } = imported.failover;
    const unordered: FailoverRules = {
      ...rules,
      mode: "activePassive",
      minReady: 1,
      returnMs: keepsOwn ? rules.returnMs : 0,
      returnsGradually: rules.mode === "spill",
    };
    return { source, passedOver, rules: request.clusters === undefined ? rules : unordered };
  }
  if (!keepsOwn) return NO_POLICY;
  // Only a policy can order clusters.
  return { source: { kind: "default" }, passedOver: [], rules: OWN_FIRST_RULES };
}

function isDemoted({ endpoints, demotions: ofCluster }: ImportedCluster): boolean {
  return endpoints.some(
    ({ endpoint, demotions = ofCluster }) => endpoint.ready && Boolean(demotions?.length),
  );
}

function whyTakenOut({ eligibility, weight }: ImportedCluster): string | undefined {
  if (eligibility?.kind === "draining")
    return `${eligibility.by === "export" ? "its export" : "this cluster"} is draining`;
  if (eligibility?.kind === "maintenance") return "this cluster is in maintenance";
  return weight === 0 ? "this cluster has weight 0" : undefined;
}

/** @returns undefined if the service has no primary, or this cluster is the primary */
function whyNotPrimary({ terms }: ImportedService, self: ClusterId): string | undefined {
  if (terms?.isForgotten) return "this cluster was a standby";
  const primary = primaryOf(terms?.followed) ?? self;
  if (primary !== self) return `${primary} is the primary`;
  return terms?.loss && terms.loss.kind !== "noExport" ? "this installation is not the primary" : undefined;
}

function whyOwnStays(
  view: ImportedService,
  exported: ImportedCluster | undefined,
  isOwnDemoted: boolean,
): string | undefined {
  const hasReady = exported?.endpoints.some(({ endpoint }) => endpoint.ready) === true;
  const takenOut = hasReady ? whyTakenOut(exported) : undefined;
  if (takenOut !== undefined || !isOwnDemoted) return takenOut;
  return !hasPolicy(view.failover)
    ? "too few have returned for that share"
    : `${policyText(view.failover)} prefers other endpoints`;
}

function stayText(although: string): string {
  return `The Service's local pods still receive traffic although ${although}, because Kubernetes lists every ready pod: scale them down to move it`;
}

/** Describes what the Service asks for and does not get. */
function listGaps(
  attached: AttachedService,
  imported: ImportedService,
  view: ImportedService,
): readonly string[] {
  const name = nameOf(imported.service);
  const ports = attached.ports.filter((port) => !view.ports.includes(port));
  const family = attached.ipFamilies.find((each) => !view.ipFamilies.includes(each));
  const unused = (attached.request.clusters ?? []).filter(
    (id) => !view.clusters.some(({ cluster }) => cluster === id),
  );
  const exports = (id: ClusterId) => imported.clusters.some(({ cluster }) => cluster === id);
  const names = (ids: readonly ClusterId[]) => `${ATTACH_CLUSTERS_ANNOTATION} names ${listText(ids)}`;
  const [excluded, absent] = [unused.filter(exports), unused.filter((id) => !exports(id))];
  return [
    ports.length > 0 && unmatchedText(ports, imported),
    family !== undefined &&
      `Import ${name} does not have ${family}, so it adds no endpoints to that address of the Service`,
    absent.length > 0 && `Annotation ${names(absent)}, from which import ${name} has no export`,
    excluded.length > 0 &&
      `Annotation ${names(excluded)}, for which ${policyText(imported.failover)} has no tier`,
  ].filter((message) => message !== false);
}
