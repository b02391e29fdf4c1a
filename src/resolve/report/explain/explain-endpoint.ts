import { isDemoted, MAX_LEFT_OUT_RATIO } from "../../../model/failover.ts";
import type {
  EndpointFailure,
  ImportedCluster,
  ImportedEndpoint,
  ImportedService,
} from "../../../model/imported-service.ts";
import { hasFamily } from "../../../model/imported-service.ts";
import type { ClusterId } from "../../../model/names.ts";
import { hostNameOf } from "../../../model/pods.ts";
import { primaryOf } from "../../../model/term.ts";
import { isNodeLocal, NODE_LOCAL } from "../../selection/node-local.ts";
import { eligibilityText, FAILURE_TEXTS, percent, reasonText } from "../../traffic/failover-text.ts";
import { followsHints, partOf, routesOf } from "../../traffic/routes.ts";
import { whyKept } from "../failed-in-use.ts";

type Decision = "chosen" | "reserve" | "last resort" | "left out";

export interface ExplainedEndpoint {
  readonly address: string;
  /** The address in its own cluster. Present only if `address` is translated. */
  readonly originalAddress?: string;
  /** Present if other endpoints of the cluster have the same address, as pods with `hostNetwork` do. */
  readonly ports?: readonly number[];
  readonly zone?: string;
  /** Only in a headless service. */
  readonly hostname?: string | undefined;
  /** Present like `hostname`. `publishNotReadyAddresses` does not change it. `failed` is the result of a check. */
  readonly condition?: "ready" | "not ready" | "terminating" | "failed";
  readonly decision: Decision;
  readonly because: string;
}

interface EndpointUse {
  /** Whether it receives the traffic of at least one port. */
  readonly isChosen: boolean;
  /** Whether it is offered for the case that no endpoint is ready. */
  readonly isOffered: boolean;
  /** Present if such an offer works only while a daemon runs. */
  readonly reserveLimit: string | undefined;
}

/** What matters to clients that connect to this pod by its name. */
export function describePod({
  endpoint,
  failure = "recovering",
  isHeld,
}: ImportedEndpoint): Pick<ExplainedEndpoint, "hostname" | "condition"> {
  const { ready, serving, terminating } = endpoint;
  const hostname = hostNameOf(endpoint);
  if (failure !== "recovering" && !isHeld) return { hostname, condition: "failed" };
  if (terminating) return { hostname, condition: "terminating" };
  return { hostname, condition: ready && serving ? "ready" : "not ready" };
}

