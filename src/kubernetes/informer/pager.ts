import { fields, text } from "../../text/json.ts";
import type { ApiResponse } from "../client/response.ts";
import { type End, endOfResponse } from "./watch-expiry-and-errors.ts";

export interface ListPages {
  readonly pageSize: number;
  /** Discards the items that were read before. Called before the first page, also when the list is restarted. */
  begin(): void;
  read(query: Readonly<Record<string, string>>): Promise<ApiResponse>;
  /** Waits after status 429. @throws when aborted */
  throttled(end: End): Promise<void>;
}

type Listed =
  | { readonly kind: "complete"; readonly resourceVersion: string }
  | { readonly kind: "ended"; readonly end: End };

/**
 * Reads a list from the API server's watch cache, as client-go's reflector does. The list is at least as new as
 * `resourceVersion`. The request has no `limit`: with a limit, Kubernetes before 1.34 reads from etcd instead of the cache. Falls
 * back to {@link readList} if the server does not have that resource version.
 */
export async function readCachedList(pages: ListPages, resourceVersion: string): Promise<Listed> {
  const cached = await readPages(pages, { resourceVersion });
  if (cached.kind === "complete" || (cached.kind === "ended" && cached.end.reason !== "expired"))
    return cached;
  return readList(pages);
}

/**
 * Reads a list page by page. If the continue token expires (status 410), reads the whole list again in one response.
 * @throws errors of `read` and `throttled`, and Error for a list without a resource version
 */
export async function readList(pages: ListPages): Promise<Listed> {
  const paged = await readPages(pages, { limit: String(pages.pageSize) });
  if (paged.kind !== "token expired") return paged;
  const whole = await readPages(pages, {});
  if (whole.kind !== "token expired") return whole;
  throw new Error("the API server split a list that was requested without a limit");
}

async function readPages(
  pages: ListPages,
  query: Readonly<Record<string, string>>,
): Promise<Listed | { readonly kind: "token expired" }> {
  pages.begin();
  let position: Readonly<Record<string, string>> = {};
  for (;;) {
    const response = await pages.read({ ...query, ...position });
    if (response.status === 410 && position.continue !== undefined) return { kind: "token expired" };
    if (response.status === 429) {
      await pages.throttled(endOfResponse(response));
    } else if (response.status !== 200) {
      return { kind: "ended", end: endOfResponse(response) };
    } else {
      const metadata = fields(fields(response.body).metadata);
      const next = text(metadata.continue);
      if (next === "") return { kind: "complete", resourceVersion: versionOf(metadata) };
      position = { continue: next };
    }
  }
}

function versionOf(metadata: ReturnType<typeof fields>): string {
  const version = text(metadata.resourceVersion);
  if (version === "") throw new Error("the list has no resourceVersion");
  return version;
}
