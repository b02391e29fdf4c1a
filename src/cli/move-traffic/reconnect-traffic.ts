/** What the daemons report for `reconnect`: the services that have left a cluster, and those that still need it. */

import { isDeepStrictEqual } from "node:util";
import type { HistoryDocument } from "../../history/report.ts";
import type { StatusDocument } from "../../http/status/status-text.ts";
import { namespaceOf, type ServiceName } from "../../model/names.ts";
import { namesText } from "../../problems/incident-text.ts";
import { findWriteOutage, withFailedWrites } from "../../problems/unwritten-text.ts";
import type { DaemonClient } from "../common/daemon-client.ts";
import type { Session } from "../common/session.ts";
import { readHistory } from "../inspect/history/history-lines.ts";
import {
  type ClientName,
  findDrained,
  findLeft,
  keepLatest,
  listClientNames,
  usesCluster,
} from "./left-services.ts";
import type { Obstacle } from "./restartable-deployments.ts";

export interface ReconnectRequest {
  readonly cluster: string;
  readonly namespace: string | undefined;
  readonly service: ServiceName | undefined;
}

export interface Destination {
  readonly cluster: string;
  /** Absent for the pods of an attached Service that is not exported. */
  readonly readyPods?: number | undefined;
}

/** An export of the cluster, for the clients of all given contexts. */
export interface ServiceTraffic {
  /** The Services that are attached to it. */
  readonly attached: readonly ServiceName[];
  /** Whether a failback, a drain or `--service` has selected it. */
  readonly hasLeft: boolean;
  /** Undefined if no history has the move. */
  readonly leftAtMs: number | undefined;
  /** Where the clients go that no longer use the cluster. */
  readonly destinations: readonly Destination[];
  /** Whether some clients use the cluster in place of another one. */
  readonly isInFailover: boolean;
  /** Why its pods must keep running. */
  readonly obstacle: Obstacle | undefined;
}

export interface Traffic {
  /** By the daemons' clocks, which also date the moves. */
  readonly nowMs: number;
  /** With `--service`, this has the rest of its namespace too, because services can share pods. */
  readonly services: ReadonlyMap<ServiceName, ServiceTraffic>;
  /** By context. They are not newer than `services`. */
  readonly histories: Histories;
}

type Histories = ReadonlyMap<string, HistoryDocument>;

interface Use extends ClientName {
  readonly observer: string;
  readonly isUnwritten: boolean;
}

/** @throws DaemonError unless every daemon answers */
export async function readTraffic(session: Session, request: ReconnectRequest): Promise<Traffic> {
  const histories = await readHistories(session, request);
  return readServices(session, request, histories, (daemon) => daemon.detailedStatus(request.namespace));
}

/**
 * Like {@link readTraffic}, but reads only the given services unless a history has changed since the last reading. A new failover of
 * any other service changes the history.
 */
export async function readTrafficAgain(
  session: Session,
  request: ReconnectRequest,
  last: Histories,
  services: readonly ServiceName[],
): Promise<Traffic> {
  const histories = await readHistories(session, request);
  const isUnchanged = histories
    .entries()
    .every(
      ([context, { entries, notStored }]) =>
        !notStored && isDeepStrictEqual(entries, last.get(context)?.entries),
    );
  return readServices(session, request, histories, (daemon) =>
    isUnchanged ? daemon.statusOf(services, true) : daemon.detailedStatus(request.namespace),
  );
}

async function readHistories(session: Session, { namespace }: ReconnectRequest): Promise<Histories> {
  const read = async (context: string) =>
    [context, await readHistory(await session.daemon(context), { scope: namespace })] as const;
  return new Map(await session.mapContexts(read));
}

