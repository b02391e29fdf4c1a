/** Divides the Services of an application into those that fail over under their usual names, and those that stay local. */
import { CLI_COMMAND } from "../../config/command-names.ts";
import {
  canInherit,
  whyNotInherited,
  withNamespaceDefault,
} from "../../kubernetes/attached-service/namespace-default.ts";
import { whyNotFollowed } from "../../kubernetes/attached-service/read-attached.ts";
import { decodeService } from "../../kubernetes/objects/decode.ts";
import { keyOf } from "../../kubernetes/objects/resources.ts";
import type { ServiceObject } from "../../kubernetes/objects/types.ts";
import { nameOf } from "../../model/names.ts";
import { ATTACH_ANNOTATION } from "../../model/well-known-labels.ts";
import { NODE_LOCAL } from "../../resolve/selection/node-local.ts";
import type { KubeObject } from "../../setup/object-types.ts";
import { MARKS } from "../common/text.ts";
import type { Skipped } from "./export-plan.ts";

/** Services are named as `<namespace>/<name>`. */
export interface Application {
  /** All Services of its namespace. */
  readonly services: readonly ServiceObject[];
  /** The Services that the command would export without `--attach`. */
  readonly selected: ReadonlySet<string>;
  /** The Services that it would skip without `--attach`. */
  readonly skipped: readonly Skipped[];
  readonly exported: ReadonlySet<string>;
  /** Why each of these Services looks like a data store. */
  readonly dataStores: ReadonlyMap<string, string>;
  /** Whether the Namespace attaches its Services already. */
  readonly isAnnotated: boolean;
}

export interface Division {
  /** The Services that are exported and attached afterwards. */
  readonly attached: readonly string[];
  /** Those of them that have no annotation of their own. */
  readonly inheriting: readonly string[];
  readonly skipped: readonly Skipped[];
  /** The other Services that inherit the annotation of the Namespace, and have no export. They cause the warning `NotAttached`. */
  readonly unmarked: readonly string[];
  /** The other Services that inherit it, and have an export. The annotation would attach them too. */
  readonly alsoAttached: readonly string[];
  /** The data stores that stay local. */
  readonly dataStores: readonly string[];
}

/** Reads Services as the daemon does, so that both apply the same rules. */
export function decodeServices(objects: readonly KubeObject[]): readonly ServiceObject[] {
  return objects.flatMap((object) => decodeService(object, (text) => text) ?? []);
}

export function divideServices(application: Application): Division {
  const { services, selected, exported, dataStores } = application;
  const attached = new Set<string>();
  const skipped = new Map(application.skipped.map((each) => [each.service, each]));
  for (const service of services) {
    const key = keyOf(service.meta);
    if (selected.has(key)) {
      const because = whyLeftOut(service, application);
      if (because === undefined) attached.add(key);
      else skipped.set(key, { service: key, because });
    } else if (canInherit(service) && !exported.has(key))
      skipped.getOrInsert(key, { service: key, because: "the selector does not match it" });
  }
  const inheriting = services.filter(canInherit).map(({ meta }) => keyOf(meta));
  const others = inheriting.filter((key) => !attached.has(key));
  return {
    attached: [...attached],
    inheriting: inheriting.filter((key) => attached.has(key)),
    skipped: [...skipped.values()],
    unmarked: others.filter((key) => !exported.has(key)),
    alsoAttached: others.filter((key) => exported.has(key)),
    dataStores: [...dataStores.keys()].filter((key) => !exported.has(key) && !attached.has(key)),
  };
}

function whyLeftOut(
  service: ServiceObject,
  { exported, dataStores, isAnnotated }: Application,
): string | undefined {
  if (service.staysLocal) return `it has the annotation ${ATTACH_ANNOTATION}=false`;
  const key = keyOf(service.meta);
  const annotated = withNamespaceDefault(service, { attachesServices: true });
  const { attach } = annotated;
  if (attach?.kind === "invalid") return `its annotations are invalid: ${attach.message}`;
  if (attach !== undefined && attach.import !== key)
    return `it is attached to import ${nameOf(attach.import)}`;
  if (service.internalTrafficPolicy === "Local") return `it has ${NODE_LOCAL}`;
  // The daemon refuses only this kind of load balancer, and warns of the others.
  const refusal = service.podBalancer === "gke" && service.target && whyNotFollowed(annotated, false);
  if (refusal) return refusal;
  // A user has exported and attached this Service on purpose, so the rules below do not apply.
  if (exported.has(key) && attach !== undefined && (isAnnotated || !canInherit(service))) return undefined;
  const sign = dataStores.get(key);
  return whyNotInherited(service) ?? (sign && `it looks like a data store: ${sign}`);
}

/** A client that fails over uses the data store of the other cluster, even if the store itself stays local. */
export function dataStoreLines(dataStores: readonly string[]): readonly string[] {
  if (dataStores.length === 0) return [];
  return [
    "",
    `${MARKS.warning} These data stores stay local: ${shortNamesText(dataStores)}`,
    `  Do not export the clients of a database that each cluster has for itself: after a failover, they use another cluster's data. See "Keep the data together" in ${CLI_COMMAND} docs application`,
  ];
}

/** Says which annotations the printed ServiceExports need. */
export function linesForGit({ unmarked, dataStores }: Division): readonly string[] {
  return [
    ...dataStoreLines(dataStores),
    "",
    `To attach the exported Services, annotate their Namespace with ${ATTACH_ANNOTATION}: "true"`,
    ...(unmarked.length === 0
      ? []
      : [
          `Annotate the Services that stay local with ${ATTACH_ANNOTATION}: "false": ${shortNamesText(unmarked)}`,
        ]),
  ];
}

/** Returns the name of a Service without its namespace. */
export function shortName(service: string): string {
  return service.slice(service.indexOf("/") + 1);
}

export function shortNamesText(services: readonly string[]): string {
  return [...new Set(services.map(shortName))].join(", ");
}
