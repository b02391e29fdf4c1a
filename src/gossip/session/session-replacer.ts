import type { Context } from "../context/context.ts";
import type { Session, SessionParts } from "./session.ts";

/** The first attempt is at most this long before the expiry. By then, all replicas have a certificate that was renewed in time. */
const MAX_LEAD_MS = 600_000;
/** A later attempt could meet the expired certificate. */
const MIN_LEAD_MS = 1_000;

/**
 * Replaces a session before a certificate of its link expires: a link keeps the certificates of its TLS handshake, and is closed
 * when one expires. The side that dialed the session dials again, because the other side may be unable to. Each further attempt
 * follows after half of the remaining time.
 */
export class SessionReplacer {
  readonly #context: Context;
  readonly #parts: SessionParts;
  readonly #session: Session;
  /** The next attempt is due this long before the expiry. */
  #leadMs: number;
  #attempts = 0;

  constructor(context: Context, parts: SessionParts, session: Session) {
    this.#context = context;
    this.#parts = parts;
    this.#session = session;
    this.#leadMs = Math.min((session.notAfterMs - context.wallMs) / 2, MAX_LEAD_MS);
  }

  /** Call it about once a second. A timer would miss a step of the wall clock. */
  tick(): void {
    const { address, cluster, notAfterMs } = this.#session;
    const { handshake, links, membership } = this.#parts;
    const leftMs = notAfterMs - this.#context.wallMs;
    if (address === undefined || leftMs > this.#leadMs || leftMs < MIN_LEAD_MS) return;
    if (handshake.identity.notAfterMs <= notAfterMs) return; // This cluster's certificate is not renewed yet.
    // The session may have outlived its address.
    const addresses = [...new Set([address, ...(membership.get(cluster)?.dialer.addresses ?? [])])];
    const next = addresses[this.#attempts % addresses.length]!;
    this.#attempts += 1;
    this.#leadMs = leftMs / 2;
    this.endIfReplaced();
    if (this.#session.phase === "open") links.dialReplacement(this.#session, next);
  }

  /** Ends the session if another one works, and expires later. */
  endIfReplaced(): void {
    const { cluster, hello, isWithReplica, notAfterMs } = this.#session;
    // A load balancer may lead an attempt to any replica of a peer.
    const isAnyReplicaEnough = this.#attempts > 0 && !isWithReplica;
    const isReplacement = (other: Session): boolean =>
      other.isWorking &&
      other.notAfterMs > notAfterMs &&
      (isAnyReplicaEnough || other.hello?.replica === hello?.replica);
    if (this.#parts.sessions.with(cluster).some(isReplacement))
      this.#session.end("linkNotWanted", "Replaced by a session with a renewed certificate");
  }
}
