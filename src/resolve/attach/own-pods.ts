/** The pods that an attached Service has of its own. Kubernetes lists them, so Causeway cannot take them out of use. */
import type { AttachedService, AttachmentProblem } from "../../model/attached-service.ts";
import { withoutDuplicates } from "../../model/duplicate-endpoints.ts";
import {
  hasFailure,
  type ImportedCluster,
  type ImportedEndpoint,
  type ImportedService,
} from "../../model/imported-service.ts";
import type { ClusterId } from "../../model/names.ts";
import type { Endpoint } from "../../model/record.ts";
import { primaryOf } from "../../model/term.ts";
import { findKeptFailure } from "../selection/kept-failures.ts";
import { isOnDownNode } from "../selection/port-groups.ts";

/** This cluster's part of the import, if it comes from the attached Service. */
export function findOwnExport(
  { service }: AttachedService,
  imported: ImportedService,
): ImportedCluster | undefined {
  return service === imported.service ? imported.clusters.find(({ own }) => own) : undefined;
}

/** The own pods, in the form of an export. Undefined if the Service can have none. */
export function findOwnPods(
  attached: AttachedService,
  imported: ImportedService,
  self: ClusterId,
): ImportedCluster | undefined {
  const endpoints = attached.ownEndpoints ?? (findOwnExport(attached, imported) && []);
  if (endpoints === undefined) return undefined;
  // Failures are recorded on the export's endpoints. Copy them to the attached Service's endpoints by address.
  const failed = imported.clusters.find(({ own }) => own)?.endpoints.filter(hasFailure) ?? [];
  const down = new Map(failed.filter(isOnDownNode).map((each) => [each.endpoint.address, each]));
  const failedAt = Map.groupBy(failed, ({ endpoint }) => endpoint.address);
  const pods = withoutDuplicates(endpoints);
  const keptFailures = pods.flatMap(({ address, ready, ports }) =>
    ready ? (failedAt.get(address) ?? []).flatMap((each) => findKeptFailure(each, ports)) : [],
  );
  const toImported = (endpoint: Endpoint): ImportedEndpoint => {
    const each = { endpoint, ports: endpoint.ports, listed: endpoint.ready };
    const marked = endpoint.ready && down.get(endpoint.address);
    if (!marked) return each;
    const { isHeld } = marked;
    return {
      ...each,
      endpoint: { ...endpoint, isNodeDown: true },
      failure: "nodeDown",
      ...(isHeld && { isHeld }),
    };
  };
  return {
    cluster: self,
    own: true,
    verdict: "connected",
    sinceMs: 0,
    nearness: 0,
    record: { ...imported.clusters[0]!.record, ports: attached.ports },
    endpoints: pods.map(toImported),
    ...(attached.selectsNoPods && { selectsNoPods: true }),
    ...(keptFailures.length > 0 && { keptFailures }),
  };
}

/** Reports ready own pods in a cluster that is not the primary. */
export function findSecondPrimary(
  { ownEndpoints = [] }: AttachedService,
  imported: ImportedService,
  self: ClusterId,
): AttachmentProblem | undefined {
  const although = ownEndpoints.some(({ ready }) => ready) ? whyNotPrimary(imported, self) : undefined;
  return although === undefined ? undefined : { reason: "SecondPrimary", message: stayText(although) };
}

/** Reports ready own pods whose export is drained, or has weight 0. */
export function findTakenOut(
  attached: AttachedService,
  imported: ImportedService,
): AttachmentProblem | undefined {
  const exported = findOwnExport(attached, imported);
  const although = exported?.endpoints.some(({ endpoint }) => endpoint.ready)
    ? whyTakenOut(exported)
    : undefined;
  return although === undefined ? undefined : ownPodsStay(although);
}

export function ownPodsStay(although: string): AttachmentProblem {
  return { reason: "OwnPodsStay", message: stayText(although) };
}

export function whyTakenOut({ eligibility, weight }: ImportedCluster): string | undefined {
  if (eligibility?.kind === "draining")
    return `${eligibility.by === "export" ? "its export" : "this cluster"} is drained`;
  if (eligibility?.kind === "maintenance") return "this cluster is in maintenance";
  return weight === 0 ? "this cluster has weight 0" : undefined;
}

/** @returns undefined if the service has no primary, or this cluster is the primary */
export function whyNotPrimary({ terms }: ImportedService, self: ClusterId): string | undefined {
  if (terms?.isForgotten) return "this cluster was a standby";
  const primary = primaryOf(terms?.followed) ?? self;
  if (primary !== self) return `${primary} is the primary`;
  return terms?.loss && terms.loss.kind !== "noExport" ? "this installation is not the primary" : undefined;
}

function stayText(although: string): string {
  return `The Service's local pods still receive traffic although ${although}, because Kubernetes lists every ready pod: scale them down to move it`;
}
