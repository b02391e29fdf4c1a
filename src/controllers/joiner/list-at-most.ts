import { DaemonError } from "../../model/errors.ts";
import type { ObjectApi } from "../../setup/object-api.ts";
import { fields, text } from "../../text/json.ts";

/**
 * Lists objects with a single request. The client limits the duration and size of the response, so one cluster cannot block this
 * process or exhaust its memory.
 * @returns undefined if the server does not have the kind
 * @throws DaemonError if there are more than `max` objects
 */
export async function listAtMost<T>(
  { client }: ObjectApi,
  path: string,
  max: number,
  labelSelector = "",
): Promise<readonly T[] | undefined> {
  const { status, body } = await client.request({ method: "GET", path, query: { labelSelector } });
  if (status === 404) return undefined;
  const { items, message } = fields(body);
  if (status !== 200 || !Array.isArray(items))
    throw new DaemonError("API_REFUSED", `Cannot GET ${path}: HTTP ${status} ${text(message)}`);
  if (items.length > max)
    throw new DaemonError(
      "API_REFUSED",
      `The joiner supports ${max} objects at ${path}: got ${items.length}`,
    );
  return items as T[];
}
