import type { FailoverPolicy } from "../../../model/failover.ts";
import type { ImportedService } from "../../../model/imported-service.ts";
import { byText, type ClusterId, nameOf, namespaceOf } from "../../../model/names.ts";
import { listText } from "../../../text/printable.ts";
import type { DesiredCondition } from "../../outputs/desired-import-and-service.ts";
import { isNodeLocal } from "../../selection/node-local.ts";
import { activeText } from "../../traffic/failover-text.ts";
import { routesOf } from "../../traffic/routes.ts";
import { type ClusterShare, routesText, sharesOf } from "../../traffic/shares.ts";
import { isServed, whyNotServed } from "../availability.ts";
import {
  type PolicyMember,
  type PolicyWarning,
  warningsForNodeLocal,
  warningsForOptions,
  warningsForProbe,
  warningsForRegions,
  warningsForReturns,
  warningsForShares,
  warningsForStandbys,
  warningsForTiers,
} from "./policy-warnings.ts";
import { hasStandby } from "./standby.ts";

/** The status of a FailoverPolicy, except for times and generations. */
export interface PolicyReport {
  readonly conditions: readonly DesiredCondition[];
  /** Where the traffic of all services goes; empty if the policy applies to none. */
  readonly active: string;
  /** Number of services to which the policy applies. */
  readonly matched: number;
  /** The first {@link MAX_SERVICES} services to which the policy applies, sorted by name. */
  readonly services: readonly ServiceReport[];
}

export interface ServiceReport {
  readonly name: string;
  readonly active: string;
  readonly clusters: readonly ClusterShare[];
}

const MAX_SERVICES = 32;
const MAX_NAMED = 5;

interface ReportInput {
  /** Undefined if the object cannot be read. */
  readonly policy: FailoverPolicy | undefined;
  /** The problems that {@link readFailoverPolicy} found. */
  readonly problems: readonly string[];
  /** All services that the policy could match. */
  readonly services: readonly ImportedService[];
  readonly members: readonly PolicyMember[];
  readonly self: ClusterId;
}

export function reportPolicy({ policy, problems, services, members, self }: ReportInput): PolicyReport {
  if (policy === undefined || problems.length > 0) return reportInvalid(problems);
  const matching = services
    .filter((imported) => appliesTo(policy, imported))
    .sort((a, b) => byText(a.service, b.service));
  const effective = matching.filter((imported) => !isNodeLocal(imported));
  const nodeLocal = warningsForNodeLocal(matching);
  const warnings = [
    ...warningsForReturns(effective),
    ...nodeLocal,
    ...warningsForTiers(policy.rules, effective, members, self),
    ...warningsForRegions(policy.rules, effective, members, self),
    ...warningsForProbe(policy.rules.probe, effective),
    ...warningsForOptions(policy.rules, effective, members, self),
    ...warningsForShares(effective),
    ...warningsForStandbys(effective, members),
  ];
  return {
    conditions: [
      condition("Accepted", "True", warnings[0]?.reason ?? "Accepted", joinWarnings(warnings)),
      conflictingCondition(policy, services),
      effective.length === 0 && nodeLocal.length > 0
        ? condition("InEffect", "False", "NodeLocalTraffic", joinWarnings(nodeLocal))
        : inEffectCondition(policy, effective, services, warnings),
    ],
    active: summarizeActive(effective),
    matched: effective.length,
    services: effective.slice(0, MAX_SERVICES).map((imported) => ({
      name: nameOf(imported.service),
      active: serviceText(imported),
      clusters: sharesOf(routesOf(imported)),
    })),
  };
}

function reportInvalid(problems: readonly string[]): PolicyReport {
  const message = problems.join("; ");
  return {
    conditions: [
      condition("Accepted", "False", "Invalid", message),
      condition("Conflicting", "Unknown", "NotAccepted", ""),
      condition("InEffect", "False", "NotAccepted", `Fix the fields that Accepted names: ${message}`),
    ],
    active: "",
    matched: 0,
    services: [],
  };
}

function condition(
  type: DesiredCondition["type"],
  status: DesiredCondition["status"],
  reason: string,
  message: string,
): DesiredCondition {
  return { type, status, reason, message };
}

function appliesTo({ name, namespace }: FailoverPolicy, { failover, service }: ImportedService): boolean {
  const source = failover?.source;
  return source?.kind === "policy" && source.name === name && namespaceOf(service) === namespace;
}

/** One line, because `status` prints it as the message of a problem. */
function joinWarnings(warnings: readonly PolicyWarning[]): string {
  const messages = warnings.map(({ message }) => message);
  return messages.slice(0, MAX_NAMED).join(". ");
}

