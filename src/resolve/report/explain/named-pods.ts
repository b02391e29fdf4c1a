/** What `explain` says about single pods of a headless service. Clients that use a pod's name follow no policy, drain or failover. */
import { isInContact } from "../../../model/member.ts";
import type { Severity } from "../../../model/problems.ts";
import type { ExplainedCluster, Explanation } from "./explain.ts";
import type { ExplainedEndpoint } from "./explain-endpoint.ts";

const MAX_ROWS = 20;

/** The addresses that one name has. */
export interface NamedPod {
  readonly cluster: ExplainedCluster;
  readonly endpoints: readonly ExplainedEndpoint[];
}

/**
 * @param clusterId undefined for any cluster
 * @returns undefined unless the service is headless, and has such endpoints
 */
export function findNamedPod(
  explanation: Explanation | undefined,
  clusterId: string | undefined,
  isMeant: (endpoint: ExplainedEndpoint) => boolean,
): NamedPod | undefined {
  if (explanation?.type !== "Headless") return undefined;
  const cluster = explanation.clusters.find(
    (each) => each.cluster === (clusterId ?? each.cluster) && each.endpoints.some(isMeant),
  );
  return cluster && { cluster, endpoints: cluster.endpoints.filter(isMeant) };
}

export function stateOfPod({ cluster, endpoints }: NamedPod): { severity: Severity; text: string } {
  const { condition } = endpoints.find((each) => each.condition !== "ready") ?? endpoints[0]!;
  const isCurrent = isInContact(cluster);
  const isCutOff = cluster.path?.state === "broken";
  const texts = [
    condition === undefined ? "readiness unknown" : `${isCurrent ? "" : "last known as "}${condition}`,
    ...(isCutOff ? [`the path to ${cluster.cluster} is broken`] : []),
    ...(isCurrent ? [] : [`${cluster.cluster} is ${cluster.verdict}, so the address may be out of date`]),
  ];
  const isInDoubt = !isCurrent || (condition ?? "ready") !== "ready";
  const severity = isCutOff || condition === "failed" ? "critical" : isInDoubt ? "warning" : "info";
  return { severity, text: texts.join("; ") };
}

/** A table of the pods that have host names. If there are too many, those that work are left out first. */
export function namedPodLines({ clusters }: Explanation): readonly string[] {
  const rows = clusters.flatMap((cluster) => {
    const named = cluster.endpoints.filter(({ hostname }) => hostname !== undefined);
    return Array.from(
      Map.groupBy(named, ({ hostname }) => hostname),
      ([hostname, endpoints]) => ({
        name: `${hostname}.${cluster.cluster}`,
        addresses: endpoints.map(({ address }) => address).join(", "),
        ...stateOfPod({ cluster, endpoints }),
      }),
    );
  });
  if (rows.length === 0) return [];
  const shown = rows
    .sort((a, b) => Number(a.severity === "info") - Number(b.severity === "info"))
    .slice(0, MAX_ROWS)
    .sort((a, b) => a.name.localeCompare(b.name, "en", { numeric: true }));
  const table = [{ name: "NAMED POD", addresses: "ADDRESS", text: "STATE" }, ...shown];
  const widthOf = (column: "name" | "addresses") => Math.max(...table.map((row) => row[column].length));
  const [names, addresses] = [widthOf("name"), widthOf("addresses")];
  return [
    "",
    ...table.map((row) => `${row.name.padEnd(names)}  ${row.addresses.padEnd(addresses)}  ${row.text}`),
    ...(rows.length > shown.length ? [`and ${rows.length - shown.length} more`] : []),
  ];
}
