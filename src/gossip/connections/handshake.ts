import type { ClusterId } from "../../model/names.ts";
import type { Store } from "../../store/store.ts";
import { quote, toPrintable } from "../../text/printable.ts";
import type { OwnIdentity } from "../../trust/identity.ts";
import { equalBytes } from "../../wire/binary.ts";
import type { GoAway, GoAwayReason, Held, Hello } from "../../wire/frames.ts";
import type { Context } from "../context/context.ts";
import type { LinkPeer } from "../context/transport.ts";
import type { OwnLog } from "../logs/own-log.ts";
import type { ReplicatedLogs } from "../logs/replicated-logs.ts";
import type { Membership } from "../membership/membership.ts";
import type { OwnMember, Self } from "../membership/own-member.ts";
import type { RefusalLog } from "../membership/refusals.ts";
import type { WantedSessions } from "../overlay/wanted-sessions.ts";
import { PROTOCOL, type Session } from "../session/session.ts";
import type { Admission, Rejection } from "./admission.ts";
import { duplicateToClose } from "./duplicate-sessions.ts";
import type { Replicas } from "./replicas.ts";

interface HandshakeParts {
  readonly self: Self;
  readonly identity: () => OwnIdentity;
  readonly ownMember: OwnMember;
  readonly store: Store;
  readonly admission: Admission;
  readonly membership: Membership;
  readonly replicas: Replicas;
  readonly ownLog: OwnLog;
  readonly logs: ReplicatedLogs;
  readonly refusals: RefusalLog;
  readonly wantedSessions: WantedSessions;
}

/** How many of this cluster's certificates are kept. A link that opened before a renewal still uses the old certificate. */
const IDENTITIES_MAX_COUNT = 4;

/**
 * Messages for the reasons that a peer gives when it ends a session. A peer can give any reason without proof, so the reason is
 * recorded as `RefusedByPeer`, and starts nothing.
 */
const REPORTS: Partial<Record<GoAwayReason, (peer: ClusterId, self: ClusterId) => string>> = {
  duplicateClusterId: (peer, self) => `${peer} reports that another cluster uses the id ${self}`,
  notAdmitted: (peer) => `${peer} does not admit this cluster`,
  protocol: (peer) => `${peer} has no protocol version in common with this cluster`,
  certificate: (peer) => `${peer} does not accept this cluster's certificate`,
  violation: (peer) => `${peer} reports that this cluster violates the protocol`,
};

/** The first message of a session (hello), which identifies each side, and the last one (goAway). */
export class Handshake {
  readonly #context: Context;
  readonly #parts: HandshakeParts;
  #identities: readonly OwnIdentity[];

  constructor(context: Context, parts: HandshakeParts) {
    this.#context = context;
    this.#parts = parts;
    this.#identities = [parts.identity()];
    parts.logs.heads.learn(this.identity, context.wallMs);
  }

  get identity(): OwnIdentity {
    return this.#identities.at(-1)!;
  }

  /**
   * Reads this cluster's certificate again.
   * @returns whether the certificate changed. If so, the caller must sign this cluster's log again
   */
  renewIdentity(): boolean {
    const identity = this.#parts.identity();
    if (identity === this.identity || equalBytes(identity.leaf, this.identity.leaf)) return false;
    this.#identities = [...this.#identities, identity].slice(-IDENTITIES_MAX_COUNT);
    this.#parts.logs.heads.learn(identity, this.#context.wallMs);
    return true;
  }

  /** When the first of the two certificates of a link expires (wall clock). */
  notAfterMsOf(peer: LinkPeer): number {
    return Math.min(peer.notAfterMs, this.#identityUsedFor(peer).notAfterMs);
  }

  #identityUsedFor({ ownLeaf }: LinkPeer): OwnIdentity {
    const used = this.#identities.find(({ leaf }) => ownLeaf !== undefined && equalBytes(leaf, ownLeaf));
    return used ?? this.identity;
  }