function conflictingCondition(
  policy: FailoverPolicy,
  services: readonly ImportedService[],
): DesiredCondition {
  const lost = services.flatMap(({ service, failover }) => {
    const isOlder = failover?.passedOver.some(
      ({ name, because }) => name === policy.name && because === "older",
    );
    return isOlder === true && failover?.source.kind === "policy"
      ? [{ service: nameOf(service), winner: failover.source.name }]
      : [];
  });
  if (lost.length === 0) return condition("Conflicting", "False", "NoConflict", "");
  const winners = [...new Set(lost.map(({ winner }) => winner))].sort(byText);
  const message = `The older FailoverPolicy ${listText(winners, MAX_NAMED)} applies to ${listText(
    lost.map(({ service }) => service),
    MAX_NAMED,
  )}; delete one of them, or let only one match each ServiceImport`;
  return condition("Conflicting", "True", "OlderPolicy", message);
}

/** Creates the condition `InEffect`. It can take the reason of the first warning, so that `kubectl get` shows the warning. */
function inEffectCondition(
  policy: FailoverPolicy,
  effective: readonly ImportedService[],
  services: readonly ImportedService[],
  warnings: readonly PolicyWarning[],
): DesiredCondition {
  const unserved = effective.filter((imported) => !isServed(imported));
  if (unserved.length > 0) {
    const message = [adviceFor(unserved, warnings), ...listServices(unserved, whyNotServed)]
      .join("\n")
      .trim();
    return condition("InEffect", "True", "NothingReady", message);
  }
  const [first] = warnings;
  if (effective.length > 0) {
    const alone = first === undefined ? effective.filter((imported) => !hasStandby(imported)) : [];
    const names = listText(
      alone.map(({ service }) => nameOf(service)),
      MAX_NAMED,
    );
    const lines = [
      ...(first ? [first.message] : []),
      ...listServices(effective, serviceText),
      ...(alone.length === 0 ? [] : [`No other cluster can take over ${names}`]),
    ];
    return condition("InEffect", "True", first?.reason ?? "InEffect", lines.join("\n"));
  }
  const isPassedOver = services.some(({ failover }) =>
    failover?.passedOver.some(({ name }) => name === policy.name),
  );
  if (isPassedOver) {
    const message =
      "Other FailoverPolicies apply to everything that this one matches: older ones, or ones that name the ServiceImport";
    return condition("InEffect", "False", "OtherPolicy", message);
  }
  const { target, namespace } = policy;
  const message =
    target.kind === "import"
      ? `There is no ServiceImport ${nameOf(target.service)} in namespace ${namespace}: no cluster exports it, or targetRef.name is misspelt`
      : `No ServiceImport in namespace ${namespace} has the labels of targetRef.selector. An import does not get the labels of its Service: list them in spec.exportedLabels of the ServiceExport`;
  return condition("InEffect", "False", "NoServiceImport", message);
}

/** Says what to do if the policy excludes clusters with ready endpoints. Empty if the policy excludes none. */
function adviceFor(unserved: readonly ImportedService[], warnings: readonly PolicyWarning[]): string {
  const isExcluded = unserved
    .flatMap(({ clusters }) => clusters)
    .some(
      ({ policyTier, eligibility, endpoints }) =>
        policyTier === undefined &&
        eligibility?.kind !== "notPrimary" &&
        endpoints.some((each) => each.endpoint.ready),
    );
  if (!isExcluded) return "";
  return warnings.find(({ reason }) => EMPTY_TIERS.has(reason))?.message ?? "Add a tier, or set after: Rest";
}

const EMPTY_TIERS: ReadonlySet<PolicyWarning["reason"]> = new Set([
  "UnknownCluster",
  "UnknownRegion",
  "RegionMissing",
  "NoMemberSelected",
]);

function listServices(
  services: readonly ImportedService[],
  textOf: (imported: ImportedService) => string,
): readonly string[] {
  return services.slice(0, MAX_NAMED).map((imported) => `${nameOf(imported.service)}: ${textOf(imported)}`);
}

/** Where the traffic of a service goes, and why. */
export function serviceText(imported: ImportedService): string {
  return routesText(imported, routesOf(imported));
}

function summarizeActive(services: readonly ImportedService[]): string {
  const texts = services.flatMap((imported) =>
    isServed(imported) ? routesOf(imported).map(activeText) : ["nothing"],
  );
  const different = [...new Set(texts)].sort(byText);
  return different.length > 1 && services.length > 1
    ? `${services.length} services: ${listText(different, MAX_NAMED)}`
    : listText(different, MAX_NAMED);
}
