import { LRUCache } from "lru-cache";
import type { Logger } from "pino";
import type { Refusal } from "../model/member.ts";
import type { ClusterId } from "../model/names.ts";
import type { ProblemCode } from "../model/problems.ts";
import type { Clock } from "../runtime/clock.ts";
import { toPrintable } from "../text/printable.ts";

interface RefusedClient {
  readonly remoteAddress: string;
  /** Identifies the client if `cluster` is unknown. See {@link addressGroup}. */
  readonly group: string;
  /** Undefined if the client's identity is not verified. */
  readonly cluster?: ClusterId | undefined;
}

/** Minimum time between two log lines with the same reason and client. */
const REPEAT_INTERVAL_MS = 60_000;
/** Minimum time between two log lines with the same reason, so that an attack does not flood the log. */
const REASON_INTERVAL_MS = 1_000;
const MAX_CLIENTS = 1_024;

/** What an administrator can do, by reason of the refusal. */
const REMEDIES: Readonly<Record<string, string>> = {
  CertificateExpired: "Renew the certificate of that cluster",
  CertificateNotYetValid: "Correct the clock of that cluster, or of this one",
  NoCertificate: "Permit only the daemons of other clusters to connect to the gossip port",
  UntrustedAuthority:
    "Run causeway join --contexts HERE,PEER, or add the CA of that cluster to its ClusterSetMember or to the setting trust",
  WrongClusterset: "Use the same clusterset and trustDomain in all clusters",
};

/** Counts refused connections by reason, and logs them. The maps by reason need no size limit, because reasons are constants. */
export class RefusedConnections {
  readonly #counts = new Map<string, number>();
  /** Monotonic time of the last log line by reason and client, and the number of refusals since. */
  readonly #logged = new LRUCache<string, { readonly atMs: number; readonly suppressedCount: number }>({
    max: MAX_CLIENTS,
  });
  readonly #lastLineMs = new Map<string, number>();
  readonly #log: Logger;
  readonly #clock: Clock;
  #last: Refusal | undefined;

  constructor(log: Logger, clock: Clock) {
    this.#log = log;
    this.#clock = clock;
  }

  get counts(): ReadonlyMap<string, number> {
    return this.#counts;
  }

  get last(): Refusal | undefined {
    return this.#last;
  }

  /** @param text may contain names and errors that the client chose */
  add(reason: ProblemCode, text: string, { remoteAddress, group, cluster }: RefusedClient): void {
    const message = toPrintable(text);
    this.#counts.set(reason, (this.#counts.get(reason) ?? 0) + 1);
    this.#last = { reason, message, atMs: this.#clock.wall() };
    const nowMs = this.#clock.now();
    const key = `${reason} ${cluster ?? group}`;
    const logged = this.#logged.get(key) ?? { atMs: Number.NEGATIVE_INFINITY, suppressedCount: 0 };
    const { suppressedCount } = logged;
    const lastLineMs = this.#lastLineMs.get(reason) ?? Number.NEGATIVE_INFINITY;
    if (nowMs - logged.atMs < REPEAT_INTERVAL_MS || nowMs - lastLineMs < REASON_INTERVAL_MS) {
      this.#logged.set(key, { ...logged, suppressedCount: suppressedCount + 1 });
      return;
    }
    this.#logged.set(key, { atMs: nowMs, suppressedCount: 0 });
    this.#lastLineMs.set(reason, nowMs);
    const line = { peer: cluster, remoteAddress, reason, message, remedy: REMEDIES[reason], suppressedCount };
    this.#log.warn(line, "connection to gossip port refused");
  }
}
