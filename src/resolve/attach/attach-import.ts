import type { AttachedService, AttachmentProblem } from "../../model/attached-service.ts";
import type { ImportedCluster, ImportedService } from "../../model/imported-service.ts";
import { type ClusterId, nameOf } from "../../model/names.ts";
import { ATTACH_MODE_ANNOTATION } from "../../model/well-known-labels.ts";
import { isNodeLocal, NODE_LOCAL } from "../selection/node-local.ts";
import { selectAllPods } from "./all-pods.ts";
import { listGaps } from "./gaps.ts";
import { selectLocalFirst } from "./local-first.ts";
import { listAmbiguousPorts, listUnnamedMatches, matchPorts, unmatchedText } from "./match-ports.ts";
import { makeOffer, type Offer, type Selected } from "./offer.ts";
import { findOwnExport } from "./own-pods.ts";

export interface AttachedView extends ImportedService {
  /** Set if other networks send this cluster's share of the traffic to the Service's external addresses. */
  readonly isReachedFromOutside?: true;
}

export interface Attachment extends Omit<Selected, "view"> {
  /** Undefined if the Service gets no endpoints. */
  readonly view: AttachedView | undefined;
  /** Whether the Service has endpoints of its own. They are the first cluster of `view`, and Causeway writes no slices for them. */
  readonly keepsOwn: boolean;
}

export function notAttached(message: string): Attachment {
  return { view: undefined, keepsOwn: false, problems: [{ reason: "NotAttached", message }] };
}

/**
 * Selects the endpoints of an import again, for one attached Service. The result depends only on the arguments, so a restarted
 * daemon finds it again from the restored import.
 * @param self this cluster
 */
export function attachImport(
  attached: AttachedService,
  imported: ImportedService | undefined,
  self: ClusterId,
): Attachment {
  if (imported === undefined) return withoutImport(attached);
  const matches = matchPorts(attached.ports, imported.ports);
  const offer = makeOffer(attached, imported, matches, self);
  const refusal = whyNotUsable(offer);
  if (refusal !== undefined) return notAttached(refusal);
  const selected = attached.request.mode === "all-pods" ? selectAllPods(offer) : selectLocalFirst(offer);
  const gaps = [...listGaps(offer), ...listAmbiguousPorts(matches, imported)].map(
    (message): AttachmentProblem => ({ reason: "PartlyAttached", message }),
  );
  const notes = [...(selected.notes ?? []), ...listUnnamedMatches(matches, imported)];
  return {
    ...selected,
    keepsOwn: offer.own !== undefined,
    problems: [...selected.problems, ...gaps],
    notes: notes.length > 0 ? notes : undefined,
  };
}

function whyNotUsable(offer: Offer): string | undefined {
  const { attached, imported, emptyView } = offer;
  const name = nameOf(imported.service);
  const listsAllPods = attached.request.mode === "all-pods";
  if (isNodeLocal(imported))
    return `Import ${name} has ${NODE_LOCAL}, so its traffic cannot go to another cluster`;
  const oldest = listsAllPods && imported.type !== "Headless" ? findOldestUsed(offer) : undefined;
  if (oldest?.record.type === "ClusterSetIP")
    return `With ${ATTACH_MODE_ANNOTATION}=all-pods, import ${name} must be headless, but ${oldest.cluster} exports a Service with a ClusterIP`;
  // An address record needs no port.
  const needsPort = !listsAllPods && !(attached.isHeadless && attached.ports.length === 0);
  if (needsPort && emptyView.ports.length === 0) return unmatchedText(attached.ports, imported);
  if (emptyView.ipFamilies.length === 0)
    return `Import ${name} does not have ${attached.ipFamilies.join(" or ")}, which the Service uses`;
  return undefined;
}

/** An export that the Service excludes can decide the type of the import, but must not take the names of the others away. */
function findOldestUsed({ attached, imported, others }: Offer): ImportedCluster | undefined {
  const used = new Set([findOwnExport(attached, imported), ...others].map((each) => each?.cluster));
  return imported.clusters.find(({ cluster }) => used.has(cluster));
}

function withoutImport({ request, ownEndpoints }: AttachedService): Attachment {
  const missing = `There is no import ${nameOf(request.import)}, because no cluster exports that service or is allowed to`;
  if (ownEndpoints !== undefined) return notAttached(missing);
  const message = `${missing}, so the Service has no endpoints`;
  return { view: undefined, keepsOwn: false, problems: [{ reason: "AttachedServiceDown", message }] };
}
