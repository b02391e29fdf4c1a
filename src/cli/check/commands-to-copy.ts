import type { DaemonClient } from "../operate/daemon-client.ts";
import { DAEMON_SELECTOR } from "../operate/replicas.ts";
import type { Session } from "../operate/session.ts";
import type { KnownClusters } from "./known-clusters.ts";

/** Formats shell commands that the user can copy. Words are quoted for the shell, because names can come from other clusters. */
export class CommandsToCopy {
  readonly context: string;
  readonly known: KnownClusters;
  readonly #verifyFlags: readonly string[];
  readonly #namespace: string;
  readonly #session: Session;

  constructor(
    session: Session,
    { context, namespace }: Pick<DaemonClient, "context" | "namespace">,
    known: KnownClusters,
    verifyFlags: readonly string[],
  ) {
    this.#verifyFlags = verifyFlags;
    this.known = known;
    this.context = context;
    this.#namespace = namespace;
    this.#session = session;
  }

  kubectl(...words: readonly string[]): string {
    return this.#session.suggestKubectl(this.context, ...words);
  }

  inDaemonNamespace(...words: readonly string[]): string {
    return this.kubectl("-n", this.#namespace, ...words);
  }

  /** Formats a command of Causeway for this context. */
  operate(...words: readonly string[]): string {
    return this.#session.suggest(this.context, ...words);
  }

  /** Formats a command of Causeway for the context of another cluster. */
  inPeer(peer: string, ...words: readonly string[]): string {
    return this.#session.suggest(this.#contextOf(peer), ...words);
  }

  /** Formats a command of Causeway for this context and that of another cluster. */
  withPeer(peer: string, ...words: readonly string[]): string {
    return this.#session.suggest([this.context, this.#contextOf(peer)], ...words);
  }

  /** Formats the command that sends requests between pods of this cluster and of a peer. */
  verify(peer: string): string {
    return this.withPeer(peer, "verify", ...this.#verifyFlags);
  }

  get logs(): string {
    return this.inDaemonNamespace("logs", "-l", DAEMON_SELECTOR, "--prefix", "--tail=100");
  }

  get restart(): string {
    return this.inDaemonNamespace("rollout", "restart", "deployment/causeway");
  }

  #contextOf(cluster: string): string {
    return this.known.get(cluster)?.context ?? `CONTEXT_OF_${cluster}`;
  }
}
