import type { FastifyInstance, FastifyReply, FastifyRequest } from "fastify";
import type { StatusFacts } from "../problems/facts.ts";
import { escapeStrings } from "../text/safe-text.ts";
import { sendError } from "./listener.ts";
import type { RequestQueue } from "./request-queue.ts";
import { FILTER_NAMES } from "./status/service-states.ts";

// The code in page/ is imported on demand, so that the page costs the daemon nothing until it is requested.

const LOOPBACK_HOST = /^(localhost|127(\.\d{1,3}){3}|\[::1\])(:\d+)?$/i;
const MAX_SERVICES = 200;
const MAX_SEARCH_LENGTH = 200;

/**
 * Options of every route of the page. Without the check of the host, any web site could read the page by DNS rebinding.
 * The port is well known, so other sites may only link to the page: their scripts could otherwise keep the daemons busy.
 */
export const PAGE_ROUTE = {
  async onRequest({ host, headers }: FastifyRequest, reply: FastifyReply): Promise<void> {
    reply.headers({ "x-content-type-options": "nosniff", "cache-control": "no-store" });
    if (!LOOPBACK_HOST.test(host))
      await sendError(
        reply,
        403,
        "The page is served only as localhost, 127.0.0.1 or [::1]: run kubectl causeway ui",
      );
    else if (headers["sec-fetch-site"]?.endsWith("-site") && headers["sec-fetch-dest"] !== "document")
      await sendError(reply, 403, "Other sites may only link to the page");
  },
};

export function addPageFiles(server: FastifyInstance): void {
  for (const path of ["/", "/page/:name"])
    server.get<{ Params: { name?: string } }>(path, PAGE_ROUTE, async ({ params }, reply) => {
      const { readPageFile } = await import("./page/page-files.ts");
      const file = await readPageFile(params.name ?? "index.html");
      if (file === undefined) return sendError(reply, 404, "The page has no such file");
      return reply.headers(file.headers).send(file.body);
    });
  // The page links to the runbooks of this version, so that they open without a clone or access to the internet.
  server.get<{ Params: { "*": string } }>("/docs/*", PAGE_ROUTE, async ({ params }, reply) => {
    const { renderManualPage } = await import("./page/manual-page.ts");
    const file = await renderManualPage(params["*"]);
    if (file === undefined) return sendError(reply, 404, "The manual has no such page");
    return reply.headers(file.headers).send(file.body);
  });
}

export function addPageData(
  server: FastifyInstance,
  sources: { status(): StatusFacts },
  queue: RequestQueue,
): void {
  // A daemon shows only its own cluster, so the list is empty. `causeway ui` serves this path with one view for each cluster.
  server.get("/page/views", PAGE_ROUTE, () => []);
  server.get<{ Querystring: Record<string, unknown> }>(
    "/page/overview",
    PAGE_ROUTE,
    async (request, reply) => {
      const { query } = request;
      const { search = "" } = query;
      const [offset, limit] = [Number(query.offset ?? 0), Number(query.limit ?? MAX_SERVICES)];
      if (typeof search !== "string" || search.length > MAX_SEARCH_LENGTH)
        return sendError(reply, 400, `search must be one text of at most ${MAX_SEARCH_LENGTH} characters`);
      if (
        ![offset, limit, offset + limit].every((count) => Number.isSafeInteger(count) && count >= 0) ||
        limit > MAX_SERVICES
      )
        return sendError(
          reply,
          400,
          `offset and limit must be integers from 0, and limit at most ${MAX_SERVICES}`,
        );
      const [only, lacking] = [listOf(query.only), listOf(query.lacking)];
      const filters = FILTER_NAMES.filter((name) => only.includes(name));
      if (filters.length < new Set(only).size)
        return sendError(reply, 400, `only must be one of ${FILTER_NAMES.join(", ")}`);
      const { buildOverview } = await import("./page/overview.ts");
      return queue.runFor(request, async () =>
        escapeStrings(
          await buildOverview(sources.status(), { only: filters, search, lacking, offset, limit }),
        ),
      );
    },
  );
}

/** Reads a query parameter that may be repeated. */
function listOf(value: unknown): readonly string[] {
  return [value ?? []].flat().map(String);
}
