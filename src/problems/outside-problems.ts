import type { ImportedService } from "../model/imported-service.ts";
import { namespaceOf } from "../model/names.ts";
import { listText } from "../text/printable.ts";
import { type Problem, problemOf } from "./problem.ts";

/** The name server of the zone for clients outside the clusters. The fields appear in /status. */
export interface OutsideFacts {
  readonly zone: string;
  readonly nameServers: readonly string[];
  readonly listening: readonly string[];
  readonly synced: boolean;
  /** Whether every member has sent its exports since the start. Until then, unknown names get SERVFAIL. */
  readonly complete: boolean;
  /** Number of services with a name in the zone. */
  readonly names: number;
  /** Number of replies by response code, including those to the daemon's own queries. */
  readonly queries: Readonly<Record<string, number>>;
  /** Number of packets without a reply, by reason. */
  readonly dropped: Readonly<Record<string, number>>;
  readonly selfCheck: { readonly ok: boolean; readonly message: string };
}

export function outsideServerProblems(facts: OutsideFacts | undefined): readonly Problem[] {
  if (facts === undefined || facts.selfCheck.ok) return [];
  const message = `This name server does not answer its own queries, so outside clients depend on the others. ${facts.selfCheck.message}`;
  return [problemOf("OutsideDnsDown", facts.zone, message)];
}

export function outsideNameProblems({ service, outside }: ImportedService): readonly Problem[] {
  if (outside === undefined) return [];
  const { name, exists, stale, clusters } = outside;
  if (!exists) {
    const message = `${name} does not exist: an export has opted in, but the setting outside.namespaces lacks ${namespaceOf(service)}`;
    return [problemOf("OutsideNotPublished", service, message)];
  }
  if (stale || clusters.every(({ addresses }) => addresses.length === 0)) {
    const causes = clusters.map(({ cluster, because }) => `${cluster} (${because})`);
    const message = `${name} has no address${stale ? " that is known to answer" : ""}: ${listText(causes)}`;
    return [problemOf("OutsideNoAddress", service, message)];
  }
  const problems: Problem[] = [];
  const frozen = clusters.flatMap(({ cluster, because, frozen }) =>
    frozen ? `${cluster} (${because})` : [],
  );
  if (frozen.length > 0) {
    const message = `Connections to ${name} may fail, because the policy has onIsolation: Freeze: ${listText(frozen)}`;
    problems.push(problemOf("LastResort", service, message, { effect: "frozen" }));
  }
  const refusals = clusters.flatMap(({ cluster, refused }) =>
    refused === undefined ? [] : `${cluster} (${refused})`,
  );
  if (refusals.length > 0) {
    const message = `${name} cannot have addresses of ${listText(refusals)}`;
    problems.push(problemOf("OutsideNotPublished", service, message));
  }
  return problems;
}
