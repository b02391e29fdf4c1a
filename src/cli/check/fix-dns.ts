import { isDeepStrictEqual } from "node:util";
import { type DnsChange, type DnsPlan, stepsOf } from "../../setup/cluster-dns/dns-plan.ts";
import { applyDnsChanges, planClusterDns } from "../../setup/cluster-dns/forwarding.ts";
import { showConfigMap } from "../../setup/cluster-dns/platforms.ts";
import { textOf } from "../../setup/cluster-dns/server-blocks.ts";
import { CommandError, usageError } from "../../setup/usage-error.ts";
import type { DaemonClient } from "../common/daemon-client.ts";
import { oneLine, type Session } from "../common/session.ts";
import { readStatus, viewOf, warningLines } from "../install/configure-dns.ts";
import { hasTerminal } from "../output.ts";

interface FixOptions {
  readonly yes: boolean;
  readonly force: boolean;
}

/** `check --fix dns`: shows the change that makes CoreDNS forward the zones, and makes it after a confirmation. */
export class DnsFix {
  readonly #session: Session;
  readonly #options: FixOptions;
  /**
   * The new texts that were last made or declined, by context. They are not offered again, so that the command does not
   * fight with a controller that restores the Corefile.
   */
  readonly #offered = new Map<string, readonly string[]>();
  readonly #errors = new Map<string, string>();

  constructor(session: Session, options: FixOptions) {
    this.#session = session;
    this.#options = options;
  }

  async run(): Promise<void> {
    for (const daemon of await this.#session.daemons()) await this.#fix(daemon);
  }

  /** Makes the changes that have become possible since, as when a tool has delivered Service causeway-dns. */
  async retry(): Promise<void> {
    for (const daemon of await this.#session.daemons())
      await this.#fix(daemon).catch((error: unknown) => {
        if (error instanceof CommandError || this.#session.signal.aborted) throw error;
        const message = `${daemon.context}: ${oneLine(error)}`;
        if (this.#errors.get(daemon.context) !== message) this.#session.output.error(message);
        this.#errors.set(daemon.context, message);
      });
  }

  async #fix(daemon: DaemonClient): Promise<void> {
    const session = this.#session;
    const { output } = session;
    const { context, kubectl, namespace } = daemon;
    const view = viewOf(await readStatus(daemon));
    const { force } = this.#options;
    const plan = await planClusterDns(kubectl.api, namespace, view, session.suggestKubectl(context), force);
    const texts = plan.changes.map(({ after }) => after);
    const before = this.#offered.get(context);
    if (before !== undefined && (texts.length === 0 || isDeepStrictEqual(texts, before))) return;
    for (const change of plan.changes)
      output.progress(
        `${context}: ${showConfigMap(change.configMap)}, key ${change.key}`,
        ...diffLines(change),
      );
    if (texts.length === 0) output.progress(`${context}: no change that this command can make`, "");
    else
      await this.#apply(daemon, plan).catch((error: unknown) => {
        // An outdated block still forwards, so a failed update does not change the exit status.
        const isUpdate =
          plan.missingZones.length === 0 && plan.outdatedBlocks.some(({ isChanged }) => isChanged);
        if (!isUpdate || session.signal.aborted) throw error;
        output.progress(...warningLines([oneLine(error)]), "");
      });
    this.#offered.set(context, texts);
  }

  async #apply({ kubectl }: DaemonClient, plan: DnsPlan): Promise<void> {
    const { output } = this.#session;
    if (!this.#options.yes && !(await confirm(this.#session))) return output.progress("Not changed.", "");
    await applyDnsChanges(kubectl.api, plan.changes);
    output.progress("Changed. CoreDNS can take two minutes to load it.", ...warningLines(stepsOf(plan)), "");
  }
}

/** Returns everything from the first to the last different line. A Corefile is short, so no real diff is needed. */
function diffLines(change: DnsChange): readonly string[] {
  const removed = textOf(change).trimEnd().split("\n");
  const added = change.after.trimEnd().split("\n");
  for (const end of [0, -1])
    while (removed.length > 0 && removed.at(end) === added.at(end))
      for (const lines of [removed, added]) lines.splice(end, 1);
  return [...removed.map((line) => `- ${line}`), ...added.map((line) => `+ ${line}`)];
}

function confirm(session: Session): Promise<boolean> {
  if (!hasTerminal()) throw usageError("Nothing was changed: without a terminal, --fix needs --yes");
  return session.confirm("Make this change?");
}
