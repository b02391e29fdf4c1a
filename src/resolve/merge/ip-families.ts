import type { ImportedService } from "../../model/imported-service.ts";
import type { ClusterId } from "../../model/names.ts";
import { familyOf } from "../../model/network/address.ts";
import type { IpFamily, ServiceRecord, ServiceType } from "../../model/record.ts";
import type { Exporter } from "./precedence.ts";

interface MergedFamilies {
  readonly ipFamilies: readonly IpFamily[];
  readonly ips: readonly string[];
  /** Whether clients reach different endpoints over IPv4 and IPv6, because not all exporters have the same families. */
  readonly conflict: boolean;
  readonly problem?: NonNullable<ImportedService["problem"]>;
}

/**
 * Selects the IP families and the ClusterSet IPs of an import.
 * - A new import has the families that all exporters have, so that each ClusterSet IP reaches all endpoints.
 * - An existing import keeps a family while the oldest export has it: a new exporter must not remove an IP that is in use.
 * - If the first two rules select no family for which a ClusterIP exists, the import uses the families of one export: the oldest
 *   export that has the family of a ClusterIP.
 * @param exporters in order of precedence
 * @param clusterIps the ClusterIPs of the derived Service, which is the local Service that provides the ClusterSet IPs
 * @param inUse families of the existing import
 * @see KEP-1645, "Exporting Services", on ipFamilies
 */
export function mergeFamilies(
  exporters: readonly Exporter[],
  type: ServiceType,
  clusterIps: readonly string[],
  inUse: readonly IpFamily[] = [],
): MergedFamilies {
  const oldest = familiesOf(exporters[0]!);
  const kept = oldest.filter((family) => inUse.includes(family) || isCommon(family, exporters));
  const wanted = kept.length === 0 ? oldest : kept.slice();
  const conflict = !wanted.every((family) => isCommon(family, exporters));
  if (type === "Headless") return { ipFamilies: wanted, ips: [], conflict: !areEqual(exporters) };
  if (clusterIps.length === 0) return { ipFamilies: wanted, ips: [], conflict, problem: pending };
  for (const families of [wanted, ...exporters.map(familiesOf)]) {
    // `slice` saves memory: V8 reserves extra space in the result of `filter`, but not in a copy.
    const ips = clusterIps.filter((ip) => families.includes(familyOf(ip))).slice();
    if (ips.length > 0) return { ipFamilies: ips.map(familyOf), ips, conflict };
  }
  return { ipFamilies: [], ips: [], conflict, problem: notSupported(wanted, clusterIps.map(familyOf)) };
}

interface FamilyLoss {
  readonly family: IpFamily;
  readonly by: ClusterId;
  readonly message: string;
}

/** Finds a family that an import lost because an exporter does not have it. */
export function findFamilyLoss(before: ImportedService, after: ImportedService): FamilyLoss | undefined {
  if (after.type === "Headless" || before.ips.length === 0 || after.ips.length === 0) return undefined;
  const family = before.ipFamilies.find((each) => !after.ipFamilies.includes(each));
  const by = family && findExporterWithout(after, family);
  return by && { family, by, message: familyGapsText(after) };
}

/**
 * Returns a message that names the exported IP families that the import lacks. The message also names one cluster that gets no
 * traffic because it has none of the import's families. Usually the message is empty.
 */
export function familyGapsText({ type, ipFamilies, clusters }: ImportedService): string {
  if (type === "Headless") return "";
  const offered = new Set(clusters.flatMap(({ record }) => record.ipFamilies));
  const gaps = [...offered]
    .filter((family) => !ipFamilies.includes(family))
    .flatMap((family) => {
      const by = findExporterWithout({ clusters }, family);
      return by === undefined
        ? []
        : `${family} is left out, because cluster ${by} exports the service without it`;
    });
  const unreached = clusters.find(
    ({ record }) =>
      record.ipFamilies.length > 0 && !record.ipFamilies.some((each) => ipFamilies.includes(each)),
  );
  if (unreached !== undefined)
    gaps.push(
      `cluster ${unreached.cluster} is not reached, because it exports the service without ${ipFamilies.join(" and ")}`,
    );
  return gaps.join("; ");
}

function findExporterWithout(
  { clusters }: Pick<ImportedService, "clusters">,
  family: IpFamily,
): ClusterId | undefined {
  return clusters.find(({ record: { ipFamilies } }) => ipFamilies.length > 0 && !ipFamilies.includes(family))
    ?.cluster;
}

const pending = {
  reason: "Pending",
  message: "Waiting for the API server to give the derived Service its ClusterIPs",
} as const;

function notSupported(
  wanted: readonly IpFamily[],
  have: readonly IpFamily[],
): NonNullable<ImportedService["problem"]> {
  return {
    reason: "IPFamilyNotSupported",
    message: `The exporters offer ${wanted.join(" and ")}, this cluster has ClusterIPs of ${have.join(" and ")} only`,
  };
}

function isCommon(family: IpFamily, exporters: readonly Exporter[]): boolean {
  return exporters.every((exporter) => familiesOf(exporter).includes(family));
}

function areEqual(exporters: readonly Exporter[]): boolean {
  const records = exporters
    .map(({ state }) => state.record)
    .filter(({ ipFamilies }) => ipFamilies.length > 0);
  return records.every((record) => hasSameFamilies(records[0]!, record));
}

export function hasSameFamilies({ ipFamilies: a }: ServiceRecord, { ipFamilies: b }: ServiceRecord): boolean {
  return a.length === b.length && a.every((family) => b.includes(family));
}

/** An exporter that reports no families counts as having both. */
function familiesOf({ state }: Exporter): readonly IpFamily[] {
  const { ipFamilies } = state.record;
  return ipFamilies.length > 0 ? ipFamilies : ["IPv4", "IPv6"];
}
