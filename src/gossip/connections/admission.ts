import type { MemberPolicy } from "../../model/member.ts";
import type { ClusterId } from "../../model/names.ts";
import type { ProblemCode } from "../../model/problems.ts";
import { isTooOld, tooOldMessage } from "../../trust/signatures.ts";
import { equalBytes } from "../../wire/binary.ts";
import type { GoAwayReason, Hello } from "../../wire/frames.ts";
import type { LinkPeer } from "../context/transport.ts";
import type { Membership } from "../membership/membership.ts";
import type { Self } from "../membership/own-member.ts";
import type { RefusalLog } from "../membership/refusals.ts";
import { PROTOCOL, type Session } from "../session/session.ts";

export interface Rejection {
  /** Constant reason for metrics and conditions. Absent if the rejection is harmless, as when a daemon dials itself. */
  readonly refusal?: ProblemCode;
  readonly goAway: GoAwayReason;
  readonly message: string;
}

/** Decides which peers may connect. The transport has already verified the peer's certificate chain. */
export class Admission {
  readonly #self: Self;
  readonly #membership: Membership;
  readonly #refusals: RefusalLog;
  readonly #policyOf: (cluster: ClusterId) => MemberPolicy;

  constructor(
    self: Self,
    membership: Membership,
    refusals: RefusalLog,
    policyOf: (cluster: ClusterId) => MemberPolicy,
  ) {
    this.#self = self;
    this.#membership = membership;
    this.#refusals = refusals;
    this.#policyOf = policyOf;
  }

  /** Checks a new connection, and records why it is rejected. */
  admit(peer: LinkPeer): Rejection | undefined {
    const rejection = this.checkPeer(peer);
    this.#record(peer.cluster, rejection);
    return rejection;
  }

  checkPeer({ cluster, notBeforeMs }: LinkPeer): Rejection | undefined {
    if (cluster === this.#self.cluster) return undefined;
    const { revoked, certificatesNotBeforeMs } = this.#policyOf(cluster);
    if (revoked) {
      const message = `Cluster "${cluster}" is revoked by spec.revoked of its ClusterSetMember`;
      return reject("notAdmitted", "Revoked", message);
    }
    if (isTooOld(notBeforeMs, certificatesNotBeforeMs)) {
      const message = tooOldMessage(cluster, notBeforeMs!, certificatesNotBeforeMs!);
      return reject("notAdmitted", "CertificateTooOld", message);
    }
    const peer = this.#membership.get(cluster);
    if (peer?.ban.isInEffect)
      return reject("notAdmitted", "ShutOut", `Banned until ${peer.ban.untilText} after repeated violations`);
    if (this.#membership.hasRoomFor(cluster)) return undefined;
    const message = `The maximum number of clusters is reached: set spec.pinned of ClusterSetMember "${cluster}" to admit it`;
    return reject("notAdmitted", "TooManyMembers", message);
  }

  /** Checks the peer's first message, and records why it is rejected. */
  admitHello(session: Session, hello: Hello): Rejection | undefined {
    const rejection =
      this.#checkIdentity(session, hello) ?? this.#checkOwnId(hello) ?? this.#checkDuplicateId(hello);
    this.#record(session.cluster, rejection);
    return rejection;
  }

  #record(cluster: ClusterId, rejection: Rejection | undefined): void {
    if (rejection?.refusal !== undefined) this.#refusals.add(cluster, rejection.refusal, rejection.message);
  }

  #checkIdentity({ peer }: Session, hello: Hello): Rejection | undefined {
    const { clusterset } = this.#self;
    if (hello.cluster !== peer.cluster) {
      const message = `The hello names cluster "${hello.cluster}": the certificate is for "${peer.cluster}"`;
      return reject("violation", "WrongCluster", message);
    }
    if (hello.clusterset !== clusterset) {
      const message = `The peer belongs to clusterset "${hello.clusterset}": expected "${clusterset}"`;
      return reject("notAdmitted", "WrongClusterset", message);
    }
    if (!equalBytes(hello.certificate.leaf, peer.leaf))
      return reject("violation", "WrongCertificate", "The hello has another certificate than the connection");
    const { protocolMin, protocolMax } = hello;
    if (protocolMin <= PROTOCOL && PROTOCOL <= protocolMax) return undefined;
    const message = `The peer supports protocol versions ${protocolMin} to ${protocolMax}: expected ${PROTOCOL}`;
    return reject("protocol", "ProtocolUnsupported", message);
  }

  #checkOwnId({ cluster, instanceUid, replica }: Hello): Rejection | undefined {
    const self = this.#self;
    if (cluster !== self.cluster) return undefined;
    if (instanceUid === self.instanceUid)
      return replica === self.replica
        ? { goAway: "linkNotWanted", message: "This process connected to itself" }
        : undefined;
    const message = `Another cluster (instance ${instanceUid}) uses this cluster's id "${cluster}": give one of them another id`;
    return reject("duplicateClusterId", "DuplicateClusterId", message);
  }

  #checkDuplicateId({ cluster, instanceUid }: Hello): Rejection | undefined {
    const peer = this.#membership.get(cluster);
    if (peer === undefined || !peer.isOwnedByOther(instanceUid)) return undefined;
    const message = `Cluster id "${cluster}" belongs to instance ${peer.instanceUid}, which is alive: give instance ${instanceUid} another id`;
    return reject("duplicateClusterId", "DuplicateClusterId", message);
  }
}

function reject(goAway: GoAwayReason, refusal: ProblemCode, message: string): Rejection {
  return { goAway, refusal, message };
}
