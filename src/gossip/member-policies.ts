import type { MemberPolicy } from "../model/member.ts";
import type { ClusterId } from "../model/names.ts";
import type { Store } from "../store/store.ts";
import type { Admission } from "./connections/admission.ts";
import type { OwnLog } from "./logs/own-log.ts";
import type { Membership } from "./membership/membership.ts";
import type { Peer } from "./membership/peer.ts";

/** When the spec of a ClusterSetMember changes, refusals with these reasons are removed, because their cause may be gone. */
export const POLICY_REFUSALS: ReadonlySet<string> = new Set([
  "Revoked",
  "EpochTooLow",
  "CertificateTooOld",
  "NamespaceNotGranted",
  "AddressNotGranted",
]);

interface MemberPoliciesParts {
  readonly policyOf: (cluster: ClusterId) => MemberPolicy;
  readonly store: Store;
  readonly membership: Membership;
  readonly admission: Admission;
  readonly ownLog: OwnLog;
}

/** Applies the specs of ClusterSetMembers to peers, sessions and the own log. */
export class MemberPolicies {
  readonly #parts: MemberPoliciesParts;

  constructor(parts: MemberPoliciesParts) {
    this.#parts = parts;
  }

  /** Called every second, and after each change of a spec. */
  apply(): void {
    const { membership, policyOf, ownLog, store } = this.#parts;
    for (const peer of membership.all) {
      peer.policyChanged();
      this.#setTrustedFrom(peer, policyOf(peer.cluster).certificatesNotBeforeMs ?? 0);
    }
    ownLog.raiseEpoch(policyOf(store.self).minEpoch ?? 0n);
  }

  /**
   * Applies `spec.certificatesNotBefore`. An administrator raises this time when the peer's key was compromised. The newest
   * signed version (head) of the peer's log is then forgotten, because an attacker may have signed it.
   */
  #setTrustedFrom(peer: Peer, fromMs: number): void {
    const isRaised = fromMs > peer.trustedFromMs;
    peer.trustedFromMs = fromMs;
    if (!isRaised) return;
    const { store, admission } = this.#parts;
    store.distrust(peer.cluster);
    peer.forgetRelayedHead();
    for (const session of peer.sessions.all) {
      const rejection = admission.checkPeer(session.peer);
      if (rejection !== undefined) session.end(rejection.goAway, rejection.message);
    }
  }
}
