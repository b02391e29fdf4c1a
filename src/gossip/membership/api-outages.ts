import type { Replicas } from "../connections/replicas.ts";
import type { Context } from "../context/context.ts";
import type { Session } from "../session/session.ts";
import type { Peer } from "./peer.ts";

/** A shorter outage, such as a restart of the API server, is not reported. */
const REPORTED_AFTER_MS = 30_000;

export interface OwnApiHealth {
  /** Since when this replica has not reached its API server (monotonic); undefined while it does. */
  readonly downSinceMs: number | undefined;
}

/**
 * Decides which clusters cannot reach their Kubernetes API server. Such a cluster has no leader that could publish a record, so
 * heartbeats carry the report. It is used only for a warning.
 */
export class ApiOutages {
  readonly #context: Context;
  readonly #replicas: Replicas;
  readonly #health: OwnApiHealth | undefined;

  constructor(context: Context, replicas: Replicas, health: OwnApiHealth | undefined) {
    this.#context = context;
    this.#replicas = replicas;
    this.#health = health;
  }

  /** Whether a heartbeat reports an outage: that of this replica to another replica, and that of all replicas to a peer. */
  isReportedTo(session: Session): boolean {
    const sinceMs = this.#health?.downSinceMs;
    if (sinceMs === undefined || this.#context.nowMs - sinceMs < REPORTED_AFTER_MS) return false;
    return session.isWithReplica || !this.#replicas.sessions.some(({ isApiDown }) => isApiDown === false);
  }

  /** Whether a connected peer reports an outage. Without a session of this replica, those of the other replicas count. */
  isReportedBy({ cluster, state, sessions }: Peer): boolean {
    return state === "connected" && (sessions.isApiDown ?? this.#replicas.isApiDownIn(cluster));
  }
}
