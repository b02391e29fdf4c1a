import { messageOf } from "../model/errors.ts";
import { log } from "./log.ts";
import { runProgram } from "./programs.ts";
import {
  ADD_RULES,
  DELETE_TABLE,
  KEEP_RULES,
  LIST_RESETS,
  LISTED_SECONDS,
  REMOVE_RULES,
  replaceListed,
} from "./rules.ts";

const RENEW_MS = (LISTED_SECONDS * 1_000) / 3;

/** The agent's table in nftables, whose rules reset dead connections. It has rules only while addresses are listed. */
export class ResetTable {
  #listed: readonly string[] = [];
  #writtenMs = 0;
  /** The last value of the kernel's counters, which start at 0 whenever the rules are added. */
  #counted = 0;
  #total = 0;

  /** Removes the rules of an earlier process, and lets the kernel check that it supports them. */
  async open(): Promise<void> {
    await runBatch([REMOVE_RULES]);
    await runBatch([ADD_RULES], "--check");
  }

  /** Must also be called while the addresses stay the same, because they expire in the kernel. */
  async update(addresses: readonly string[], nowMs: number): Promise<void> {
    if (addresses.length === 0 && this.#listed.length === 0) return;
    if (addresses === this.#listed && nowMs - this.#writtenMs < RENEW_MS) return;
    const isReplaced = this.#listed.length > 0 && (await this.#replace(addresses));
    if (addresses.length === 0) await runBatch([REMOVE_RULES]);
    else if (!isReplaced) {
      await runBatch([ADD_RULES, replaceListed(addresses)]);
      this.#counted = 0;
    }
    if (addresses.join() !== this.#listed.join())
      log("info", { addresses: addresses.length }, "list changed");
    this.#listed = addresses;
    this.#writtenMs = nowMs;
  }

  async close(): Promise<void> {
    await this.update([], this.#writtenMs);
    // This batch cannot end with LIST_RESETS, so `nft` may crash. The table that then stays has no hooks.
    await runProgram("nft", ["--file", "-"], `${DELETE_TABLE}\n`).catch((error: unknown) =>
      log("warn", { error: messageOf(error) }, "cannot delete the empty table"),
    );
  }

  /** @returns false if the rules must be added again, as after a reload of the node's firewall */
  async #replace(addresses: readonly string[]): Promise<boolean> {
    try {
      await runBatch([KEEP_RULES, replaceListed(addresses)]);
      this.#logResets(await runBatch([]));
      return true;
    } catch (error) {
      log("warn", { error: messageOf(error) }, "cannot update the table; replacing it");
      return false;
    }
  }

  #logResets(listing: string): void {
    const counted = listing.matchAll(/packets (\d+)/g).reduce((sum, [, packets]) => sum + Number(packets), 0);
    const count = counted - this.#counted;
    this.#counted = counted;
    if (count <= 0) return;
    this.#total += count;
    log("info", { count, total: this.#total }, "connections reset");
  }
}

/** The kernel applies all commands or none. */
function runBatch(commands: readonly string[], ...flags: readonly string[]): Promise<string> {
  return runProgram("nft", [...flags, "--file", "-"], [...commands, LIST_RESETS, ""].join("\n"));
}
