import type { LinkRefusal } from "../gossip/context/transport.ts";
import type { Clock } from "../runtime/clock.ts";
import { isoTime } from "../runtime/format-time.ts";
import type { GrpcLimits } from "./grpc-limits.ts";
import type { VerifiedPeer } from "./tls.ts";
import type { TlsCredentials } from "./tls-credentials.ts";

/** Whether a link is closed when one of its certificates expires. */
export type ExpiredLinks = "close" | "keep";

export interface OpenLink {
  readonly peer: VerifiedPeer;
  /** Expiry of the certificate that this cluster used in the handshake. */
  readonly ownNotAfterMs: number;
  end(refusal: LinkRefusal): void;
}

/**
 * Verifies the certificates of open links again, periodically and after each change of the trusted CAs: TLS verifies them
 * only in the handshake.
 */
export class OpenLinks implements Disposable {
  readonly #links = new Set<OpenLink>();
  readonly #stop = new AbortController();
  readonly #credentials: TlsCredentials;
  readonly #clock: Clock;
  readonly #expired: ExpiredLinks;

  constructor(credentials: TlsCredentials, clock: Clock, limits: GrpcLimits, expired: ExpiredLinks) {
    this.#credentials = credentials;
    this.#clock = clock;
    this.#expired = expired;
    const unsubscribe = credentials.onChange(() => this.#verifyAll());
    this.#stop.signal.addEventListener("abort", unsubscribe, { once: true });
    void this.#verifyPeriodically(limits.pollMs);
  }

  get size(): number {
    return this.#links.size;
  }

  add(link: OpenLink): void {
    this.#links.add(link);
  }

  delete(link: OpenLink): void {
    this.#links.delete(link);
  }

  [Symbol.dispose](): void {
    this.#stop.abort();
    this.#links.clear();
  }

  async #verifyPeriodically(pollMs: number): Promise<void> {
    for (;;) {
      await this.#clock.sleep(pollMs, this.#stop.signal);
      if (this.#stop.signal.aborted) return;
      this.#verifyAll();
    }
  }

  #verifyAll(): void {
    for (const link of this.#links) {
      const refusal = this.#verify(link);
      if (refusal === undefined) continue;
      this.#links.delete(link);
      link.end(refusal);
    }
  }

  #verify({ peer, ownNotAfterMs }: OpenLink): LinkRefusal | undefined {
    const nowMs = this.#clock.wall();
    const { verifier } = this.#credentials.current;
    const result = verifier.identify(peer.leaf, peer.intermediates, nowMs, { ignoreDates: true });
    if (result.kind === "refused") return result;
    const peerNotAfterMs = result.identity.notAfterMs;
    const notAfterMs = Math.min(peerNotAfterMs, ownNotAfterMs);
    if (this.#expired === "keep" || nowMs <= notAfterMs) return undefined;
    const owner = ownNotAfterMs < peerNotAfterMs ? "this cluster" : "the peer";
    const message = `The certificate of ${owner} expired at ${isoTime(notAfterMs)}, and the link was opened with it`;
    return { kind: "refused", reason: "CertificateExpired", message };
  }
}
