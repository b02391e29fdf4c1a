import { isDeepStrictEqual } from "node:util";
import type { KubeObject } from "../../setup/object-types.ts";
import { fields, isJsonObject, parseJson } from "../../text/json.ts";

/** Holds the `spec` that `install` would have written without changes by the user, as JSON. */
export const DEFAULTS_ANNOTATION = "install.causeway.dev/defaults";

export interface Merged {
  readonly object: KubeObject;
  /** The paths at which the user's value replaces the default, such as `spec.replicas`. */
  readonly kept: readonly string[];
}

/**
 * The fields that a new version of Causeway depends on. Without recorded defaults, a difference in them may come from an older
 * version as well as from the user, so they get the new value.
 */
const VERSION_FIELDS: ReadonlySet<string> = new Set([
  "args",
  "env",
  "metadata",
  "nodeSelector",
  "ports",
  "securityContext",
  "selector",
  "serviceAccountName",
  "startupProbe",
  "volumeMounts",
  "volumes",
]);

/**
 * Merges in three ways: a field of `spec` that the user has changed or removed since the last `install` stays so, and every other
 * field gets the default of this version. Fields that the user has added need no merge, because server-side apply keeps them.
 */
export function keepUserChanges(defaults: KubeObject, live: KubeObject | undefined): Merged {
  const kept: string[] = [];
  const recorded = parseJson(live?.metadata.annotations?.[DEFAULTS_ANNOTATION] ?? "");
  const base = isJsonObject(recorded) ? recorded : assumedDefaults(defaults);
  const spec =
    live === undefined
      ? defaults.spec
      : keepNodeSelector(merge(base, live.spec, defaults.spec, "spec", kept), live.spec);
  const annotations = {
    ...defaults.metadata.annotations,
    [DEFAULTS_ANNOTATION]: JSON.stringify(defaults.spec),
  };
  return { object: { ...defaults, metadata: { ...defaults.metadata, annotations }, spec }, kept };
}

/**
 * Returns a warning if {@link DEFAULTS_ANNOTATION} is invalid. That annotation holds the default `spec` of the last `install`, which {@link
 * keepUserChanges} needs to find what the user has changed since.
 */
export function invalidRecordWarnings(live: KubeObject | undefined): readonly string[] {
  const recorded = live?.metadata.annotations?.[DEFAULTS_ANNOTATION];
  if (live === undefined || !recorded || isJsonObject(parseJson(recorded))) return [];
  return [
    `Annotation ${DEFAULTS_ANNOTATION} of ${live.kind} ${live.metadata.name} is not a JSON object, so install may undo your changes of that object`,
  ];
}

/** Server-side apply replaces a node selector as a whole, so the keys that the user has added must be in the manifest. */
function keepNodeSelector(spec: unknown, live: unknown): unknown {
  const own = fields(fields(fields(live).template).spec).nodeSelector;
  if (own === undefined) return spec;
  const template = fields(fields(spec).template);
  const pod = fields(template.spec);
  const nodeSelector = { ...fields(pod.nodeSelector), ...fields(own) };
  return { ...fields(spec), template: { ...template, spec: { ...pod, nodeSelector } } };
}

/** For an object from version 0.1.0 or from plain manifests, which have no record. */
function assumedDefaults({ kind, spec }: KubeObject): unknown {
  if (kind === "PodDisruptionBudget") return { ...fields(spec), minAvailable: 1 };
  if (kind !== "Deployment") return spec;
  return JSON.parse(
    JSON.stringify(spec, (key, value: unknown) => (VERSION_FIELDS.has(key) ? undefined : value)),
  );
}

/** @returns undefined for a field that the user has removed */
function merge(base: unknown, live: unknown, next: unknown, path: string, kept: string[]): unknown {
  // The user has added a probe before it became a default. With the handlers of both, it would be invalid.
  if (base === undefined && live !== undefined && path.endsWith("Probe"))
    return merge(next, live, next, path, kept);
  // The user may have set an annotation or an affinity of the pods before it had a default.
  if (base === undefined && /\.(annotations|affinity)$/.test(path))
    return merge(next, { ...fields(next), ...fields(live) }, next, path, kept);
  if (base === undefined) return next;
  // `install` chooses the image, and starts a Deployment that is scaled to zero.
  if (path.endsWith(".image") || (path === "spec.replicas" && live === 0)) return next;
  if (isJsonObject(base) && isJsonObject(live) && isJsonObject(next))
    return Object.fromEntries(
      Object.entries(next)
        .map(([key, value]) => [key, merge(base[key], live[key], value, `${path}.${key}`, kept)] as const)
        .filter(([, value]) => value !== undefined),
    );
  if (isNamedList(base) && isNamedList(live) && isNamedList(next))
    return next.flatMap((item) => {
      const [before, now] = [base, live].map((list) => list.find(({ name }) => name === item.name));
      return merge(before, now, item, `${path}[${item.name}]`, kept) ?? [];
    });
  if (contains(live, base)) return next;
  if (!isDeepStrictEqual(live, next)) kept.push(path);
  return live;
}

/** Whether `live` equals `base`, apart from added fields, such as the defaults of the API server. */
function contains(live: unknown, base: unknown): boolean {
  if (Array.isArray(base))
    return (
      Array.isArray(live) && live.length === base.length && base.every((item, at) => contains(live[at], item))
    );
  if (!isJsonObject(base)) return live === base;
  return isJsonObject(live) && Object.entries(base).every(([key, value]) => contains(live[key], value));
}

/** Containers, ports and volumes are matched by name, because the user can add others before them. */
function isNamedList(value: unknown): value is readonly { readonly name: string }[] {
  return Array.isArray(value) && value.every((item) => typeof fields(item).name === "string");
}
