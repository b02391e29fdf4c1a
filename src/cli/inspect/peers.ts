import { table } from "../../http/status/safe-text.ts";
import { byText } from "../../model/names.ts";
import { isMember } from "../operate/clusterset.ts";
import { type Command, defineCommand } from "../operate/command.ts";
import { worstOf } from "../operate/health.ts";
import { type Answer, noAnswerLine } from "../operate/session.ts";
import { durationText, MARKS } from "../operate/text.ts";
import { daemonTimeMs, isReachable, type Peer, rttText, type StatusReport } from "./status-report.ts";

type View = Pick<StatusReport, "health" | "self" | "peers">;

const HELP = `Shows which cluster reaches which: one row for each context, one column for each cluster.

Usage: causeway peers [--contexts A,B,C]

With -o wide, each connection has a row of its own, with its cause.`;

/** With more clusters, counts are printed instead of the matrix, which would be wider than a terminal. */
const MAX_COLUMNS = 10;

export const command: Command = defineCommand({
  help: HELP,
  options: {},
  async run(session) {
    const clusters = await session.queryAll(async (daemon): Promise<View> => {
      const { self, peers } = await daemon.status();
      return { health: self.isolated ? "critical" : peers.some(isSilent) ? "warning" : "ok", self, peers };
    });
    const health = worstOf(clusters.map((cluster) => cluster.health));
    await session.output.result("peers", { health, clusters }, () =>
      peersLines(clusters, session.output.isWide),
    );
    return health;
  },
});

function isSilent(peer: Peer): boolean {
  return isMember(peer) && !isReachable(peer) && peer.verdict !== "restarting";
}

function peersLines(answers: readonly Answer<View>[], isWide: boolean): readonly string[] {
  const views = answers.filter((answer) => answer.error === undefined);
  const errors = answers.filter((answer) => answer.error !== undefined).map(noAnswerLine);
  if (views.length === 0) return errors;
  const peerIds = views.flatMap(({ peers }) => peers.map(({ cluster }) => cluster)).sort(byText);
  // Order the columns like the rows. For a context that did not answer, assume that its name is the cluster id.
  const rowIds = answers.flatMap((answer) =>
    answer.error === undefined ? answer.self.cluster : peerIds.filter((id) => id === answer.context),
  );
  const ids = [...new Set([...rowIds, ...peerIds])];
  if (isWide) return [...connectionLines(views, () => true), ...errors];
  const overview = ids.length > MAX_COLUMNS ? countRows(views) : matrixRows(answers, ids);
  const details = [...connectionLines(views, isSilent), ...errors];
  return [...table(overview), ...(details.length > 0 ? ["", ...details] : [])];
}

function matrixRows(answers: readonly Answer<View>[], ids: readonly string[]): readonly string[][] {
  const rows = answers.map((view) => {
    if (view.error !== undefined) return [view.context, ...ids.map(() => MARKS.unknown)];
    const cells = new Map<string, string>(view.peers.map((peer) => [peer.cluster, stateText(peer, view)]));
    cells.set(view.self.cluster, "-");
    return [view.self.cluster, ...ids.map((id) => cells.get(id) ?? "not joined")];
  });
  return [["SEEN FROM", ...ids], ...rows];
}

function countRows(views: readonly View[]): readonly string[][] {
  const rows = views.map(({ self, peers }) => {
    const groups = [...Map.groupBy(peers, ({ verdict }) => verdict)];
    return [self.cluster, groups.map(([verdict, all]) => `${all.length} ${verdict}`).join(", ")];
  });
  return [["SEEN FROM", "PEERS"], ...rows];
}

function connectionLines(views: readonly View[], isShown: (peer: Peer) => boolean): readonly string[] {
  const rows = views.flatMap((view) =>
    view.peers.filter(isShown).map((peer) => {
      const { cluster, cause, lastError } = peer;
      const error = lastError === undefined ? "" : `; ${lastError.message}`;
      return [view.self.cluster, cluster, stateText(peer, view), cause + error];
    }),
  );
  return rows.length === 0 ? [] : table([["FROM", "TO", "STATE", "CAUSE"], ...rows]);
}

function stateText(peer: Peer, { self }: View): string {
  if (isReachable(peer)) return `${MARKS.ok} ${peer.verdict === "connected" ? rttText(peer) : peer.verdict}`;
  const state = `${peer.verdict} ${durationText(daemonTimeMs(self) - Date.parse(peer.since ?? ""))}`;
  return isSilent(peer) ? `${MARKS.critical} ${state}` : state;
}
