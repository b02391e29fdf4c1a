import type { DataPlaneTraits } from "../../../model/data-plane.ts";
import { hasPolicy, type TrafficRoute } from "../../../model/failover.ts";
import type { Coverage } from "../../../model/health.ts";
import type { ImportedCluster, ImportedEndpoint, ImportedService } from "../../../model/imported-service.ts";
import { type ClusterId, namespaceOf } from "../../../model/names.ts";
import type { NameLookup } from "../../../model/network/name-lookup.ts";
import type { Translations } from "../../../model/network/translation.ts";
import type { ExplainedTarget } from "../../../model/network/xds.ts";
import type { OutsideName } from "../../../model/outside.ts";
import { keptTrafficText, type PathView } from "../../../model/path.ts";
import { type ExternalAddresses, isDraining, type PodCount } from "../../../model/record.ts";
import { primaryOf } from "../../../model/term.ts";
import { findOmittedByDns, findOmittedBySrv, type SrvAnswer } from "../../outputs/dns-cap.ts";
// oxlint-disable-next-line no-restricted-imports -- The slices give the use of single endpoints here, and no share.
import { planSlices } from "../../outputs/plan-slices.ts";
import { listDnsTargets } from "../../outputs/port-views.ts";
import { hasZoneNames } from "../../outputs/select-headless.ts";
import { ONE_TIER } from "../../selection/effective-policy.ts";
import { isNodeLocal, NODE_LOCAL, OWN_NODE } from "../../selection/node-local.ts";
import { orderText } from "../../selection/tier-order.ts";
import { unpacked } from "../../table/compact-endpoints.ts";
import { activeText, listAllCauses, percent, policyText } from "../../traffic/failover-text.ts";
import { partsOf, routesOf, routesOfAllPorts } from "../../traffic/routes.ts";
import type { AttachmentReport } from "../attachment-report.ts";
import { isServed } from "../availability.ts";
import { whyKept } from "../failed-in-use.ts";
import { findUnavailablePorts } from "../port-availability.ts";
import { type ExplainedTerms, explainTerms, type TermProgress } from "../term-report.ts";
import { hintsText } from "../traffic.ts";
import { dnsCapWarnings, serviceEntryCapWarnings, srvCapWarnings } from "../warnings/cap-warnings.ts";
import { boundaryWarning, genericNameWarning } from "../warnings/location-warnings.ts";
import { publicAddressWarning } from "../warnings/public-address.ts";
import { returnWarning } from "../warnings/return-warning.ts";
import { shareWarning } from "../warnings/share-warning.ts";
import { describePod, type ExplainedEndpoint, explainEndpoint } from "./explain-endpoint.ts";
import { findReserveLimits } from "./reserve-limits.ts";

const NO_ROOM = { decision: "left out", because: "the name of the service has no room for it" } as const;

export interface ExplainedCluster {
  readonly cluster: ClusterId;
  readonly verdict: string;
  readonly tier: string;
  readonly weight?: number;
  /** Describes the external addresses through which the cluster is reached. Absent if its pods can be reached directly. */
  readonly through?: string;
  /** Whether pods of this cluster reach its pods. Absent for this cluster. */
  readonly path?: Pick<PathView, "state" | "message" | "interruption">;
  /** Whether a failure of its endpoints would be noticed here. Absent for this cluster if its check is off. */
  readonly checked?: Coverage;
  readonly record: { readonly epoch: string; readonly seq: string } | undefined;
  readonly endpoints: readonly ExplainedEndpoint[];
  /** Number of endpoints that cannot be used here, with an example. */
  readonly refused?: string;
}

export interface ExplainedRoute {
  readonly family: string;
  readonly ports: readonly string[];
  readonly active: string;
  /** Why some or all traffic leaves the nearest tier (the most preferred group of clusters). */
  readonly because: string;
  readonly tiers: readonly {
    readonly title: string;
    /** `meantPercent`: part of the traffic that the tier should receive. `reachedPercent`: part that it receives. */
    readonly meantPercent: number;
    readonly reachedPercent: number;
    readonly panic: boolean;
  }[];
  /** The same for each cluster with a share. Clients with weights get `meantPercent`, and kube-proxy `reachedPercent`. */
  readonly shares: readonly {
    readonly cluster: ClusterId;
    readonly meantPercent: number;
    readonly reachedPercent: number;
  }[];
}

