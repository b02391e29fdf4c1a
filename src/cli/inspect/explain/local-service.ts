/** What `explain` concludes from the Service that has the name of an import in the same cluster. */

import { CLI_COMMAND } from "../../../config/command-names.ts";
import { parseAttachMode } from "../../../model/attached-service.ts";
import { isDnsLabel, nameOf, namespaceOf, type ServiceName } from "../../../model/names.ts";
import { ATTACH_MODE_ANNOTATION } from "../../../model/well-known-labels.ts";
import type { Service } from "../../../setup/object-types.ts";
import { fields, text } from "../../../text/json.ts";
import { readAttachedImports } from "../../common/attached-import.ts";
import { CLUSTER_ZONE, formatName, readingsOf } from "../../common/client-name.ts";
import { findSwapped } from "../../common/names.ts";
import type { Session } from "../../common/session.ts";
import type { Kubectl } from "../../kubectl.ts";
import { matchDomain } from "./cluster-domain.ts";
import {
  checkServedName,
  chooseZone,
  type ExplainedName,
  type KnownFacts,
  type NameProblem,
  workingNamesText,
  zonesOf,
} from "./explained-name.ts";
import { checkPodName } from "./pod-name.ts";

/** An `alias` has the type ExternalName. A `headless` Service is not attached. */
type LocalService =
  | { readonly kind: "absent" | "ordinary" | "headless" | "unknown" }
  | { readonly kind: "attached"; readonly listsAllPods: boolean }
  | { readonly kind: "alias"; readonly target: string };

async function readLocalService(
  { api }: Kubectl,
  service: ServiceName,
  { explanation }: KnownFacts,
): Promise<LocalService> {
  const importOf = async (found: Service): Promise<string | undefined> => {
    const imported = (await readAttachedImports(api, namespaceOf(service)))(found);
    // While no other cluster exports the service, no slice shows that `true` has attached it.
    const isAttached = explanation?.attached?.some((each) => each.service === service && each.attached);
    return imported ?? (isAttached ? nameOf(service) : undefined);
  };
  const reading = api
    .get("Service", nameOf(service), namespaceOf(service))
    .then(async (found) => classifyService(found, found && (await importOf(found))));
  return (await api.unlessForbidden(reading, "its local name is not checked")) ?? { kind: "unknown" };
}

function classifyService(found: Service | undefined, imported: string | undefined): LocalService {
  if (found === undefined) return { kind: "absent" };
  const { type, externalName, clusterIP } = fields(found.spec);
  if (type === "ExternalName") return { kind: "alias", target: text(externalName).replace(/\.$/, "") };
  const written = found.metadata.annotations?.[ATTACH_MODE_ANNOTATION] ?? "";
  const [isHeadless, mode] = [clusterIP === "None", parseAttachMode(written)];
  if (isHeadless && (imported === undefined || mode === undefined)) return { kind: "headless" };
  if (imported === undefined) return { kind: "ordinary" };
  return { kind: "attached", listsAllPods: isHeadless && mode === "all-pods" };
}

export async function findNameProblem(
  kubectl: Kubectl,
  name: ExplainedName,
  known: KnownFacts,
): Promise<NameProblem | undefined> {
  const { host, service, zone, hasSvc } = name;
  const outside = known.explanation?.outside;
  if (host === outside?.name)
    return outside.exists
      ? undefined
      : {
          severity: "critical",
          message: `${host} does not resolve: the setting outside.namespaces lacks its namespace`,
        };
  if (!hasSvc && zone !== "")
    return {
      severity: "critical",
      message: `Causeway does not serve ${host}. ${workingNamesText(name, known)}`,
    };
  const isServedZone = zonesOf(known).includes(zone);
  if (isServedZone && known.imported) return checkServedName(name, known);
  const local = await readLocalService(kubectl, service, known);
  if (findMeantService(service, local, known) !== undefined) return undefined;
  if (!isServedZone) return checkUnservedName(kubectl, name, local, known);
  if (local.kind !== "attached") return undefined;
  const message = `${host} does not resolve: an attached Service has only its usual name, ${formatName(service, known.clusterDomain ?? CLUSTER_ZONE)}`;
  return { severity: "critical", message };
}

/** For a short name, or one outside the daemon's zones. */
async function checkUnservedName(
  kubectl: Kubectl,
  name: ExplainedName,
  local: LocalService,
  known: KnownFacts,
): Promise<NameProblem | undefined> {
  const { host, service, prefix, zone } = name;
  const match = zone === "" ? ({ kind: "own" } as const) : await matchDomain(kubectl, zone, known);
  if (match.kind === "other" && (local.kind === "attached" || zone === CLUSTER_ZONE)) {
    const result = match.isCertain
      ? "does not resolve"
      : `resolves only if the cluster's DNS also serves ${zone}`;
    const instead =
      local.kind === "attached"
        ? `The name of the attached Service is ${formatName(service, match.domain)}`
        : workingNamesText(name, known);
    const message = `${host} ${result}, because this cluster's domain is ${match.domain}. ${instead}`;
    return { severity: match.isCertain ? "critical" : "warning", message };
  }
  if (match.kind !== "own" && zone !== CLUSTER_ZONE) return checkOtherZone(name, local, known);
  const domain = zone || (known.clusterDomain ?? CLUSTER_ZONE);
  if (local.kind === "attached" && local.listsAllPods && isDnsLabel(prefix))
    return checkPodName(kubectl, name, domain, known);
  const problem = checkLocalName(name, domain, local, known);
  const couldNotCheck = match.kind === "unknown" && known.zones === undefined;
  return problem ?? (couldNotCheck ? checkOtherZone(name, local, known) : undefined);
}