async function readServices(
  session: Session,
  request: ReconnectRequest,
  histories: Histories,
  readStatus: (daemon: DaemonClient) => Promise<StatusDocument>,
): Promise<Traffic> {
  const { cluster, namespace } = request;
  const reports = await session.mapContexts(async (context) => {
    const daemon = await session.daemon(context);
    const status = await readStatus(daemon);
    // `histories` is older than the status, so it can lack a failback that the status shows.
    return { status, history: await readHistory(daemon, { scope: namespace }) };
  });
  const { selected, times } = findMoves(reports, request);
  const uses = reports
    .flatMap(({ status }) => listUses(status, cluster))
    .filter(({ imported }) => namespace === undefined || namespaceOf(imported.service) === namespace);
  const services = Map.groupBy(uses, ({ imported }) => imported.service)
    .entries()
    .map(([service, same]): [ServiceName, ServiceTraffic] => [
      service,
      {
        attached: same.flatMap((use) => use.attached?.service ?? []),
        hasLeft: selected.has(service),
        leftAtMs: times.get(service),
        destinations: listDestinations(same, cluster),
        isInFailover: same.some((use) => isInFailover(use, cluster)),
        obstacle: findObstacle(same, cluster),
      },
    ]);
  return {
    nowMs: Math.max(...reports.map(({ history }) => history.nowMs)),
    services: new Map(services),
    histories,
  };
}

function findMoves(
  reports: readonly { readonly status: StatusDocument; readonly history: HistoryDocument }[],
  { cluster, service: only }: ReconnectRequest,
): { readonly selected: ReadonlySet<ServiceName>; readonly times: ReadonlyMap<ServiceName, number> } {
  const moves = reports.flatMap(({ status, history }) => [
    ...findLeft(history, status, cluster),
    ...findDrained(history, status, cluster),
  ]);
  const times = new Map<ServiceName, number>();
  for (const [service, atMs] of moves) if (atMs !== undefined) keepLatest(times, service, atMs);
  return { selected: new Set(only ? [only] : moves.map(([service]) => service)), times };
}

function listUses(status: StatusDocument, cluster: string): readonly Use[] {
  const { self, problems } = status;
  const names = listClientNames(status, cluster);
  const nameOf = ({ imported, attached }: ClientName): string => (attached ?? imported).service;
  const all = names.map(nameOf);
  const unwritten = new Set(findWriteOutage(problems) ? all : withFailedWrites(all, problems));
  return names.map((name) => ({ ...name, observer: self.cluster, isUnwritten: unwritten.has(nameOf(name)) }));
}

function listDestinations(uses: readonly Use[], cluster: string): readonly Destination[] {
  const all = uses
    .filter((use) => !usesCluster(use, cluster))
    .flatMap(({ shares, imported }) =>
      shares.map(({ cluster: id }) => ({
        cluster: id,
        readyPods: imported.clusters.find((each) => each.cluster === id)?.ready,
      })),
    );
  return [...new Map(all.map((each) => [each.cluster, each])).values()];
}

/** The local pods of an attached Service always get traffic, so it is no failover if they stay in use after a drain. */
function isInFailover(use: Use, cluster: string): boolean {
  const { imported, attached, observer } = use;
  if (!usesCluster(use, cluster)) return false;
  if (attached === undefined) return imported.traffic?.to !== "nearest" || imported.returning !== undefined;
  if (attached.returning !== undefined) return true;
  if (!attached.keepsOwnPods || observer === cluster) return false;
  // Failed local pods keep a share while Kubernetes lists them as ready. A daemon of 0.14.0 reports that only as a problem.
  const hasFailedPods = attached.problems.some(({ reason }) => reason === "FailedEndpointsInUse");
  return attached.hasMoved ?? (hasFailedPods || !usesCluster(use, observer));
}

function findObstacle(uses: readonly Use[], cluster: string): Obstacle | undefined {
  const observersOf = (some: readonly Use[]): string => namesText(some.map(({ observer }) => observer));
  if (uses.some(({ imported }) => imported.primary !== undefined))
    return {
      because: "it has a primary",
      instead: "To move its clients, stop the old primary, and promote a standby",
    };
  const dependent = uses.filter((use) => isInFailover(use, cluster));
  if (dependent.some(({ imported }) => imported.traffic?.to === "last_resort"))
    return {
      because: `${cluster} is the last resort of the clients in ${observersOf(dependent)}`,
      instead: "Give the service ready pods in another cluster first",
    };
  if (dependent.length > 0)
    return {
      because: `a failover or a gradual return in ${observersOf(dependent)} still uses ${cluster}`,
      instead: "Repeat this command after the failback",
    };
  const unwritten = uses.filter(({ isUnwritten }) => isUnwritten);
  if (unwritten.length === 0) return undefined;
  return {
    because: `its endpoints in ${observersOf(unwritten)} may be outdated, because writes to Kubernetes fail`,
    instead: "Repair the problem that status reports first",
  };
}