/** The response of `/explain`. Names of fields are a public interface. */
export interface Explanation {
  readonly service: string;
  readonly type: string;
  readonly ips: readonly string[];
  readonly rule: string;
  /** A FailoverPolicy for only this import, with the rules in effect. */
  readonly ownPolicy?: object;
  /** Absent unless an export has a term, or this cluster has stored one. */
  readonly terms?: ExplainedTerms;
  readonly passedOver: readonly string[];
  readonly places: readonly ExplainedRoute[];
  /** Present if `terms` and `places` may not apply to clients with Istio's sidecars. */
  readonly sidecarsMayStay?: true;
  /** One item for each TCP port. Absent if xDS is off. */
  readonly xds?: readonly ExplainedTarget[];
  readonly clusters: readonly ExplainedCluster[];
  /** Absent unless the service has opted in to the zone for outside clients, and this daemon serves it. */
  readonly outside?: OutsideName;
  /** Present if the request has the parameter `prefix`. */
  readonly dnsName?: NameLookup;
  /** Clusters that export the service without permission. */
  readonly notGranted: readonly string[];
  readonly conflicts: readonly string[];
  readonly problems: readonly string[];
  /** The reason why the daemon cannot write any endpoints to Kubernetes. Absent if it can. */
  readonly unwritten?: string;
  /** Absent if there are none. */
  readonly warnings?: readonly string[];
  /** The Services that are attached to the import, or have its name. Absent if there are none. */
  readonly attached?: readonly AttachmentReport[];
  /** This cluster has a Service with the name of the import, which does not ask to be attached. */
  readonly hasUnattachedService?: true;
}

/** What the daemon knows about the way to other clusters. */
export interface NetworkFacts {
  readonly pathTo?: (cluster: ClusterId) => PathView;
  readonly coverageOf?: (cluster: ClusterId) => Coverage | undefined;
  readonly translations?: Translations;
  /** Default: kube-proxy. */
  readonly dataPlane?: DataPlaneTraits | undefined;
}

export function explain(
  imported: ImportedService,
  {
    attached = [],
    apiErrors = [],
    notGranted = [],
    brokenZones = [],
    xds = [],
    srvAnswers = [],
    termProgress,
    pausedChecks,
    hasServiceEntries = false,
    ...network
  }: NetworkFacts & {
    readonly attached?: readonly AttachmentReport[];
    /** Errors of the Kubernetes API for this service. */
    readonly apiErrors?: readonly string[];
    readonly notGranted?: readonly string[];
    /** Zones that the cluster's DNS does not forward to the daemon. */
    readonly brokenZones?: readonly string[];
    readonly xds?: readonly ExplainedTarget[];
    readonly srvAnswers?: readonly SrvAnswer[];
    readonly termProgress?: TermProgress | undefined;
    /** Present during a pause: what the checks would do. */
    readonly pausedChecks?: string | undefined;
    /** Whether this daemon writes ServiceEntries for Istio. */
    readonly hasServiceEntries?: boolean;
  } = {},
): Explanation {
  const { service, type, ips, conflicts, problem, namespaceExists } = imported;
  const warnings = [
    pausedChecks,
    findUnavailablePorts(imported)?.message,
    returnWarning(imported),
    shareWarning(imported),
    publicAddressWarning(imported),
    boundaryWarning(imported),
    genericNameWarning(imported),
    ...dnsCapWarnings(imported),
    ...srvCapWarnings(imported, srvAnswers),
    ...(hasServiceEntries ? serviceEntryCapWarnings(imported) : []),
  ].filter((each) => each !== undefined);
  const terms = termProgress && explainTerms(imported, termProgress);
  return {
    service,
    type,
    ips,
    rule: ruleText(imported),
    ...(terms && { terms }),
    passedOver: listPassedOver(imported),
    places: (isServed(imported) ? routesOfAllPorts(imported) : routesOf(imported)).map((route) => ({
      family: route.family,
      ports: route.ports,
      active: activeText(route),
      because: [...listAllCauses(imported, [route]), hintsText(imported, network.dataPlane)]
        .filter(Boolean)
        .join("; "),
      tiers: route.tiers.map(({ title, loadRatio, reachedRatio, panic }) => ({
        title,
        meantPercent: percent(loadRatio),
        reachedPercent: percent(reachedRatio),
        panic,
      })),
      shares: explainShares(imported, route),
    })),
    ...(xds.length > 0 && { xds }),
    clusters: explainClusters(imported, network, srvAnswers),
    ...(imported.outside && { outside: imported.outside }),
    notGranted,
    conflicts: conflicts.map(({ message }) => message),
    problems: namespaceExists
      ? [
          ...(problem === undefined ? [] : [problem.message]),
          ...apiErrors,
          ...brokenZones.map(
            (zone) =>
              `Its name in ${zone} does not resolve in pods: the cluster's DNS does not forward the zone`,
          ),
        ]
      : [missingNamespaceText(imported)],
    ...(warnings.length > 0 && { warnings }),
    ...(attached.length > 0 && { attached }),
  };
}

