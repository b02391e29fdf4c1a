import { listNotes } from "../../../history/history-text.ts";
import type { HistoryDocument } from "../../../history/report.ts";
import { combineHistories } from "../../../history/rows.ts";
import { DaemonError } from "../../../model/errors.ts";
import type { ServiceName } from "../../../model/names.ts";
import { COMMON_OPTIONS, type Command, defineCommand } from "../../common/command.ts";
import type { DaemonClient } from "../../common/daemon-client.ts";
import { parseNamespace } from "../../common/flags.ts";
import { type Health, worstOf } from "../../common/health.ts";
import { checkEqualIds } from "../../common/identities.ts";
import { listServices, resolveService, withServiceSuggestion } from "../../common/names.ts";
import { noAnswerLines } from "../../common/session.ts";
import { historyTable, nameHistories, readHistory } from "./history-lines.ts";
import { cutBefore, parseSince, requirePast } from "./history-since.ts";

const HELP = `Shows what has happened: where traffic moved and why, lost peers, drains, pauses, promotions and critical problems.

Usage: causeway history [[NAMESPACE/]SERVICE] [--since TIME]

  -n, --namespace NAME     only the services of this namespace
  --since TIME             a duration such as 90m or 7d, or a time such as 2027-01-02T03:00:00Z (default: 24h)

Failures in the history do not change the exit status. It is 1 if a daemon cannot store its history.`;

export const command: Command = defineCommand({
  help: HELP,
  options: { namespace: COMMON_OPTIONS.namespace, since: { type: "string", default: "24h" } },
  operand: { name: "service", isOptional: true, completion: "services" },
  async run(session, values, operand) {
    const namespace = parseNamespace("--namespace", values.namespace);
    const since = parseSince(values.since);
    const service = operand ? await resolveService(session, operand, namespace) : undefined;
    const scope = service ?? namespace;
    const clusters = await session.queryAll(async (daemon) => {
      const history =
        since.kind === "age"
          ? await readHistory(daemon, { scope, sinceSeconds: since.seconds })
          : cutBefore(await readHistory(daemon, { scope }), since.atMs);
      const health: Health = history.notStored === undefined ? "ok" : "warning";
      return { ...history, health, notFound: service && (await whyNotFound(daemon, service, history)) };
    });
    const histories = clusters.filter((each) => each.error === undefined);
    if (since.kind === "time") requirePast(since.atMs, histories);
    if (histories.length === clusters.length && histories.every(({ notFound }) => notFound))
      throw new DaemonError("API_REFUSED", histories[0]!.notFound!);
    await checkEqualIds(session, histories);
    const health = worstOf(clusters.map((cluster) => cluster.health));
    await session.output.result("history", { health, clusters }, () => {
      const named = nameHistories(histories);
      const rows = combineHistories(named);
      const table =
        rows.length > 0 ? historyTable(rows, scope, session) : [`No entries (--since ${values.since})`];
      return [...(histories.length > 0 ? table : []), ...listNotes(named), ...noAnswerLines(clusters)];
    });
    return health;
  },
});

/** A misspelt name must not look like a service to which nothing has happened. */
async function whyNotFound(
  daemon: DaemonClient,
  service: ServiceName,
  { entries }: HistoryDocument,
): Promise<string | undefined> {
  if (entries.some(({ services }) => services.includes(service))) return undefined;
  const known = listServices(await daemon.statusAbout(service));
  if (known.includes(service)) return undefined;
  return withServiceSuggestion(
    `No service is called ${service}, and no entry in this time names it`,
    service,
    known,
  );
}