/** Says whether one endpoint gets traffic, and why. */
export function explainEndpoint(
  imported: ImportedService,
  cluster: ImportedCluster,
  explained: ImportedEndpoint,
  { isChosen, isOffered, reserveLimit }: EndpointUse,
): Pick<ExplainedEndpoint, "decision" | "because"> {
  const { endpoint, listed, ports, failure, failedPorts } = explained;
  const { type, failover } = imported;
  const name = cluster.cluster;
  const leftOut = (because: string) => ({ decision: "left out", because }) as const;
  const srvNote = type === "Headless" && !listed ? "; only SRV records name it" : "";
  const chosen = (because: string) => ({ decision: "chosen", because: because + srvNote }) as const;
  const demoted = (because: string) =>
    ({ decision: isOffered ? "last resort" : "left out", because }) as const;
  if (!endpoint.ready) {
    const because = `${name} reports it as ${endpoint.terminating ? "terminating" : "not ready"}`;
    return type === "ClusterSetIP" ? demoted(because) : leftOut(because);
  }
  if (type === "ClusterSetIP" && ports.length === 0) return leftOut("it has none of the import's ports");
  if (!hasFamily(imported, endpoint))
    return leftOut(
      `the import does not use ${endpoint.family}, only ${imported.ipFamilies.join(", ") || "none"}`,
    );
  if (isNodeLocal(imported) && !cluster.own)
    return leftOut(`none of its pods runs on a node of this cluster (${NODE_LOCAL})`);
  const state = eligibilityText(cluster.eligibility);
  const eligibilityNote = state === "" ? undefined : `${name} ${state}`;
  if (endpoint.isNodeDown) {
    const node = `its node${endpoint.node === undefined ? "" : ` ${endpoint.node}`}`;
    const because = explained.isHeld
      ? `${node} has failed recently, and waits for the hold`
      : `${name} reports that ${node} does not respond`;
    return isChosen ? chosen(`no other endpoint can take over, although ${because}`) : demoted(because);
  }
  const kept = isChosen && cluster.keptFailures?.find(({ address }) => address === endpoint.address);
  if (kept) {
    const at = kept.port === undefined ? "" : `at port ${kept.port} `;
    return chosen(`${at}it ${FAILURE_TEXTS[kept.cause][0]}, but ${whyKept(imported)}`);
  }
  if (failure !== undefined && failure !== "probeFailed" && !(isChosen && failure === "silent")) {
    const because = `it ${FAILURE_TEXTS[failure][0]}`;
    return isChosen ? chosen(`no other endpoint can take over, although ${because}`) : demoted(because);
  }
  if (isChosen && failedPorts !== undefined) {
    const texts = failedPorts.map((each) => `at port ${each.port} it ${FAILURE_TEXTS[each.failure][0]}`);
    return chosen(`${name} reports it as ready, but ${texts.join(", and ")}`);
  }
  if (
    isChosen &&
    followsHints(imported) &&
    !routesOf(imported).some((route) => partOf([route], name)?.chosen)
  )
    return chosen("only for clients that ignore topology hints");
  if (isChosen && !endpoint.serving && eligibilityNote === undefined && failure === undefined)
    return chosen(`it is not ready, but its Service in ${name} has publishNotReadyAddresses`);
  if (isChosen) return chosen(whyChosen(imported, cluster, eligibilityNote, failure));
  if (eligibilityNote !== undefined) return demoted(eligibilityNote);
  if (failure !== undefined)
    return demoted(`it failed ${failover?.rules.probe?.failures} successive probes from this cluster`);
  const tooSmall = whyTooSmall(imported, name);
  if (!isOffered) return leftOut(tooSmall ?? whyIdle(imported, cluster));
  const because =
    reserveLimit === undefined
      ? "used automatically if no chosen endpoint is ready"
      : `used if no chosen endpoint is ready; ${reserveLimit}`;
  return { decision: "reserve", because: tooSmall === undefined ? because : `${tooSmall}; ${because}` };
}

function whyTooSmall(imported: ImportedService, name: ClusterId): string | undefined {
  const part = routesOf(imported)
    .map((route) => partOf([route], name))
    .find((each) => each?.because === "shareTooSmall" || each?.because === "returning");
  return part && reasonText(imported, part);
}

function whyChosen(
  imported: ImportedService,
  { cluster }: ImportedCluster,
  eligibilityNote: string | undefined,
  failure: EndpointFailure | undefined,
): string {
  if (eligibilityNote !== undefined) {
    const isLastResort = isNodeLocal(imported) || isDemoted(partOf(routesOf(imported), cluster)!);
    if (!isLastResort) return eligibilityNote;
    if (primaryOf(imported.terms?.followed) === cluster)
      return `only the primary is used, although ${eligibilityNote}`;
    const others = isNodeLocal(imported) ? "no other cluster can take over" : "too few others are ready";
    return `${others}, although ${eligibilityNote}`;
  }
  if (failure === undefined) return `${cluster} reports it as ready`;
  const maxPercent = percent(imported.failover?.rules.probe?.maxLeftOutRatio ?? MAX_LEFT_OUT_RATIO);
  return `it ${FAILURE_TEXTS[failure][0]}, but at most ${maxPercent} % of the ready endpoints of ${cluster} are left out for that`;
}

function whyIdle(imported: ImportedService, { policyTier, cluster, weight }: ImportedCluster): string {
  const { failover, type } = imported;
  if (failover !== undefined && policyTier === undefined) return `the policy has no tier for ${cluster}`;
  if (weight === 0) return `${cluster} has weight 0`;
  const part = partOf(routesOf(imported), cluster);
  if (part?.because === "belowMinReady") return reasonText(imported, part);
  if (type === "Headless") {
    const tier = routesOf(imported)
      .flatMap(({ tiers }) => tiers)
      .find(({ index }) => index === policyTier?.index);
    return tier?.reachedRatio
      ? "the name has only some addresses of its tier, to keep the shares of the policy"
      : "the name has only the addresses of the tiers that receive traffic";
  }
  return failover?.rules.reserve.from === "none"
    ? "nearer endpoints receive the traffic, and the policy has no reserve"
    : "nearer endpoints receive the traffic or are the reserve";
}
