import type { ClusterId } from "../model/names.ts";
import type { HostPort } from "../model/network/host-port.ts";
import type { Outcome } from "./path-protocol.ts";
import type { Peer, Target } from "./scopes.ts";

/** Interval for each daemon. With more than 30 daemons it is one second for each, which keeps an idle daemon cheap. */
const INTERVAL_MS = 30_000;
const PER_DAEMON_MS = 1_000;
const RETRY_MS = 2_000;
/** A paused daemon accepts a connection and does not respond, so a problem needs this many failures in a row. */
const FAILURES = 3;

/** Asks the daemon at an address for its signature. Never rejects. */
export type Prove = (cluster: ClusterId, address: HostPort) => Promise<Outcome>;

interface Proof {
  askedMs: number;
  failures: number;
  error: string;
}

/** Verifies that the addresses which accept handshakes are the daemons of the peer, and not a proxy or a pod of another cluster. */
export class DaemonProofs {
  readonly #prove: Prove;
  readonly #proofs = new WeakMap<Target, Proof>();

  constructor(prove: Prove) {
    this.#prove = prove;
  }

  /** Why the program at an address is not the peer's daemon; undefined if nothing speaks against it. */
  problemOf(daemon: Target): string | undefined {
    const proof = this.#proofs.get(daemon);
    return proof !== undefined && proof.failures >= FAILURES ? proof.error : undefined;
  }

  /** Asks the daemon that is most overdue. @returns whether one was due */
  tick(peers: readonly Peer[], nowMs: number): boolean {
    const daemons = peers.flatMap((peer) =>
      peer.daemons.targets.flatMap((daemon) =>
        daemon.hasResponded && !daemon.streak ? { peer, daemon } : [],
      ),
    );
    const intervalMs = Math.max(INTERVAL_MS, daemons.length * PER_DAEMON_MS);
    const dueMsOf = (daemon: Target): number => {
      const proof = this.#proofs.get(daemon);
      return proof === undefined ? 0 : proof.askedMs + (proof.failures > 0 ? RETRY_MS : intervalMs);
    };
    const due = daemons.filter(({ daemon }) => dueMsOf(daemon) <= nowMs);
    // A peer that keeps changing its addresses must leave turns to new peers.
    const [next] = due.sort(
      (a, b) => Number(a.peer.hasWorked) - Number(b.peer.hasWorked) || dueMsOf(a.daemon) - dueMsOf(b.daemon),
    );
    if (next !== undefined) void this.#ask(next.peer, next.daemon, nowMs);
    return next !== undefined;
  }

  async #ask(peer: Peer, daemon: Target, nowMs: number): Promise<void> {
    const proof = this.#proofs.getOrInsert(daemon, { askedMs: nowMs, failures: 0, error: "" });
    proof.askedMs = nowMs;
    const outcome = await this.#prove(peer.cluster, { host: daemon.host, port: daemon.port });
    if (outcome.kind === "failed") {
      proof.failures += 1;
      proof.error = outcome.error;
    } else if (outcome.kind === "responded") {
      proof.failures = 0;
      peer.hasWorked = true;
    }
  }
}
