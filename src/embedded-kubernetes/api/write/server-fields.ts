import { randomUUID } from "node:crypto";
import { isDeepStrictEqual } from "node:util";
import type { Random } from "../../../runtime/random.ts";
import type { KindDefinition } from "../kinds/definition.ts";
import { type KubeObject, type ManagedFieldsEntry, type ObjectMeta, omit } from "../objects.ts";

/** What a write changes: the object without its status, or only the status. */
export type WriteScope = "" | "status";

type WithStatus = KubeObject & { readonly status?: unknown };

const NAME_ALPHABET = "bcdfghjklmnpqrstvwxz2456789";
const NAME_SUFFIX_LENGTH = 5;

/** Adds a random suffix: `web-` becomes `web-x7k2q`. */
export function generatedName(prefix: string, random: Random): string {
  const letter = () => NAME_ALPHABET[Math.floor(random() * NAME_ALPHABET.length)];
  return (
    prefix.slice(0, 63 - NAME_SUFFIX_LENGTH) + Array.from({ length: NAME_SUFFIX_LENGTH }, letter).join("")
  );
}

export function newObject(
  read: KubeObject,
  { hasGeneration }: KindDefinition,
  creationTimestamp: string,
): KubeObject {
  const given = omit(read.metadata, "deletionTimestamp", "deletionGracePeriodSeconds", "generation");
  const generation = hasGeneration ? { generation: 1 } : {};
  const metadata = { ...given, ...generation, uid: randomUUID(), creationTimestamp, resourceVersion: "" };
  return { ...read, metadata };
}

/** Returns the object after a write. Fields that the server controls, and fields outside the scope, keep their values. */
export function changedObject(
  read: WithStatus,
  live: WithStatus,
  hasStatus: boolean,
  scope: WriteScope,
): KubeObject {
  const { managedFields = [] } = read.metadata;
  if (scope === "status")
    return withStatus({ ...live, metadata: { ...live.metadata, managedFields } }, read.status);
  const { uid, creationTimestamp, resourceVersion, namespace } = live.metadata;
  const { generation, deletionTimestamp, deletionGracePeriodSeconds } = live.metadata;
  const kept = { uid, creationTimestamp, resourceVersion, namespace, generation, deletionTimestamp };
  const metadata = defined({ ...read.metadata, ...kept, deletionGracePeriodSeconds });
  return withStatus({ ...read, metadata }, hasStatus ? live.status : read.status);
}

function withStatus(object: WithStatus, status: unknown): KubeObject {
  const rest = omit(object, "status");
  return status === undefined ? rest : ({ ...rest, status } as KubeObject);
}

function defined(value: object): ObjectMeta {
  return Object.fromEntries(Object.entries(value).filter(([, field]) => field !== undefined)) as ObjectMeta;
}

export function withManagedFields(object: KubeObject, entries: readonly ManagedFieldsEntry[]): KubeObject {
  return { ...object, metadata: { ...object.metadata, managedFields: entries } };
}

/** `metadata.generation` increases with each change outside metadata and status. */
export function updateGeneration(next: KubeObject, old: KubeObject): KubeObject {
  const { generation } = old.metadata;
  const desired = (object: WithStatus) => omit(object, "metadata", "status");
  if (generation === undefined || isDeepStrictEqual(desired(next), desired(old))) return next;
  return { ...next, metadata: { ...next.metadata, generation: generation + 1 } };
}

/** Compares objects, ignoring the times in managedFields. An update that changes only these times is not written. */
export function isSameContent(a: KubeObject, b: KubeObject): boolean {
  const withoutTimes = ({ metadata, ...rest }: KubeObject) => {
    const managedFields = (metadata.managedFields ?? []).map((entry) => omit(entry, "time"));
    return { ...rest, metadata: { ...metadata, managedFields } };
  };
  return isDeepStrictEqual(withoutTimes(a), withoutTimes(b));
}

/** RFC 3339 in whole seconds, as in metadata. */
export function timeText(ms: number): string {
  return `${new Date(ms).toISOString().slice(0, 19)}Z`;
}
