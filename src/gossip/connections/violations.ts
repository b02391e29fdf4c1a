import type { LogId } from "../../wire/frames.ts";
import type { Membership } from "../membership/membership.ts";
import type { RefusalLog } from "../membership/refusals.ts";
import type { Session, ViolationReason } from "../session/session.ts";

/** Refusal reasons for which the peer that sent the log is responsible. For all other reasons, the log's origin is. */
const CAUSED_BY_SENDER: ReadonlySet<string> = new Set(["RootMismatch", "RepairFailed"]);

/** Refusals of heads that count as violations, because a correct peer verifies heads before it relays them. */
const FORGERIES: ReadonlySet<string> = new Set(["BadSignature", "HeadInvalid", "WrongCluster"]);

/** Attributes refused data to the cluster that caused it, and bans peers that violate the protocol repeatedly. */
export class Violations {
  readonly #refusals: RefusalLog;
  readonly #membership: Membership;

  constructor(refusals: RefusalLog, membership: Membership) {
    this.#refusals = refusals;
    this.#membership = membership;
  }

  add(session: Session, reason: ViolationReason, message: string): void {
    this.#refusals.add(session.cluster, reason, message);
    this.#countAgainst(session, message);
  }

  /**
   * Records that data from a peer was refused.
   * @param log undefined if no valid signature proves the origin of the data
   */
  addRefusal(session: Session, log: LogId | undefined, reason: string, message: string): void {
    const isFaultOfOrigin = log !== undefined && !CAUSED_BY_SENDER.has(reason);
    this.#refusals.add(isFaultOfOrigin ? log.origin : session.cluster, reason, message);
    if (log === undefined && FORGERIES.has(reason)) this.#countAgainst(session, message);
  }

  #countAgainst({ cluster }: Session, message: string): void {
    const peer = this.#membership.get(cluster);
    if (!peer?.recordViolation()) return;
    const reason = `Banned until ${peer.bannedUntil} after repeated violations; the last one: ${message}`;
    this.#refusals.add(cluster, "ShutOut", reason);
    for (const session of peer.sessions.all) session.end("violation", reason);
  }
}
