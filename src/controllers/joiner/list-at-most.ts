import { DaemonError } from "../../model/errors.ts";
import { ignoreNotFound } from "../../setup/api-error.ts";
import type { Kind, ObjectOf } from "../../setup/kinds.ts";
import type { ListOptions, ObjectApi } from "../../setup/object-api.ts";

/**
 * Lists objects with a single request. The client limits the duration and size of the response, so one cluster cannot block this
 * process or exhaust its memory.
 * @returns undefined if the server does not have the kind
 * @throws DaemonError if there are more than `max` objects
 */
export async function listAtMost<K extends Kind>(
  api: ObjectApi,
  kind: K,
  max: number,
  options: ListOptions = {},
): Promise<readonly ObjectOf<K>[] | undefined> {
  const items = (await api.listPage(kind, options).catch(ignoreNotFound))?.items;
  if (items !== undefined && items.length > max)
    throw new DaemonError(
      "API_REFUSED",
      `The joiner supports ${max} objects of kind ${kind}: got ${items.length}`,
    );
  return items;
}
