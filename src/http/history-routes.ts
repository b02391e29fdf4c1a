import type { FastifyInstance } from "fastify";
import { historyText } from "../history/history-text.ts";
import type { HistoryDocument, HistoryQuery } from "../history/report.ts";
import { isDnsLabel, isServiceName } from "../model/names.ts";
import { sendError } from "./listener.ts";
import { PAGE_ROUTE } from "./page-routes.ts";
import { render } from "./render.ts";
import { RequestQueue } from "./request-queue.ts";

export interface HistorySource {
  /** Undefined until the daemon has listed the Kubernetes API. */
  history(query: HistoryQuery): Promise<HistoryDocument> | undefined;
}

const NOT_STARTED = "The daemon has not listed the Kubernetes API yet";

/** These routes have their own queue, because they may wait for the Kubernetes API. */
export function addHistory(server: FastifyInstance, source: HistorySource): void {
  const queue = new RequestQueue();
  server.get<{ Querystring: Partial<Record<keyof HistoryQuery, string | string[]>> }>(
    "/history",
    async (request, reply) => {
      const { scope, sinceSeconds } = request.query;
      if (scope !== undefined && (Array.isArray(scope) || !(isServiceName(scope) || isDnsLabel(scope))))
        return sendError(reply, 400, "scope must be one NAMESPACE or NAMESPACE/SERVICE");
      if (sinceSeconds !== undefined && !/^\d{1,10}$/.test(String(sinceSeconds)))
        return sendError(reply, 400, "sinceSeconds must be one whole number of seconds, such as 3600");
      const query = { scope, sinceSeconds: sinceSeconds === undefined ? undefined : Number(sinceSeconds) };
      const body = await queue.runFor(request, async () => {
        const history = await source.history(query);
        return history && render(request, reply, history, historyText);
      });
      return body ?? sendError(reply, 503, NOT_STARTED);
    },
  );
  server.get<{ Querystring: { range?: string | string[] } }>(
    "/page/history",
    PAGE_ROUTE,
    async (request, reply) => {
      const { buildTimeline } = await import("./page/timeline.ts");
      const timeline = await queue.runFor(request, async () => {
        const history = await source.history({});
        return history && buildTimeline([history], String(request.query.range));
      });
      return timeline ?? sendError(reply, 503, NOT_STARTED);
    },
  );
}
