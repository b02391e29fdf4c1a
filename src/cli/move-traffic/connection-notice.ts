/** The notices of `whatif` and `status` about clients that may still be connected to a cluster that their traffic has left. */

import { DAY_MS, type Entry } from "../../history/entry.ts";
import type { HistoryQuery } from "../../history/report.ts";
import type { StatusDocument } from "../../http/status/status-text.ts";
import { DaemonError } from "../../model/errors.ts";
import type { ServiceName } from "../../model/names.ts";
import { namesText } from "../../problems/incident-text.ts";
import { systemClock } from "../../runtime/clock.ts";
import { durationText } from "../../runtime/format-time.ts";
import { listText } from "../../text/printable.ts";
import type { DaemonClient } from "../common/daemon-client.ts";
import type { Session } from "../common/session.ts";
import {
  type ContextHistory,
  OPTIONAL_TIMEOUT_MS,
  pastFailureLines,
  readOptionalHistories,
} from "../inspect/history/history-lines.ts";
import type { Peer } from "../inspect/status/status-report.ts";
import { clustersLeftBy, findLeft, keepLatest } from "./left-services.ts";
import { oldPodsOf, readServerPods } from "./server-pods.ts";

const MAX_NAMES = 5;

type MemberFilter = (member: {
  readonly cluster: string;
  readonly region: string;
  readonly verdict?: string;
}) => boolean;

/** The services whose new connections from one cluster have left another, with the times. */
interface Left {
  readonly observer: string;
  readonly cluster: string;
  readonly times: ReadonlyMap<ServiceName, number>;
}

interface Notice {
  readonly cluster: string;
  /** The clusters of the clients. */
  readonly observers: readonly string[];
  readonly services: readonly ServiceName[];
  /** Absent if the cluster's daemon is not among those that answered. */
  readonly context: string | undefined;
  readonly arePodsChecked: boolean;
}

/** Gives undefined, and reports the effect, if the read fails or the notice's time is over. */
type ReadInTime = <T>(context: string, read: Promise<T>, effect: string) => Promise<T | undefined>;

/** The notice of `whatif`. @param losses clusters, regions and zones */
export async function connectedClientLines(
  session: Session,
  contexts: readonly string[],
  losses: readonly string[],
): Promise<readonly string[]> {
  const isLost: MemberFilter = ({ cluster, region }) =>
    losses.includes(cluster) || losses.includes(`region:${region}`);
  const { notices } = await readNotices(session, contexts, {}, isLost);
  return asBlock(notices.flatMap((notice) => noticeLines(session, contexts, notice, [])));
}

/** The end of a healthy `status`: the failures of the last day, and the connections that they may have left behind. */
export async function lastDayLines(
  session: Session,
  contexts: readonly string[],
  namespace: string | undefined,
): Promise<readonly string[]> {
  const lastDay = { scope: namespace, sinceSeconds: DAY_MS / 1_000 };
  const { histories, notices } = await readNotices(session, contexts, lastDay);
  const flags = [...(namespace === undefined ? [] : ["-n", namespace]), "--dry-run"];
  const lines = [
    ...pastFailureLines(session, contexts, histories, namespace),
    ...notices.flatMap((notice) => noticeLines(session, contexts, notice, flags)),
  ];
  return asBlock(lines);
}

/** The end of `status` while a member is unreachable. @param reports those of the daemons that have answered */
export async function hangingClientLines(
  session: Session,
  reports: readonly { readonly context: string; readonly peers: readonly Peer[] }[],
  namespace: string | undefined,
): Promise<readonly string[]> {
  const isUnreachable: MemberFilter = ({ verdict }) => verdict === "unreachable";
  const contexts = reports.flatMap(({ context, peers }) => (peers.some(isUnreachable) ? context : []));
  const { notices } = await readNotices(session, contexts, { scope: namespace }, isUnreachable);
  const lines = notices.map(
    ({ cluster, observers, services }) =>
      `- If requests to ${servicesText(session, services)} hang, restart ${services.length === 1 ? "its" : "their"} clients in ${namesText(observers)}. They may still be connected to ${cluster}, since an earlier failover or drain.`,
  );
  return asBlock(lines);
}

function asBlock(lines: readonly string[]): readonly string[] {
  return lines.length === 0 ? [] : ["", ...lines];
}

function noticeLines(
  session: Session,
  contexts: readonly string[],
  { cluster, observers, services, context = cluster, arePodsChecked }: Notice,
  flags: readonly string[],
): readonly string[] {
  const command = session.suggest([...new Set([...contexts, context])], "reconnect", cluster, ...flags);
  return [
    `- Clients of ${servicesText(session, services)} in ${namesText(observers)} may still be connected to ${cluster}, and would fail with it, unless the servers limit the age of connections.`,
    ...(arePodsChecked
      ? []
      : [`  The pods in ${cluster} were not checked, and may have been replaced since.`]),
    `  To move these connections: ${command}`,
  ];
}

function servicesText({ output }: Session, services: readonly ServiceName[]): string {
  return listText(services.toSorted(), output.isWide ? Infinity : MAX_NAMES);
}

