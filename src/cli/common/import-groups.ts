/** The second read of `status` and `check`: the names of all imports, if the summaries of the contexts differ. */
import { listOutlines, type SummarizedStatus } from "../../http/status/status-summary.ts";
import { type ContextSummary, summarizeContext } from "../../problems/contexts/context-views.ts";
import { clustersetKey } from "../../problems/duplicate-ids.ts";
import type { Answer, Session } from "./session.ts";

type Summarized = Pick<SummarizedStatus, "self" | "peers" | "problems" | "summary">;

/** Whether clusters of one clusterset may disagree on a primary or a policy. */
export function mayDisagree(all: readonly Summarized[]): boolean {
  return Map.groupBy(all, ({ self }) => clustersetKey(self))
    .values()
    .some((same) => new Set(same.map(({ summary }) => summary.digests.decisions)).size > 1);
}

/** @returns a summary with groups, or an error, for each context whose summary has none */
export async function readMissingGroups(
  session: Session,
  all: readonly (Summarized & { readonly context: string })[],
): Promise<ReadonlyMap<string, Answer<Pick<Summarized, "summary">>>> {
  const answers = await session.queryAll(
    async (daemon) => ({ summary: (await daemon.summary("groups")).summary }),
    undefined,
    all.flatMap(({ context, summary }) => (summary.groups ? [] : context)),
  );
  return new Map(answers.map((answer) => [answer.context, answer]));
}

/** The input of `viewContexts`. Every summary needs its groups if the contexts {@link mayDisagree}. */
export function toContextSummary(status: Summarized & { readonly context: string }): ContextSummary {
  return summarizeContext(status.context, { ...status, imports: listOutlines(status.summary) });
}
