import type { ClusterId } from "../model/names.ts";
import type { HostPort } from "../model/network/host-port.ts";
import type { Outcome } from "./path-protocol.ts";
import type { Peer, Target } from "./scopes.ts";

/**
 * How often each remote daemon must prove its identity. With more than 30 daemons, the interval grows to `PER_DAEMON_MS` per daemon, so
 * that this process requests only one routine proof per second.
 */
const INTERVAL_MS = 30_000;
const PER_DAEMON_MS = 1_000;
const RETRY_MS = 2_000;
/**
 * Number of failed proofs in a row before a problem is reported. A single failure is not enough, because a briefly paused daemon accepts
 * the connection and does not respond.
 */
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

  /** Returns why the program at an address is not the peer's daemon, or undefined if its proofs have not failed repeatedly. */
  problemOf(daemon: Target): string | undefined {
    const proof = this.#proofs.get(daemon);
    return proof !== undefined && proof.failures >= FAILURES ? proof.error : undefined;
  }

  /** Requests a proof from the daemon whose proof is most overdue. @returns whether any proof was due */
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
    // Prefer peers that have never given a proof, so that a peer which keeps changing its addresses cannot take all turns.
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
