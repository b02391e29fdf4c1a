import type { ClusterId } from "../../model/names.ts";
import type { ProblemCode } from "../../model/problems.ts";
import type { LogId } from "../../wire/frames.ts";
import type { Membership } from "../membership/membership.ts";
import type { RefusalLog } from "../membership/refusals.ts";
import type { Session, ViolationReason } from "../session/session.ts";

/** These refusals are the fault of the peer that sent the log. All others are the fault of its author (`log.origin`). */
const CAUSED_BY_SENDER: ReadonlySet<string> = new Set(["RootMismatch", "RepairFailed"]);

/** Refusals of a head that count as violations. A correct peer relays only verified heads. */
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
   * @param log undefined if no valid signature proves which cluster wrote the data
   * @param origin the cluster that such data names
   */
  addRefusal(
    session: Session,
    log: LogId | undefined,
    reason: ProblemCode,
    message: string,
    origin?: ClusterId,
  ): void {
    const isFaultOfOrigin = log !== undefined && !CAUSED_BY_SENDER.has(reason);
    this.#refusals.add(isFaultOfOrigin ? log.origin : session.cluster, reason, message, origin);
    if (log === undefined && FORGERIES.has(reason)) this.#countAgainst(session, message);
  }

  #countAgainst({ cluster }: Session, message: string): void {
    const peer = this.#membership.get(cluster);
    if (!peer?.ban.recordViolation()) return;
    const reason = `Banned until ${peer.ban.untilText} after repeated violations; the last one: ${message}`;
    this.#refusals.add(cluster, "ShutOut", reason);
    for (const session of peer.sessions.all) session.end("violation", reason);
  }
}
