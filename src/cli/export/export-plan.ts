/** Decides which ServiceExports `export` creates in one context. */

import { closestName } from "../../config/suggest.ts";
import { readAttachSwitch } from "../../model/attached-service.ts";
import { isPlatformNamespace } from "../../model/names.ts";
import {
  ATTACH_ANNOTATION,
  DRAIN_ANNOTATION,
  MANAGED_BY_LABEL,
  NO_PODS_LABEL,
  TERM_ANNOTATION,
} from "../../model/well-known-labels.ts";
import { ignoreNotFound } from "../../setup/api-error.ts";
import { NAMESPACE } from "../../setup/deploy-files.ts";
import type { KubeObject } from "../../setup/object-types.ts";
import { usageError } from "../../setup/usage-error.ts";
import { fields, items, omit } from "../../text/json.ts";
import { whyNoNamespace } from "../common/names.ts";
import type { Session } from "../common/session.ts";
import type { Kubectl } from "../kubectl.ts";

const LAST_APPLIED = "kubectl.kubernetes.io/last-applied-configuration";

export interface Selection {
  readonly names: readonly string[];
  readonly selector: string | undefined;
  /** Undefined: the namespace of the context. */
  readonly namespace: string | undefined;
  readonly isEverywhere: boolean;
}

export interface Skipped {
  readonly service: string;
  readonly because: string;
}

/** What the command does in one context. Services are named as `<namespace>/<name>`. */
export interface ExportPlan {
  readonly kubectl: Kubectl;
  /** Undefined: all namespaces. */
  readonly namespace: string | undefined;
  readonly missing: readonly KubeObject[];
  readonly existing: readonly KubeObject[];
  /** All Services that have a ServiceExport now, also those outside the selection. */
  readonly exported: ReadonlySet<string>;
  readonly skipped: readonly Skipped[];
  /** Present if `--all` or `--selector` finds no Service. */
  readonly noMatch?: string;
}

export async function planExports(
  session: Session,
  context: string,
  { names, selector, isEverywhere, ...selection }: Selection,
): Promise<ExportPlan> {
  const kubectl = session.kubectl(context);
  const namespace = isEverywhere
    ? undefined
    : (selection.namespace ?? (await session.defaultNamespace(await session.contexts())));
  const where = `${namespace === undefined ? "" : `namespace ${namespace} of `}context ${kubectl.context}`;
  const found = await kubectl.api.list("Service", { namespace, labelSelector: selector });
  const namespaceHint = async (): Promise<string> => {
    const missing = namespace === undefined ? undefined : await whyNoNamespace(kubectl, namespace);
    return missing === undefined ? "" : `. ${missing}`;
  };
  const unknown = names.filter((name) => !found.some(({ metadata }) => metadata.name === name));
  if (unknown.length > 0) {
    const similar = closestName(
      unknown[0]!,
      found.map(({ metadata }) => metadata.name),
    );
    const hint =
      similar === undefined
        ? (await namespaceHint()) || (await otherNamespaceHint(kubectl, unknown[0]!))
        : `: did you mean ${similar}?`;
    throw usageError(`There is no Service ${unknown.join(", ")} in ${where}${hint}`);
  }
  // Users do not know of derived Services, so these are left out without a word unless they are named.
  const selected = found.filter(({ metadata: { name, labels } }) =>
    names.length > 0 ? names.includes(name) : labels?.[MANAGED_BY_LABEL] === undefined,
  );
  if (selected.length === 0) {
    const noMatch = `No Service matches in ${where}${await namespaceHint()}`;
    return { kubectl, namespace, missing: [], existing: [], exported: new Set(), skipped: [], noMatch };
  }
  const skipped = selected.flatMap((service) => {
    const because =
      whyNotExportable(service) ?? (names.length > 0 ? undefined : whyOnlyByName(service, isEverywhere));
    return because === undefined ? [] : { service: keyOf(service), because };
  });
  const [refused] = names.length > 0 ? skipped : [];
  if (refused !== undefined)
    throw usageError(`Service ${refused.service} cannot be exported: ${refused.because}`);
  const left = new Set(skipped.map(({ service }) => service));
  const apiVersion = await findApiVersion(kubectl, namespace);
  const wanted = selected
    .filter((service) => !left.has(keyOf(service)))
    .map((service) => exportOf(service, apiVersion));
  const exported = new Map(
    (await kubectl.api.list("ServiceExport", { namespace })).map((each) => [keyOf(each), each]),
  );
  return {
    kubectl,
    namespace,
    missing: wanted.filter((each) => !exported.has(keyOf(each))),
    existing: wanted.flatMap((each) => exported.get(keyOf(each)) ?? []).map(toManifest),
    exported: new Set(exported.keys()),
    skipped,
  };
}

