/** Reads and prints the history, for `history`, `explain` and `status`. */

import { DAY_MS, isFailure, MAX_NAMES } from "../../../history/entry.ts";
import { entryLine } from "../../../history/history-text.ts";
import type { HistoryDocument, HistoryQuery } from "../../../history/report.ts";
import { combineHistories, type Row } from "../../../history/rows.ts";
import type { ServiceName } from "../../../model/names.ts";
import { timeText } from "../../../runtime/format-time.ts";
import { listText } from "../../../text/printable.ts";
import { type DaemonClient, parseResponse } from "../../common/daemon-client.ts";
import { withSources } from "../../common/equal-results.ts";
import type { Line } from "../../common/printer.ts";
import type { Session } from "../../common/session.ts";

export type ContextHistory = HistoryDocument & { readonly context: string };

const LAST_CHANGES = 4;
/** `status`, `explain` and `whatif` wait this long for the history. */
export const OPTIONAL_TIMEOUT_MS = 5_000;

/** @throws DaemonError if the daemon does not answer */
export async function readHistory(
  daemon: DaemonClient,
  { scope, sinceSeconds }: HistoryQuery,
): Promise<HistoryDocument> {
  const query = new URLSearchParams({
    ...(scope && { scope }),
    ...(sinceSeconds && { sinceSeconds: String(sinceSeconds) }),
  });
  return parseResponse(await daemon.get(`/history?${query.toString()}`)) as HistoryDocument;
}

/** Skips the daemons that send no history in time, because it must not change the result of another command. */
export async function readOptionalHistories(
  session: Session,
  contexts: readonly string[],
  query: HistoryQuery,
): Promise<readonly ContextHistory[]> {
  if (session.output.isJson) return [];
  const histories: ContextHistory[] = [];
  const requests = contexts.map(async (context) => {
    const history = await readHistory(await session.daemon(context), query);
    if (Array.isArray(history.entries)) histories.push({ ...history, context });
  });
  const timeout = Promise.withResolvers<void>();
  using _timer = setTimeout(timeout.resolve, OPTIONAL_TIMEOUT_MS);
  await Promise.race([Promise.allSettled(requests), timeout.promise]);
  return contexts.flatMap((context) => histories.filter((each) => each.context === context));
}

function readLastDay(
  session: Session,
  contexts: readonly string[],
  scope: string | undefined,
): Promise<readonly ContextHistory[]> {
  return readOptionalHistories(session, contexts, { scope, sinceSeconds: DAY_MS / 1_000 });
}

/** If several clusters have the same id, names their histories after their contexts, so that the entries can be told apart. */
export function nameHistories(histories: readonly ContextHistory[]): readonly HistoryDocument[] {
  return withSources(histories, ({ cluster }) => cluster).map((each) => ({ ...each, cluster: each.source }));
}

export function historyTable(
  rows: readonly Row[],
  scope: string | undefined,
  { output }: Session,
  indent = "",
): readonly Line[] {
  const maxNames = output.isWide ? MAX_NAMES : undefined;
  const cells = rows.map((row) => [
    timeText(row.atMs),
    listText(row.seenIn, maxNames),
    entryLine(row, scope, maxNames),
  ]);
  return [{ rows: [["TIME", "SEEN IN", "WHAT"], ...cells], indent }];
}

/** The end of `explain`. Empty if the service has had no change in the last day. */
export async function lastChangeLines(
  session: Session,
  contexts: readonly string[],
  service: ServiceName,
): Promise<readonly Line[]> {
  const histories = await readLastDay(session, contexts, service);
  const rows = combineHistories(nameHistories(histories)).filter(({ count }) => count > 0);
  if (rows.length === 0) return [];
  const title = `Last changes. For more: ${session.suggest(contexts, "history", service)}`;
  return ["", title, ...historyTable(rows.slice(-LAST_CHANGES), service, session, "  ")];
}

/** The line of a healthy `status`. Empty if nothing has failed in the last day. */
export function pastFailureLines(
  session: Session,
  contexts: readonly string[],
  histories: readonly ContextHistory[],
  namespace: string | undefined,
): readonly string[] {
  const failures = combineHistories(nameHistories(histories)).filter(isFailure);
  if (failures.length === 0) return [];
  const command = session.suggest(contexts, "history", ...(namespace === undefined ? [] : ["-n", namespace]));
  return [
    `Failures in the last day (${failuresText(failures.toReversed())}), the latest at ${timeText(failures.at(-1)!.atMs)}: ${command}`,
  ];
}

/** For example `service shop/cart; lost contact with east, west; ApiUnavailable`. */
function failuresText(failures: readonly Row[]): string {
  const distinct = (namesOf: (row: Row) => string | readonly string[]): readonly string[] => [
    ...new Set(failures.flatMap(namesOf)),
  ];
  const services = distinct((row) => row.services);
  const peers = distinct(({ kind, object = [] }) => (kind === "peer" ? object : []));
  const codes = distinct(({ count, code = [] }) => (count === 0 ? code : []));
  // The number of services is unknown if an entry does not list all of its own.
  const servicesPart = failures.some((row) => row.count > row.services.length)
    ? `many services${services.length > 0 ? `, such as ${services[0]}` : ""}`
    : services.length > 0 && `${services.length === 1 ? "service" : "services"} ${listText(services)}`;
  return [servicesPart, peers.length > 0 && `lost contact with ${listText(peers)}`, listText(codes)]
    .filter(Boolean)
    .join("; ");
}
