import type { Gossip } from "../../gossip/driver.ts";
import type { Informers } from "../../kubernetes/informer/informers.ts";
import type { ClusterId, ServiceName } from "../../model/names.ts";
import type { Absence } from "../../resolve/moves/service-causes.ts";
import type { ImportGrants } from "../../trust/import-grants.ts";

/**
 * Finds out why the export of a cluster has just disappeared from an import.
 * @returns undefined if that is not known
 */
export function whyAbsent(
  service: ServiceName,
  cluster: ClusterId,
  grants: Pick<ImportGrants, "notGrantedFrom" | "excludedFrom">,
  view: Pick<Gossip["view"], "members"> | undefined,
  { exports, services }: Pick<Informers, "exports" | "services">,
): Absence | undefined {
  if (grants.notGrantedFrom(service).includes(cluster)) return "notGranted";
  if (grants.excludedFrom(service).some((each) => each.cluster === cluster)) return "overLimit";
  const member = view?.members().find((each) => each.cluster === cluster);
  if (member?.self && exports.get(service) !== undefined)
    return services.get(service) === undefined ? "noService" : undefined;
  if (member?.self) return "deleted";
  if (member?.verdict === "revoked" || member?.verdict === "left") return member.verdict;
  // A limit of the store can withhold any export of a member.
  return member === undefined || member.withheld?.length ? undefined : "deleted";
}