function missingNamespaceText({ service, isNamespaceTerminating }: ImportedService): string {
  return isNamespaceTerminating
    ? `Namespace ${namespaceOf(service)} is being deleted in this cluster, so the service is not imported`
    : `Namespace ${namespaceOf(service)} does not exist in this cluster; create it to import the service`;
}

function explainShares({ type }: ImportedService, route: TrafficRoute): ExplainedRoute["shares"] {
  return partsOf(route).flatMap(({ cluster, reachedRatio, meantRatio = reachedRatio }) => {
    // Weights do not apply to the addresses of a headless name.
    const meant = type === "Headless" ? reachedRatio : meantRatio;
    return meant === 0
      ? []
      : { cluster, meantPercent: percent(meant), reachedPercent: percent(reachedRatio) };
  });
}

function listPassedOver(imported: ImportedService): readonly string[] {
  const policy = policyText(imported.failover);
  const others = (imported.failover?.passedOver ?? []).map(({ name }) => `FailoverPolicy ${name}`);
  return policy !== undefined && isNodeLocal(imported) ? [policy, ...others] : others;
}

function ruleText(imported: ImportedService): string {
  const { failover, trafficDistribution } = imported;
  if (isNodeLocal(imported)) return `${NODE_LOCAL}: a pod reaches only the endpoints on its own node`;
  const zones = hasZoneNames(imported) ? ", with a name for each zone (ZONE.prefer._zone.NAME)" : "";
  if (hasPolicy(failover)) return `${policyText(failover)}: ${orderText(failover.rules)}${zones}`;
  const hints =
    trafficDistribution === undefined || imported.type === "Headless"
      ? zones
      : `, with topology hints for trafficDistribution: ${trafficDistribution}`;
  const hasPrimary = primaryOf(imported.terms?.followed) !== undefined;
  const hasHold = imported.clusters.some(({ eligibility }) => eligibility?.kind === "recovering");
  const held = hasHold ? ", except clusters that have just failed repeatedly" : "";
  return `every ready endpoint of ${hasPrimary ? "the primary" : "every reachable cluster (KEP-1645)"}${held}${hints}`;
}

