import { MANAGED_BY, MANAGED_BY_LABEL } from "../../model/well-known-labels.ts";
import { fields, integer, items, pick, stringMap, text, textOrNone, timeMs } from "../../text/json.ts";
import type { StringInterner } from "./interners.ts";
import type { ObjectMeta } from "./types.ts";

/** @param keep names of the labels to cache, or `all` to cache all labels and annotations */
export function decodeMeta(
  raw: unknown,
  intern: StringInterner,
  keep: "all" | readonly string[],
): ObjectMeta | undefined {
  const metadata = fields(fields(raw).metadata);
  const name = textOrNone(metadata.name);
  if (name === undefined) return undefined;
  const labels = stringMap(metadata.labels);
  const finalizers = items(metadata.finalizers).map((each) => intern(text(each)));
  return {
    namespace: intern(text(metadata.namespace)),
    name: intern(name),
    uid: text(metadata.uid),
    resourceVersion: text(metadata.resourceVersion),
    generation: integer(metadata.generation, 0, Number.MAX_SAFE_INTEGER) ?? 0,
    ...optional("createdAtMs", timeMs(metadata.creationTimestamp)),
    deleting: textOrNone(metadata.deletionTimestamp) !== undefined,
    ...(finalizers.length > 0 && { finalizers }),
    labels: internMap(keep === "all" ? labels : pick(labels, keep), intern),
    annotations: keep === "all" ? stringMap(metadata.annotations) : NONE,
    owners: items(metadata.ownerReferences).map((owner) => {
      const { kind, name, uid } = fields(owner);
      return { kind: intern(text(kind)), name: intern(text(name)), uid: intern(text(uid)) };
    }),
  };
}

const NONE = Object.freeze({});

/** Copies a list to save memory: V8 reserves space for up to 16 more items in a list that grew. */
export function tight<T>(list: readonly T[]): readonly T[] {
  return list.slice();
}

export function isMarkedManaged(raw: unknown): boolean {
  return fields(fields(fields(raw).metadata).labels)[MANAGED_BY_LABEL] === MANAGED_BY;
}

/** Whether a ServiceImport of a chart or an operator only declares a service: no controller has given it addresses or a status. */
export function isDeclaredImport(raw: unknown): boolean {
  const { spec, status } = fields(raw);
  const results = [fields(spec).ips, ...Object.values(fields(status))].flat();
  return !isMarkedManaged(raw) && !results.some(Boolean);
}

export function internMap(
  map: Readonly<Record<string, string>>,
  intern: StringInterner,
): Readonly<Record<string, string>> {
  if (Object.keys(map).length === 0) return NONE;
  const interned = { ...map };
  for (const key in interned) interned[key] = intern(interned[key]!);
  return interned;
}

export function internOrNone(value: unknown, intern: StringInterner): string | undefined {
  const found = textOrNone(value);
  return found === undefined ? undefined : intern(found);
}

/** Drops an invalid value, so that the rest of the object can still be exported. */
export function internIf(
  value: unknown,
  isValid: (text: string) => boolean,
  intern: StringInterner,
): string | undefined {
  const found = textOrNone(value);
  return found !== undefined && isValid(found) ? intern(found) : undefined;
}

/** @returns `{ [key]: value }`, or `{}` if the value is undefined */
export function optional<K extends string, V>(key: K, value: V | undefined): { readonly [P in K]?: V } {
  return value === undefined ? {} : ({ [key]: value } as { readonly [P in K]?: V });
}
