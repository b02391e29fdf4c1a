/** What `explain` concludes from the Service that has the name of an import in the same cluster. */
import { nameOf, namespaceOf, type ServiceName } from "../../model/names.ts";
import type { Severity } from "../../model/problems.ts";
import { ATTACH_ANNOTATION } from "../../model/well-known-labels.ts";
import { isForbidden, type Kubectl } from "../kubectl.ts";
import type { Session } from "../operate/session.ts";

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

type LocalService = "absent" | "ordinary" | "attached" | "unknown";

async function readLocalService(kubectl: Kubectl, service: ServiceName): Promise<LocalService> {
  try {
    const found = await kubectl.get("services", nameOf(service), namespaceOf(service));
    if (found === undefined) return "absent";
    return found.metadata.annotations?.[ATTACH_ANNOTATION] === undefined ? "ordinary" : "attached";
  } catch (error) {
    if (isForbidden(error)) return "unknown";
    throw error;
  }
}

/** @param zone the end of the name after `.svc`; empty for a short name such as `cart.shop` */
export async function findNameProblem(
  kubectl: Kubectl,
  service: ServiceName,
  zone: string,
  { isImported, zones: served }: KnownFacts,
): Promise<NameProblem | undefined> {
  const zones = served?.length ? served : [DEFAULT_ZONE];
  const nameIn = (each: string) => `${nameOf(service)}.${namespaceOf(service)}.svc.${each}`;
  if (zones.includes(zone)) {
    if (isImported || (await readLocalService(kubectl, service)) !== "attached") return undefined;
    const message = `${nameIn(zone)} does not resolve: an attached Service has only its usual name, ${nameIn(CLUSTER_ZONE)}`;
    return { severity: "critical", message };
  }
  const importName = `${isImported ? "The name of the import is" : "An import would have the name"} ${nameIn(zones.includes(DEFAULT_ZONE) ? DEFAULT_ZONE : zones[0]!)}`;
  if (zone !== "" && zone !== CLUSTER_ZONE)
    return served === undefined
      ? {
          severity: "info",
          message: `Causeway serves ${nameIn(zone)} only if its setting dns.zones has that zone`,
        }
      : { severity: "warning", message: `Causeway does not serve ${nameIn(zone)}. ${importName}` };

  const local = await readLocalService(kubectl, service);
  if (local === "attached") return undefined;
  const result = {
    absent: `, and this cluster has no Service ${service}, so the name does not resolve`,
    ordinary: ": it is the name of this cluster's own Service, which reaches no other cluster",
    unknown: "",
  }[local];
  const facts = `Causeway does not serve ${nameIn(CLUSTER_ZONE)}${result}. ${importName}. To keep the local name, attach a Service to the import: causeway docs attach`;
  // Users also write the short name for the service itself, without meaning a name in DNS.
  if (zone === "")
    return { severity: "info", message: `Pods complete this name with ${CLUSTER_ZONE}. ${facts}` };
  return { severity: local === "absent" ? "critical" : "warning", message: facts };
}

/** The next step for a service that this cluster neither imports nor exports. */
export async function suggestExport(
  session: Session,
  context: string,
  service: ServiceName,
): Promise<string> {
  return (await readLocalService(session.kubectl(context), service)) === "ordinary"
    ? `Next, export this cluster's Service: ${session.suggest(context, "export", service)}`
    : `If it is not exported yet, name the context of a cluster that has its Service: ${session.suggest("CONTEXT", "export", service)}`;
}