/**
 * All reads share one time limit. A slow daemon does not delay the reads from the others.
 * @param isWanted selects the clusters that traffic has left. Default: all
 */
async function readNotices(
  session: Session,
  contexts: readonly string[],
  query: HistoryQuery,
  isWanted?: MemberFilter,
): Promise<{ readonly histories: readonly ContextHistory[]; readonly notices: readonly Notice[] }> {
  const timeout = Promise.withResolvers<void>();
  using _timer = systemClock.setTimer(OPTIONAL_TIMEOUT_MS, timeout.resolve);
  const failLate = async (): Promise<never> => {
    await timeout.promise;
    throw new DaemonError(
      "API_UNAVAILABLE",
      `This check has a limit of ${durationText(OPTIONAL_TIMEOUT_MS)}`,
    );
  };
  const readInTime: ReadInTime = (context, read, effect) =>
    session.kubectl(context).api.unlessFailed(Promise.race([read, failLate()]), effect);
  const found = await Promise.all(
    contexts.map(async (context) => {
      const [history] = await readOptionalHistories(session, [context], query);
      const left =
        history &&
        (await readInTime(
          context,
          readLeft(session, history, isWanted),
          "open connections may be overlooked",
        ));
      return { history, left };
    }),
  );
  const histories = found.flatMap(({ history }) => history ?? []);
  const byCluster = Map.groupBy(
    found.flatMap(({ left }) => left ?? []),
    ({ cluster }) => cluster,
  );
  const notices = await Promise.all(
    Array.from(byCluster, ([cluster, left]) =>
      checkPods(
        session,
        readInTime,
        cluster,
        left,
        histories.find((each) => each.cluster === cluster)?.context,
      ),
    ),
  );
  return { histories, notices: notices.filter(({ services }) => services.length > 0) };
}

/** Reads the traffic of the services only if the history has a failback or a drain. */
async function readLeft(
  session: Session,
  history: ContextHistory,
  isWanted: MemberFilter | undefined,
): Promise<readonly Left[]> {
  const { context, cluster: observer, entries, scope } = history;
  let clusters = [...new Set(entries.flatMap(clustersLeftBy))].filter((cluster) => cluster !== observer);
  if (clusters.length === 0) return [];
  const daemon = await session.daemon(context);
  if (isWanted !== undefined) {
    const { self, peers } = await daemon.members();
    // The clients of a lost cluster fail anyway.
    const wanted: readonly string[] = isWanted(self)
      ? []
      : peers.filter(isWanted).map(({ cluster }) => cluster);
    clusters = clusters.filter((cluster) => wanted.includes(cluster));
    if (clusters.length === 0) return [];
  }
  const moves = entries.filter((entry) =>
    clustersLeftBy(entry).some((cluster) => clusters.includes(cluster)),
  );
  const [namespace, ...others] = new Set(moves.map((entry) => scope ?? entry.namespace));
  const statuses = (await readNamedServices(daemon, moves)) ?? [
    await daemon.detailedStatus(others.length === 0 ? namespace : undefined),
  ];
  return clusters.map((cluster) => {
    const times = new Map<ServiceName, number>();
    for (const status of statuses)
      for (const [service, atMs] of findLeft(history, status, cluster)) keepLatest(times, service, atMs);
    return { observer, cluster, times };
  });
}

/** @returns undefined if the moves have too many services, or do not name all of them */
async function readNamedServices(
  daemon: DaemonClient,
  moves: readonly Entry[],
): Promise<readonly StatusDocument[] | undefined> {
  if (moves.some(({ count, services }) => count > services.length)) return undefined;
  const names = new Set(moves.flatMap(({ services }) => services));
  const statuses = await daemon.statusesOf([...names], true);
  if (statuses === undefined) return undefined;
  // A Service can be attached to an import with another name. `findLeft` needs both in one status.
  const attached = statuses.flatMap((status) => status.attached);
  const missing = new Set(attached.flatMap((each) => each.import ?? [])).difference(names);
  const ofImports = await daemon.statusesOf([...missing], true);
  return ofImports && [...statuses, ...ofImports].map((status) => ({ ...status, attached }));
}

/** Leaves out the services whose pods have all been replaced since their move. */
async function checkPods(
  session: Session,
  readInTime: ReadInTime,
  cluster: string,
  left: readonly Left[],
  context: string | undefined,
): Promise<Notice> {
  const services = left.flatMap(({ times }) => [...times.keys()]);
  const pods =
    context === undefined
      ? undefined
      : await readInTime(
          context,
          readServerPods(session.kubectl(context), services),
          "its pods were not checked",
        );
  const connected = left.flatMap(({ observer, times }) =>
    [...times].flatMap(([service, atMs]) =>
      pods && oldPodsOf(pods, service, atMs)?.length === 0 ? [] : { observer, service },
    ),
  );
  return {
    cluster,
    observers: connected.map(({ observer }) => observer),
    services: [...new Set(connected.map(({ service }) => service))],
    context,
    arePodsChecked: pods !== undefined,
  };
}