export function whyNotExportable({ metadata, spec }: KubeObject): string | undefined {
  if (metadata.labels?.[MANAGED_BY_LABEL] !== undefined) return "Causeway created it for an import";
  return fields(spec).type === "ExternalName" ? "it has type ExternalName" : undefined;
}

/** Returns why a Service is exported only if the user names it. */
export function whyOnlyByName(service: KubeObject, isEverywhere: boolean): string | undefined {
  const { namespace = "", annotations } = service.metadata;
  if (keyOf(service) === "default/kubernetes") return "it is the API server of this cluster";
  if (isEverywhere && (isPlatformNamespace(namespace) || namespace === NAMESPACE))
    return "its namespace belongs to the system";
  const selector = fields(fields(service.spec).selector);
  if (Object.keys(selector).length > 0 && !(NO_PODS_LABEL in selector)) return undefined;
  if (annotations?.[ATTACH_ANNOTATION] !== undefined && readAttachSwitch(annotations) !== false)
    return "it only gives an import another name";
  // Patroni, for example, creates such a Service only to keep an Endpoints object, in which it stores its state.
  return items(fields(service.spec).ports).length === 0 ? "it has neither ports nor a selector" : undefined;
}

/** Other projects install the CRD in an older version. */
async function findApiVersion(kubectl: Kubectl, namespace: string | undefined): Promise<string> {
  const page = await kubectl.api.listPage("ServiceExport", { namespace, limit: 1 }).catch(ignoreNotFound);
  if (page === undefined)
    throw usageError(`Context ${kubectl.context} has no ServiceExports: install Causeway first`);
  return page.apiVersion;
}

function exportOf({ metadata: { name, namespace = "" } }: KubeObject, apiVersion: string): KubeObject {
  return { apiVersion, kind: "ServiceExport", metadata: { name, namespace } };
}

/**
 * Keeps what users have set on an existing ServiceExport: applying a manifest without these fields would remove them. The term and
 * the drain are left out, because they belong to one cluster, and commands change them.
 */
export function toManifest({ apiVersion, kind, metadata, spec }: KubeObject): KubeObject {
  const { name, namespace = "", labels } = metadata;
  const annotations = omit(metadata.annotations, [LAST_APPLIED, TERM_ANNOTATION, DRAIN_ANNOTATION]);
  const hasFields = (value: unknown) => Object.keys(fields(value)).length > 0;
  return {
    apiVersion,
    kind,
    metadata: { name, namespace, ...(labels && { labels }), ...(hasFields(annotations) && { annotations }) },
    ...(hasFields(spec) && { spec }),
  };
}

export function keyOf({ metadata }: KubeObject): string {
  return `${metadata.namespace}/${metadata.name}`;
}

/** @returns an empty text if no namespace has a Service of this name, or the user may not list them */
async function otherNamespaceHint({ api }: Kubectl, name: string): Promise<string> {
  const reading = api.list("Service", { fieldSelector: `metadata.name=${name}` });
  const [service] = (await api.unlessFailed(reading, "other namespaces are not searched")) ?? [];
  return service === undefined ? "" : `: did you mean ${keyOf(service)}?`;
}
