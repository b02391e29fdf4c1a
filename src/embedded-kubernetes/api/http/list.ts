import { badRequest } from "../errors.ts";
import { resourceOf } from "../kinds/definition.ts";
import type { KubeObject } from "../objects.ts";
import { convertTo, type Served } from "../registry.ts";
import { firstIndexWhere, keyOf } from "../revisions.ts";
import { isObject } from "../schema/schema.ts";
import { matcherOf } from "../selectors.ts";
import { isStatus, StatusError } from "../status-error.ts";
import type { Selection, Storage } from "../storage.ts";
import type { ListMeta } from "./representations.ts";

export interface Page {
  readonly objects: readonly KubeObject[];
  readonly meta: ListMeta;
}

/**
 * Position in a paginated list. All pages have the same revision. Revision -1 means that the first page's revision has
 * expired, and the list continues at the latest revision.
 */
interface Cursor {
  readonly revision: number;
  readonly afterKey: string;
}

/**
 * @throws StatusError Expired if the revision of the first page is not in the history any more, Timeout for a future revision
 */
export function listPage(api: Storage, served: Served, selection: Selection, query: URLSearchParams): Page {
  const cursor = readCursor(query.get("continue"));
  const { objects, revision } = snapshotFor(api, served, selection, query, cursor);
  const selected = objects.slice(cursor ? indexAfter(objects, cursor) : 0).filter(matcherOf(selection));
  const limit = readNumber(query.get("limit")) || selected.length;
  const page = selected.slice(0, limit);
  const last = page.at(-1);
  const rest = selected.length - page.length;
  const meta = {
    resourceVersion: String(revision),
    ...(rest > 0 && last ? { continue: tokenOf({ revision, afterKey: keyOf(last.metadata) }) } : {}),
    ...(rest > 0 ? { remainingItemCount: rest } : {}),
  };
  return { objects: page.map((object) => convertTo(served, object)), meta };
}

/** @param objects sorted by key */
function indexAfter(objects: readonly KubeObject[], { afterKey }: Cursor): number {
  return firstIndexWhere(objects, ({ metadata }) => keyOf(metadata) > afterKey);
}

function snapshotFor(
  { revisions }: Storage,
  { definition }: Served,
  { namespace }: Selection,
  query: URLSearchParams,
  cursor: Cursor | undefined,
) {
  const resource = resourceOf(definition);
  const requested = readNumber(query.get("resourceVersion"));
  if (requested > revisions.revision) throw tooLarge(requested, revisions.revision);
  const isExact = query.get("resourceVersionMatch") === "Exact";
  const revision = cursor?.revision ?? (isExact ? requested : -1);
  if (revision < 0) return revisions.snapshot(resource, revisions.revision, namespace);
  try {
    return revisions.snapshot(resource, revision, namespace);
  } catch (error) {
    if (!cursor || !isStatus(error, "Expired")) throw error;
    const message = "The provided continue parameter is too old to display a consistent list result.";
    throw new StatusError(410, "Expired", message, undefined, {
      continue: tokenOf({ ...cursor, revision: -1 }),
    });
  }
}

/**
 * @returns 0 for an absent parameter
 * @throws StatusError BadRequest
 */
export function readNumber(text: string | null): number {
  if (/^\d{0,15}$/.test(text ?? "")) return Number(text);
  throw badRequest(`parsing ${JSON.stringify(text)}: invalid syntax`);
}

function tokenOf(cursor: Cursor): string {
  return Buffer.from(JSON.stringify(cursor)).toString("base64url");
}

function readCursor(token: string | null): Cursor | undefined {
  if (!token) return undefined;
  try {
    const cursor: unknown = JSON.parse(Buffer.from(token, "base64url").toString());
    if (isObject(cursor) && typeof cursor.revision === "number" && typeof cursor.afterKey === "string")
      return { revision: cursor.revision, afterKey: cursor.afterKey };
  } catch {
    // The invalid token is refused below.
  }
  throw badRequest("invalid continue token");
}

function tooLarge(requested: number, current: number): StatusError {
  const message = `Timeout: Too large resource version: ${requested}, current: ${current}`;
  const causes = [{ reason: "ResourceVersionTooLarge", message: "Too large resource version" }];
  return new StatusError(504, "Timeout", message, { causes, retryAfterSeconds: 1 });
}
