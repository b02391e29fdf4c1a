import { isDeepStrictEqual } from "node:util";
import { messageOf } from "../model/errors.ts";
import type { Clock } from "../runtime/clock.ts";
import { TokenBucket } from "../runtime/token-bucket.ts";
import { Heartbeat } from "./heartbeat.ts";
import { log } from "./log.ts";
import { runProgram } from "./programs.ts";
import {
  ALIVE_SECONDS,
  addRules,
  DELETE_TABLE,
  KEEP_RULES,
  LIST_RESETS,
  REMOVE_RULES,
  replaceListed,
} from "./rules.ts";

const RENEW_MS = (ALIVE_SECONDS * 1_000) / 3;
/** After each commit, every `nft` that is reading the node's rules starts again. That of kube-proxy must have time to finish. */
const COMMITS = { burst: 5, intervalSeconds: 20 } as const;

/** The agent's table in nftables, whose rules reset dead connections. It has rules only while addresses are listed. */
export class ResetTable {
  readonly #clock: Clock;
  readonly #commits: TokenBucket;
  #listed: readonly string[] = [];
  /** Undefined if the rules are missing, as after a reload of the node's firewall. */
  #heartbeat: Heartbeat | undefined;
  #renewAtMs = 0;
  /** The last value of the kernel's counters, which start at 0 whenever the rules are added. */
  #counted = 0;
  #total = 0;

  constructor(clock: Clock) {
    this.#clock = clock;
    this.#commits = new TokenBucket(1 / COMMITS.intervalSeconds, COMMITS.burst, clock.now());
  }

  /** Removes the rules of an earlier process, and lets the kernel check that it supports them. */
  async open(): Promise<void> {
    await runBatch([REMOVE_RULES]);
    await runBatch([addRules(new Heartbeat())], "--check");
  }

  /** Must also be called while the addresses stay the same, because the rules need heartbeats. */
  async update(addresses: readonly string[]): Promise<void> {
    const isChanged = !isDeepStrictEqual(addresses, this.#listed);
    if (addresses.length === 0) {
      if (isChanged) await this.#removeRules();
      return;
    }
    if ((isChanged || !this.#heartbeat) && this.#commits.hasSome(this.#clock.now())) {
      await this.#write(addresses);
      this.#commits.spend(this.#clock.now(), 1);
    }
    if (this.#clock.now() >= this.#renewAtMs) await this.#renew(addresses);
  }

  async close(): Promise<void> {
    await this.update([]);
    // This batch cannot end with LIST_RESETS, so `nft` may crash. The table that then stays has no hooks.
    await runProgram("nft", ["--file", "-"], `${DELETE_TABLE}\n`).catch((error: unknown) =>
      log("warn", { error: messageOf(error) }, "cannot delete the empty table"),
    );
  }

  async #write(addresses: readonly string[]): Promise<void> {
    await this.#withRules(() => runBatch([KEEP_RULES, replaceListed(addresses)]));
    const heartbeat = this.#heartbeat ?? new Heartbeat();
    if (!this.#heartbeat) {
      await runBatch([addRules(heartbeat), replaceListed(addresses)]);
      this.#counted = 0;
    }
    this.#setListed(addresses);
    await heartbeat.send();
    this.#heartbeat = heartbeat;
  }

  async #removeRules(): Promise<void> {
    await this.#withRules(() => this.#logResets());
    await runBatch([REMOVE_RULES]);
    this.#heartbeat = undefined;
    this.#setListed([]);
  }

  /** Commits nothing. */
  async #renew(addresses: readonly string[]): Promise<void> {
    this.#renewAtMs = this.#clock.now() + RENEW_MS;
    if (!isDeepStrictEqual(addresses, this.#listed))
      log("warn", {}, "list changes too often; a change waits");
    // While the removal of an address waits for its commit, the rules must not stay active.
    if (new Set(this.#listed).isSubsetOf(new Set(addresses)))
      await this.#withRules((heartbeat) => heartbeat.send());
    if (!this.#heartbeat) return;
    await this.#logResets().catch((error: unknown) =>
      log("warn", { error: messageOf(error) }, "cannot count the resets"),
    );
  }

  /** Runs a step unless the rules are missing. If it fails, they count as missing. */
  async #withRules(step: (heartbeat: Heartbeat) => Promise<unknown>): Promise<void> {
    try {
      if (this.#heartbeat) await step(this.#heartbeat);
    } catch (error) {
      log("warn", { error: messageOf(error) }, "cannot use the table; replacing it");
      this.#heartbeat = undefined;
    }
  }

  #setListed(addresses: readonly string[]): void {
    if (!isDeepStrictEqual(addresses, this.#listed))
      log("info", { addresses: addresses.length }, "list changed");
    this.#listed = addresses;
  }

  async #logResets(): Promise<void> {
    const listing = await runBatch([]);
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
