import type { JsonObject, KubeObject, ManagedFieldsEntry } from "../objects.ts";
import type { Schema } from "../schema/schema.ts";
import { StatusError } from "../status-error.ts";
import {
  abandoned,
  difference,
  EMPTY,
  type FieldSet,
  fromFieldsV1,
  intersection,
  isEmptySet,
  pathsOf,
  setOf,
  toFieldsV1,
  union,
  without,
} from "./field-set.ts";
import { compare, mergeApplied, removePaths, toFieldSet } from "./merge-by-schema.ts";

export type Writer = Required<Pick<ManagedFieldsEntry, "manager" | "apiVersion" | "subresource" | "time">>;

interface Owner {
  readonly entry: ManagedFieldsEntry;
  readonly set: FieldSet;
}

/** Field manager of client-side `kubectl apply`. `kubectl apply --server-side` may take over its fields without a conflict. */
const CLIENT_SIDE_APPLY = "kubectl-client-side-apply";

const SERVER_FIELDS = setOf([
  ["f:apiVersion"],
  ["f:kind"],
  ...["name", "namespace", "creationTimestamp", "uid", "generation", "managedFields", "resourceVersion"].map(
    (field) => ["f:metadata", `f:${field}`],
  ),
]);
const STATUS = setOf([["f:status"]]);
const EXCEPT_STATUS = setOf([["f:spec"], ["f:metadata"]]);

/** Returns the fields that a writer cannot own: fields that the server sets, and fields that this request cannot change. */
function ignoredBy({ subresource }: Writer, hasStatus: boolean): FieldSet {
  if (subresource === "status") return union(SERVER_FIELDS, EXCEPT_STATUS);
  return hasStatus ? union(SERVER_FIELDS, STATUS) : SERVER_FIELDS;
}

/**
 * Records a create, update or patch: the writer becomes the only owner of the changed fields.
 * @param next the written object, with managedFields if the client changed them
 */
export function recordUpdate(
  live: KubeObject | undefined,
  next: KubeObject,
  { schema, hasStatus }: { readonly schema: Schema; readonly hasStatus: boolean },
  writer: Writer,
): readonly ManagedFieldsEntry[] {
  const ignored = ignoredBy(writer, hasStatus);
  const change = compare(live as JsonObject | undefined, next as KubeObject & JsonObject, schema);
  const changed = without(change.changed, ignored);
  const removed = without(change.removed, ignored);
  const submitted = next.metadata.managedFields ?? [];
  const owners = ownersOf(submitted.length > 0 ? submitted : (live?.metadata.managedFields ?? []));
  const own = owners.find((owner) => isWriter(owner, writer, "Update"));
  const others = owners
    .filter((owner) => owner !== own)
    .map(({ entry, set }) => ({ entry, set: difference(set, union(changed, removed)) }));
  if (isEmptySet(changed))
    return toEntries(own ? [...others, { ...own, set: difference(own.set, removed) }] : others);
  const set = own ? union(difference(own.set, removed), changed) : changed;
  return toEntries([...others, { entry: entryOf(writer, "Update"), set }]);
}

/**
 * Server-side apply: merges the configuration into the live object, removes fields that this manager applied before but not now
 * (unless they have another owner), and updates the owners.
 * @throws StatusError Conflict if another manager owns a field with another value and `force` is false
 */
export function apply(
  live: KubeObject,
  config: KubeObject,
  { schema, hasStatus }: { readonly schema: Schema; readonly hasStatus: boolean },
  writer: Writer,
  force: boolean,
): { readonly object: KubeObject; readonly managedFields: readonly ManagedFieldsEntry[] } {
  const ignored = ignoredBy(writer, hasStatus);
  const owners = ownersOf(live.metadata.managedFields ?? []);
  const last = owners.find((owner) => isWriter(owner, writer, "Apply"));
  const others = owners.filter((owner) => owner !== last);
  const set = without(toFieldSet(config as KubeObject & JsonObject, schema), ignored);
  const merged = mergeApplied(live as KubeObject & JsonObject, config as KubeObject & JsonObject, schema);
  const gone = abandoned(last?.set ?? EMPTY, union(set, ...others.map((owner) => owner.set)));
  const next = removePaths(merged, gone, schema) as JsonObject & KubeObject;
  const { changed, removed } = compare(live as KubeObject & JsonObject, next, schema);
  const lost = without(changed, ignored);
  if (!force) refuseConflicts(others, lost, writer);
  const kept = others.map((owner) => ({ ...owner, set: difference(owner.set, union(lost, removed)) }));
  return { object: next, managedFields: toEntries([...kept, { entry: entryOf(writer, "Apply"), set }]) };
}

function refuseConflicts(others: readonly Owner[], changed: FieldSet, { manager }: Writer): void {
  const conflicts = others
    .filter(({ entry }) => !(manager === "kubectl" && entry.manager === CLIENT_SIDE_APPLY))
    .flatMap(({ entry, set }) => {
      const how = entry.operation === "Update" ? ` using ${entry.apiVersion}` : "";
      const subresource = entry.subresource ? ` with subresource "${entry.subresource}"` : "";
      const reason = `conflict with "${entry.manager}"${subresource}${how}`;
      return pathsOf(intersection(set, changed)).map((field) => ({ reason, field }));
    });
  if (conflicts.length === 0) return;
  const count = `${conflicts.length} conflict${conflicts.length === 1 ? "" : "s"}`;
  const message = `Apply failed with ${count}: ${conflicts.map(({ reason, field }) => `${reason}: ${field}`).join("\n")}`;
  const causes = conflicts.map(({ reason, field }) => ({
    reason: "FieldManagerConflict",
    message: reason,
    field,
  }));
  throw new StatusError(409, "Conflict", message, { causes });
}

/**
 * Parses managedFields. Entries without a manager are ignored, so that a client can remove all owners with
 * `managedFields: [{}]`.
 */
function ownersOf(entries: readonly ManagedFieldsEntry[]): readonly Owner[] {
  return entries
    .filter(({ manager }) => manager !== undefined)
    .map((entry) => ({ entry, set: fromFieldsV1(entry.fieldsV1 ?? {}) }));
}

function isWriter({ entry }: Owner, writer: Writer, operation: "Apply" | "Update"): boolean {
  const { manager, subresource = "" } = entry;
  return manager === writer.manager && entry.operation === operation && subresource === writer.subresource;
}

function entryOf({ subresource, ...writer }: Writer, operation: "Apply" | "Update"): ManagedFieldsEntry {
  return { ...writer, operation, fieldsType: "FieldsV1", ...(subresource === "" ? {} : { subresource }) };
}

function toEntries(owners: readonly Owner[]): readonly ManagedFieldsEntry[] {
  return owners
    .filter(({ set }) => !isEmptySet(set))
    .map(({ entry, set }) => ({ ...entry, fieldsV1: toFieldsV1(set) }));
}