function checkOtherZone(name: ExplainedName, local: LocalService, known: KnownFacts): NameProblem {
  const { host, zone } = name;
  if (local.kind === "attached")
    return {
      severity: "info",
      message: `${host} reaches the attached Service only if this cluster's domain is ${zone}`,
    };
  return known.zones === undefined
    ? { severity: "info", message: `Causeway serves ${host} only if its setting dns.zones has that zone` }
    : { severity: "warning", message: `Causeway does not serve ${host}. ${workingNamesText(name, known)}` };
}

/** For a name in the cluster's domain, or a short one. */
function checkLocalName(
  name: ExplainedName,
  domain: string,
  local: LocalService,
  known: KnownFacts,
): NameProblem | undefined {
  const { service, prefix, zone } = name;
  if (local.kind === "attached" && (prefix === "" || prefix.startsWith("_"))) return undefined;
  const fullName = formatName(service, domain, prefix);
  if (local.kind === "alias" && prefix === "") {
    const isForImport = zonesOf(known).some((each) => formatName(service, each) === local.target);
    const message = `${fullName} is an alias for ${local.target}: its Service has the type ExternalName`;
    return { severity: isForImport || zone === "" ? "info" : "warning", message };
  }
  const ofOwnService = `: it is ${prefix === "" ? "the" : "a"} name of this cluster's own Service, which reaches no other cluster`;
  const results: Partial<Record<LocalService["kind"], string>> = {
    absent: `, and this cluster has no Service ${service}, so the name does not resolve`,
    ordinary: ofOwnService,
    headless: ofOwnService,
  };
  const advice = adviceToAttach(name, local, known);
  const sentences = [
    ...(zone === "" ? [`Pods complete this name with ${domain}`] : []),
    `Causeway does not serve ${fullName}${results[local.kind] ?? ""}`,
    workingNamesText(name, known),
    ...(advice ? [advice] : []),
  ];
  const message = sentences.join(". ");
  // Users also write the short name for the service itself, without meaning a name in DNS.
  if (zone === "" && prefix === "") return { severity: "info", message };
  return { severity: local.kind === "absent" ? "critical" : "warning", message };
}

function adviceToAttach(
  { prefix }: ExplainedName,
  local: LocalService,
  known: KnownFacts,
): string | undefined {
  const isImportHeadless = known.imported?.type === "Headless";
  if (local.kind === "attached")
    return isImportHeadless && !local.listsAllPods
      ? `Remote pods keep their names only in a headless Service with ${ATTACH_MODE_ANNOTATION}=all-pods, which declares that the pods of all clusters are one set: ${CLI_COMMAND} docs move`
      : undefined;
  if (local.kind === "headless" || (local.kind !== "ordinary" && isImportHeadless))
    return `To keep the local names, attach a headless Service with ${ATTACH_MODE_ANNOTATION}: ${CLI_COMMAND} docs move`;
  return prefix === ""
    ? `To keep the local name, attach a Service to the import: ${CLI_COMMAND} docs services`
    : undefined;
}

/** The service with name and namespace swapped, if only that one exists. */
function findMeantService(
  service: ServiceName,
  local: LocalService,
  { services = [] }: KnownFacts,
): ServiceName | undefined {
  const isMissing = !services.includes(service) && (local.kind === "absent" || local.kind === "unknown");
  return isMissing ? findSwapped(service, services) : undefined;
}

/** The next step for a service that this cluster neither imports nor exports. */
export async function suggestNextStep(
  session: Session,
  context: string,
  service: ServiceName,
  known: KnownFacts,
): Promise<string> {
  const local = await readLocalService(session.kubectl(context), service, known);
  const meant = findMeantService(service, local, known);
  if (meant !== undefined)
    return `Next, swap the name and the namespace: ${session.suggest(context, "explain", formatName(meant, chooseZone(known)))}`;
  const isAliasForOther =
    local.kind === "alias" &&
    readingsOf(local.target).some((each) => zonesOf(known).includes(each.zone) && each.service !== service);
  if (isAliasForOther) return `Next, follow the alias: ${session.suggest(context, "explain", local.target)}`;
  return local.kind === "ordinary" || local.kind === "headless"
    ? `Next, export this cluster's Service: ${session.suggest(context, "export", service)}`
    : `If it is not exported yet, name the context of a cluster that has its Service: ${session.suggest("CONTEXT", "export", service)}`;
}