function explainClusters(
  packed: ImportedService,
  { pathTo, coverageOf, translations, dataPlane }: NetworkFacts,
  srvAnswers: readonly SrvAnswer[],
): readonly ExplainedCluster[] {
  const imported = unpacked(packed);
  const plans = planSlices(imported);
  const planned = plans.flatMap(({ endpoints }) => endpoints);
  const targets =
    imported.type === "Headless" ? listDnsTargets(imported) : planned.filter(({ ready }) => ready);
  const chosen = new Set(targets.map(({ endpoint }) => endpoint));
  const offered = new Set(planned.filter(isDraining).map(({ endpoint }) => endpoint));
  const reserveLimitOf = findReserveLimits(plans, dataPlane);
  const omitted = findOmittedByDns(imported, srvAnswers);
  const omittedBySrv = findOmittedBySrv(imported, srvAnswers);
  const decide = (cluster: ImportedCluster, each: ImportedEndpoint) => {
    if (omitted.has(each.endpoint)) return NO_ROOM;
    const explained = explainEndpoint(imported, cluster, each, {
      isChosen: chosen.has(each.endpoint),
      isOffered: offered.has(each.endpoint),
      reserveLimit: reserveLimitOf(each.endpoint),
    });
    if (!omittedBySrv.has(each.endpoint)) return explained;
    return {
      ...explained,
      because: `${explained.because}; left out of an SRV answer, which has no room for it`,
    };
  };
  return imported.clusters.map((cluster): ExplainedCluster => {
    const { version, refused, weight, backingPods, record, endpoints } = cluster;
    const path = pathTo?.(cluster.cluster);
    const coverage = imported.namespaceExists ? coverageOf?.(cluster.cluster) : undefined;
    const keepsTraffic =
      cluster.eligibility?.kind === "responsive" && endpoints.some(({ endpoint }) => chosen.has(endpoint));
    const isShared = (at: number) =>
      [at - 1, at + 1].some((next) => endpoints[next]?.endpoint.address === endpoints[at]!.endpoint.address);
    const originalOf = (address: string) => {
      const originalAddress = translations?.originalOf(cluster.cluster, address) ?? address;
      return originalAddress !== address && { originalAddress };
    };
    return {
      cluster: cluster.cluster,
      verdict: cluster.verdict,
      tier: tierText(cluster, imported),
      ...(weight !== undefined && { weight }),
      ...(backingPods !== undefined && { through: throughText(record.externalAddresses, backingPods) }),
      ...(path &&
        !cluster.own && {
          path: {
            state: path.state,
            message: path.message,
            ...(path.interruption && { interruption: path.interruption }),
          },
        }),
      ...(coverage && { checked: explainCoverage(imported, coverage, path, keepsTraffic) }),
      record: version && { epoch: String(version.epoch), seq: String(version.seq) },
      endpoints: endpoints.map((each, at) => ({
        address: each.endpoint.address,
        ...originalOf(each.endpoint.address),
        ...(isShared(at) && { ports: each.ports.map(({ port }) => port) }),
        ...(each.endpoint.zone !== undefined && { zone: each.endpoint.zone }),
        ...(imported.type === "Headless" && describePod(each)),
        ...decide(cluster, each),
      })),
      ...(refused !== undefined && { refused: `${refused.count}, such as ${refused.example}` }),
    };
  });
}

/** @param keepsTraffic whether the cluster is unreachable, and is used because its endpoints respond */
function explainCoverage(
  imported: ImportedService,
  coverage: Coverage,
  path: PathView | undefined,
  keepsTraffic: boolean,
): Coverage {
  if (coverage.isChecked && path?.isPaused)
    return { ...coverage, message: "Failures are only reported during the pause" };
  if (coverage.isChecked && isNodeLocal(imported))
    return { ...coverage, message: `Failures are only reported, because ${whyKept(imported)}` };
  if (!keepsTraffic) return coverage;
  const until = path?.keepsTrafficUntil;
  const limit = until === undefined ? "as long as they do" : keptTrafficText(until);
  return { ...coverage, message: `They respond, so traffic stays there ${limit}. ${coverage.message}` };
}

function throughText(externalAddresses: ExternalAddresses | undefined, { ready, total }: PodCount): string {
  const what = externalAddresses?.kind === "NodePort" ? "node ports" : "load balancer";
  return `${what} of its Service, because it is in another network; ${ready} of ${total} pods behind are ready`;
}

function tierText({ own, policyTier }: ImportedCluster, imported: ImportedService): string {
  if (isNodeLocal(imported)) return own ? OWN_NODE : "not on nodes of this cluster";
  if (imported.failover === undefined) return ONE_TIER.title;
  return policyTier?.title ?? "in no tier";
}
