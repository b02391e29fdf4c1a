import { isReachable } from "../../model/member.ts";
import type { ClusterId } from "../../model/names.ts";
import type { Store } from "../../store/store.ts";
import { signLoss } from "../../trust/signatures.ts";
import type { Loss } from "../../wire/frames.ts";
import type { Handshake } from "../connections/handshake.ts";
import type { Context } from "../context/context.ts";
import type { ReplicatedLogs } from "../logs/replicated-logs.ts";
import { HUB_LINKS } from "../overlay/topology.ts";
import type { WantedSessions } from "../overlay/wanted-sessions.ts";
import type { Session } from "../session/session.ts";
import type { Sessions } from "../session/sessions.ts";
import type { Membership } from "./membership.ts";
import type { Peer } from "./peer.ts";

/** After reports from this many clusters, this cluster probes the lost peer itself. Further reports are ignored. */
const REPORTERS_COUNT = 3;
const KEPT_MS = 60_000;
const CLUSTERS_MAX_COUNT = 1_024;

interface Reports {
  readonly byReporter: Map<ClusterId, Loss>;
  readonly atMs: number;
  hasProbed: boolean;
}

interface FailureReportsParts {
  readonly store: Store;
  readonly membership: Membership;
  readonly sessions: Sessions;
  readonly wantedSessions: WantedSessions;
  readonly handshake: Handshake;
  readonly logs: ReplicatedLogs;
}

/**
 * Sends and receives signed reports (`Loss`) that the connection to a cluster failed. A report does not change the state of a
 * peer. After reports from three clusters, or from the hubs, this cluster probes the peer itself.
 */
export class FailureReports {
  readonly #context: Context;
  readonly #parts: FailureReportsParts;
  readonly #reports = new Map<ClusterId, Reports>();

  constructor(context: Context, parts: FailureReportsParts) {
    this.#context = context;
    this.#parts = parts;
  }

  /** Reports that a directly connected peer became unreachable. Does nothing in a full mesh, where every cluster detects this. */
  report({ cluster, sessions }: Peer): void {
    if (this.#parts.wantedSessions.isMesh || sessions.lastHeardMs === undefined) return;
    const loss = this.#sign(cluster);
    if (loss !== undefined) this.#add(loss, undefined);
  }

  /** In a full mesh, reports to all other clusters that the machine of a cluster's daemon has failed. See `HostChecks`. */
  reportFailedHost(cluster: ClusterId): void {
    const loss = this.#sign(cluster);
    if (loss === undefined) return;
    const frame = { kind: "losses", losses: [loss] } as const;
    for (const session of this.#parts.sessions.open)
      if (session.cluster !== cluster && !session.isWithReplica) session.send(frame);
  }

  /** Handles received reports if the clusters do not form a full mesh. In a full mesh, `HostChecks` handles them. */
  receive(from: Session, losses: readonly Loss[]): void {
    const { heads } = this.#parts.logs;
    for (const loss of losses)
      if (this.#isNew(loss) && from.mayCheck() && heads.isLossSigned(loss, this.#context.wallMs))
        this.#add(loss, from);
  }

  /** Removes the reports about a cluster. Called when newer signed data of the cluster proves that it is alive. */
  clear(cluster: ClusterId): void {
    this.#reports.delete(cluster);
  }

  #sign(cluster: ClusterId): Loss | undefined {
    const mark = this.#parts.store.markOf(cluster);
    if (mark === undefined) return undefined;
    const loss = { cluster, epoch: mark.epoch, beacon: mark.beacon, reporter: this.#parts.store.self };
    return { ...loss, ...signLoss(this.#parts.handshake.identity, loss) };
  }

  #isNew({ cluster, epoch, beacon, reporter }: Loss): boolean {
    if (reporter === cluster || cluster === this.#parts.store.self) return false;
    const mark = this.#parts.store.markOf(cluster);
    if (mark === undefined || mark.epoch > epoch || (mark.epoch === epoch && mark.beacon > beacon))
      return false;
    const known = this.#current(cluster)?.byReporter;
    return known === undefined || (known.size < REPORTERS_COUNT && !known.has(reporter));
  }

  #add(loss: Loss, from: Session | undefined): void {
    const { cluster, reporter } = loss;
    this.#removeExpired();
    if (this.#reports.size >= CLUSTERS_MAX_COUNT && !this.#reports.has(cluster)) return;
    const reports = this.#current(cluster) ?? {
      byReporter: new Map<ClusterId, Loss>(),
      atMs: this.#context.nowMs,
      hasProbed: false,
    };
    this.#reports.set(cluster, reports);
    reports.byReporter.set(reporter, loss);
    for (const session of this.#parts.sessions.open)
      if (session !== from) session.send({ kind: "losses", losses: [loss] });
    if (reports.byReporter.size < this.#reportersNeeded || reports.hasProbed) return;
    reports.hasProbed = true;
    this.#parts.membership.get(cluster)?.reportedLost();
  }

  /** With hubs, a cluster has fewer than three sessions, so only its hubs can report it. */
  get #reportersNeeded(): number {
    const { wantedSessions, membership } = this.#parts;
    if (wantedSessions.hubs.length === 0 || !this.#context.limits.hasFastDetection) return REPORTERS_COUNT;
    const reachable = wantedSessions.hubs.filter((hub) =>
      isReachable(membership.get(hub)?.state ?? "unreachable"),
    );
    return Math.min(reachable.length + Number(wantedSessions.isHub), HUB_LINKS);
  }

  /** The map is in the order of insertion, so the expired reports come first. */
  #removeExpired(): void {
    for (const cluster of this.#reports.keys()) {
      if (this.#current(cluster) !== undefined) return;
      this.#reports.delete(cluster);
    }
  }

  #current(cluster: ClusterId): Reports | undefined {
    const reports = this.#reports.get(cluster);
    return reports !== undefined && this.#context.nowMs - reports.atMs < KEPT_MS ? reports : undefined;
  }
}