  /** Builds the hello for a peer. It contains the certificate that this daemon used to authenticate on the link. */
  helloFor(peer: LinkPeer): Hello {
    const { cluster } = peer;
    const { self, ownMember, logs } = this.#parts;
    const { frameBytes, stagingBytes, creditBytes } = this.#context.limits;
    const { leaf, intermediates } = this.#identityUsedFor(peer);
    return {
      kind: "hello",
      protocolMin: PROTOCOL,
      protocolMax: PROTOCOL,
      features: [],
      clusterset: self.clusterset,
      cluster: self.cluster,
      instanceUid: self.instanceUid,
      replica: self.replica,
      limits: { frameBytes, stagingBytes, creditBytes },
      certificate: { leaf, intermediates },
      member: ownMember.record,
      held: this.#heldFor(cluster),
      ...logs.headFor(peer),
      ...logs.newMemberFlagFor(cluster),
    };
  }

  /**
   * Selects the stored logs whose versions the hello reports. In a full mesh, it reports only this cluster's log and the peer's
   * log. This keeps hellos short when many sessions begin at once after a partition. A new cluster receives the complete list,
   * because it may know no other clusters.
   */
  #heldFor(cluster: ClusterId): readonly Held[] {
    const { self, logs, wantedSessions } = this.#parts;
    const held = logs.held();
    const isNew = !held.some(({ log: { origin } }) => origin === cluster);
    if (!wantedSessions.isMesh || cluster === self.cluster || isNew) return held;
    return held.filter(({ log: { origin } }) => origin === cluster || origin === self.cluster);
  }

  /** @returns why the session must end; undefined when the peer is accepted */
  receiveHello(session: Session, hello: Hello): Rejection | undefined {
    const { self, store, admission, membership, replicas, logs, wantedSessions } = this.#parts;
    const rejection = admission.admitHello(session, hello);
    const peer = membership.get(session.cluster);
    const isReplica = session.cluster === self.cluster;
    if (isReplica) replicas.receiveHello(session, hello);
    if (isReplica && rejection?.goAway === "duplicateClusterId") this.#parts.ownLog.duplicateNoticed();
    if (rejection !== undefined || (peer === undefined && !isReplica)) return rejection;
    const sessions = peer?.sessions.all ?? replicas.sessions;
    const duplicate = duplicateToClose(self, session, hello, sessions, this.#context.nowMs);
    if (duplicate === session)
      return { goAway: "duplicateSession", message: "There is another session with this replica" };
    const isAdditional = !sessions.some((other) => other.hello?.replica === hello.replica);
    if (isAdditional && !isReplica && wantedSessions.isFull(session, hello.held.length === 0))
      return { goAway: "busy", message: "The maximum number of sessions is reached" };
    duplicate?.end("duplicateSession", "Replaced by a newer session");
    logs.receiveHello(hello);
    // Prefer the member record in the peer's signed log: a replica that is not the leader may send an outdated record.
    if (store.memberRecordOf(session.cluster) === undefined) peer?.setRecord(hello.member);
    this.#context.outbox.add({ kind: "membersChanged" });
    return undefined;
  }

  receiveGoAway(session: Session, { reason, message, withinMs }: GoAway): void {
    const { self, membership, refusals, wantedSessions } = this.#parts;
    const peer = membership.get(session.cluster);
    if (reason === "restarting" && session.phase === "open") peer?.restartAnnounced(session, withinMs);
    if (reason === "busy") wantedSessions.rejectedBy(session);
    if (reason === "busy" || reason === "linkNotWanted") peer?.sessions.expectEnd(session);
    if (reason === "duplicateClusterId") this.#parts.ownLog.duplicateNoticed();
    const report = REPORTS[reason]?.(session.cluster, self.cluster);
    if (report !== undefined)
      refusals.add(session.cluster, "RefusedByPeer", `${report}: ${quote(toPrintable(message))}`);
  }
}
