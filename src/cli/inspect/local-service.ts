/** What `explain` concludes from the Service that has the name of an import in the same cluster. */
import { nameOf, namespaceOf, type ServiceName } from "../../model/names.ts";
import type { Severity } from "../../model/problems.ts";
import { ATTACH_ANNOTATION } from "../../model/well-known-labels.ts";
import { CLI_COMMAND } from "../../runtime/command-names.ts";
import { fields, text } from "../../text/json.ts";
import { zoneOf } from "../common/flags.ts";
import type { Session } from "../common/session.ts";
import { isForbidden, type Kubectl } from "../kubectl.ts";

/** The zone of Kubernetes' own names, unless the cluster's administrator has changed it. */
const CLUSTER_ZONE = "cluster.local";
const DEFAULT_ZONE = "clusterset.local";

/** Says that the user has given a DNS name that is not that of the import. The field names are a public interface. */
export interface NameProblem {
  readonly severity: Severity;
  readonly message: string;
}

/** What Causeway knows about a service in one cluster. */
export interface KnownFacts {
  readonly isImported: boolean;
  /** Whether the cluster has a ServiceExport or an attached Service of that name. */
  readonly isLocal: boolean;
  /** The zones of the daemon. Absent if the user may not query it. */
  readonly zones?: readonly string[];
}

/** An `alias` has the type ExternalName. */
type LocalService =
  | { readonly kind: "absent" | "ordinary" | "attached" | "unknown" }
  | { readonly kind: "alias"; readonly target: string };

async function readLocalService(kubectl: Kubectl, service: ServiceName): Promise<LocalService> {
  try {
    const found = await kubectl.get("services", nameOf(service), namespaceOf(service));
    if (found === undefined) return { kind: "absent" };
    const { type, externalName } = fields(found.spec);
    if (type === "ExternalName") return { kind: "alias", target: text(externalName).replace(/\.$/, "") };
    return { kind: found.metadata.annotations?.[ATTACH_ANNOTATION] === undefined ? "ordinary" : "attached" };
  } catch (error) {
    if (isForbidden(error)) return { kind: "unknown" };
    throw error;
  }
}

function zonesOf({ zones }: KnownFacts): readonly string[] {
  return zones?.length ? zones : [DEFAULT_ZONE];
}

/** @param zone the end of the name after `.svc`; empty for a short name such as `cart.shop` */
export async function findNameProblem(
  kubectl: Kubectl,
  service: ServiceName,
  zone: string,
  known: KnownFacts,
): Promise<NameProblem | undefined> {
  const { isImported } = known;
  const zones = zonesOf(known);
  const nameIn = (each: string) => `${nameOf(service)}.${namespaceOf(service)}.svc.${each}`;
  if (zones.includes(zone)) {
    if (isImported || (await readLocalService(kubectl, service)).kind !== "attached") return undefined;
    const message = `${nameIn(zone)} does not resolve: an attached Service has only its usual name, ${nameIn(CLUSTER_ZONE)}`;
    return { severity: "critical", message };
  }
  const importName = `${isImported ? "The name of the import is" : "An import would have the name"} ${nameIn(zones.includes(DEFAULT_ZONE) ? DEFAULT_ZONE : zones[0]!)}`;
  const local = await readLocalService(kubectl, service);
  if (zone !== "" && zone !== CLUSTER_ZONE) {
    if (local.kind === "attached")
      return {
        severity: "info",
        message: `${nameIn(zone)} reaches the attached Service only if this cluster's domain is ${zone}`,
      };
    return known.zones === undefined
      ? {
          severity: "info",
          message: `Causeway serves ${nameIn(zone)} only if its setting dns.zones has that zone`,
        }
      : { severity: "warning", message: `Causeway does not serve ${nameIn(zone)}. ${importName}` };
  }

  if (local.kind === "attached") return undefined;
  if (local.kind === "alias") {
    const isForImport = zones.map(nameIn).includes(local.target);
    const message = `${nameIn(CLUSTER_ZONE)} is an alias for ${local.target}: its Service has the type ExternalName`;
    return { severity: isForImport || zone === "" ? "info" : "warning", message };
  }
  const result = {
    absent: `, and this cluster has no Service ${service}, so the name does not resolve`,
    ordinary: ": it is the name of this cluster's own Service, which reaches no other cluster",
    unknown: "",
  }[local.kind];
  const facts = `Causeway does not serve ${nameIn(CLUSTER_ZONE)}${result}. ${importName}. To keep the local name, attach a Service to the import: ${CLI_COMMAND} docs services`;
  // Users also write the short name for the service itself, without meaning a name in DNS.
  if (zone === "")
    return { severity: "info", message: `Pods complete this name with ${CLUSTER_ZONE}. ${facts}` };
  return { severity: local.kind === "absent" ? "critical" : "warning", message: facts };
}

/** The next step for a service that this cluster neither imports nor exports. */
export async function suggestNextStep(
  session: Session,
  context: string,
  service: ServiceName,
  known: KnownFacts,
): Promise<string> {
  const local = await readLocalService(session.kubectl(context), service);
  const isAliasForOther =
    local.kind === "alias" &&
    zonesOf(known).includes(zoneOf(local.target) ?? "") &&
    !local.target.startsWith(`${nameOf(service)}.${namespaceOf(service)}.`);
  if (isAliasForOther) return `Next, follow the alias: ${session.suggest(context, "explain", local.target)}`;
  return local.kind === "ordinary"
    ? `Next, export this cluster's Service: ${session.suggest(context, "export", service)}`
    : `If it is not exported yet, name the context of a cluster that has its Service: ${session.suggest("CONTEXT", "export", service)}`;
}
