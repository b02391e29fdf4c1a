import { CLI_COMMAND } from "../../runtime/command-names.ts";
import type { DaemonClient } from "../operate/daemon-client.ts";
import { DAEMON_SELECTOR } from "../operate/replicas.ts";
import type { Session } from "../operate/session.ts";
import { shellCommand } from "../operate/text.ts";

/** Formats shell commands that the user can copy. Words are quoted for the shell, because names can come from other clusters. */
export class CommandsToCopy {
  readonly context: string;
  readonly #namespace: string;
  readonly #session: Session;

  constructor(session: Session, { context, namespace }: Pick<DaemonClient, "context" | "namespace">) {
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

  /** Formats a command that queries the daemon, such as `explain`. */
  operate(...words: readonly string[]): string {
    return this.#session.suggest(this.context, ...words);
  }

  /** Formats a command that changes the installation, such as `install`. */
  administer(...words: readonly string[]): string {
    return this.causeway(...words, "--context", this.context);
  }

  /** Formats a command without adding a context. The kubeconfig is set by KUBECONFIG, because some commands lack --kubeconfig. */
  causeway(...words: readonly string[]): string {
    const { kubeconfig } = this.#session.options;
    const variable = kubeconfig === undefined ? "" : `KUBECONFIG=${shellCommand(kubeconfig)} `;
    return `${variable}${CLI_COMMAND} ${shellCommand(...words)}`;
  }

  /** Formats the command that sends requests between pods of this cluster and of a peer. */
  verify(peer: string): string {
    return this.causeway("verify", "--contexts", `${this.context},${peer}`);
  }

  get logs(): string {
    return this.inDaemonNamespace("logs", "-l", DAEMON_SELECTOR, "--prefix", "--tail=100");
  }

  get restart(): string {
    return this.inDaemonNamespace("rollout", "restart", "deployment/causeway");
  }
}
