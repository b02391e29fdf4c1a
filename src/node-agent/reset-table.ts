import { isDeepStrictEqual } from "node:util";
import { messageOf } from "../model/errors.ts";
import type { Clock } from "../runtime/clock.ts";
import { TokenBucket } from "../runtime/token-bucket.ts";
import { Heartbeat } from "./heartbeat.ts";
import { log } from "./log.ts";
import { readOwnAddresses } from "./own-addresses.ts";
import { runProgram } from "./programs.ts";
import {
  ALIVE_SECONDS,
  addRules,
  DELETE_TABLE,
  KEEP_RULES,
  LIST_RESETS,
  REMOVE_RULES,
  replaceAddresses,
} from "./rules.ts";

const RENEW_MS = (ALIVE_SECONDS * 1_000) / 3;
/** After each commit, every `nft` that is reading the node's rules starts again. That of kube-proxy must have time to finish. */
const COMMITS = { burst: 5, intervalSeconds: 20 } as const;
/** The agent exits after this many failed writes in a row, so that its pod shows the fault. */
const MAX_FAILURES = 10;

/** The agent's table in nftables, whose rules reset dead connections. It has rules only while addresses are listed. */
export class ResetTable {
  readonly #clock: Clock;
  readonly #commits: TokenBucket;
  #listed: readonly string[] = [];
  /** The node's addresses that the rules know. */
  #own: ReadonlySet<string> = new Set();
  #hasNewOwnAddress = false;
  /** Also false if another program has removed them, as in a reload of the node's firewall. */
  #hasRules = false;
  #heartbeat = new Heartbeat();
  #failures = 0;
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
    await runBatch([addRules(this.#heartbeat)], "--check");
  }

  /**
   * Must also be called while the addresses stay the same, because the rules need heartbeats.
   * @throws after {@link MAX_FAILURES} failed writes in a row
   */
  async update(addresses: readonly string[]): Promise<void> {
    try {
      await this.#apply(addresses);
    } catch (error) {
      this.#failures += 1;
      if (this.#failures === MAX_FAILURES) throw error;
      log("warn", { error: messageOf(error) }, "cannot apply the list of failed addresses");
    }
  }

  async close(): Promise<void> {
    await this.update([]);
    // This batch cannot end with LIST_RESETS, so `nft` may crash. The table that then stays has no hooks.
    await runProgram("nft", ["--file", "-"], { input: `${DELETE_TABLE}\n` }).catch((error: unknown) =>
      log("warn", { error: messageOf(error) }, "cannot delete the empty table"),
    );
  }

  async #apply(addresses: readonly string[]): Promise<void> {
    const isChanged = !isDeepStrictEqual(addresses, this.#listed);
    if (addresses.length === 0) {
      if (isChanged) await this.#removeRules();
      return;
    }
    const needsWrite = isChanged || this.#hasNewOwnAddress || !this.#hasRules;
    if (needsWrite && this.#commits.hasSome(this.#clock.now())) await this.#write(addresses);
    if (this.#clock.now() >= this.#renewAtMs) await this.#renew(addresses);
  }

  async #write(addresses: readonly string[]): Promise<void> {
    const own = readOwnAddresses();
    const sets = [replaceAddresses("listed", addresses), replaceAddresses("own", own)];
    await this.#withRules(() => runBatch([KEEP_RULES, ...sets]));
    if (!this.#hasRules) {
      this.#heartbeat = new Heartbeat();
      await runBatch([addRules(this.#heartbeat), ...sets]);
      this.#counted = 0;
    }
    this.#commits.spend(this.#clock.now(), 1);
    this.#setListed(addresses);
    this.#own = new Set(own);
    this.#hasNewOwnAddress = false;
    await this.#heartbeat.send();
    this.#hasRules = true;
    this.#failures = 0;
  }

  async #removeRules(): Promise<void> {
    await this.#withRules(() => this.#logResets());
    await runBatch([REMOVE_RULES]);
    this.#hasRules = false;
    this.#failures = 0;
    this.#setListed([]);
  }

  /** Commits nothing. */
  async #renew(addresses: readonly string[]): Promise<void> {
    this.#renewAtMs = this.#clock.now() + RENEW_MS;
    if (!isDeepStrictEqual(addresses, this.#listed))
      log("warn", {}, "list changes too often; a change waits");
    // This finds a new address before a connection to it is old enough for a reset.
    this.#hasNewOwnAddress = !readOwnAddresses().every((address) => this.#own.has(address));
    // While a change that prevents resets waits for its commit, the rules must not stay active.
    if (!this.#hasNewOwnAddress && new Set(this.#listed).isSubsetOf(new Set(addresses)))
      await this.#withRules(() => this.#heartbeat.send());
    if (!this.#hasRules) return;
    await this.#logResets().catch((error: unknown) =>
      log("warn", { error: messageOf(error) }, "cannot count the resets"),
    );
  }

  /** Runs a step unless the rules are missing. If it fails, they count as missing. */
  async #withRules(step: () => Promise<unknown>): Promise<void> {
    try {
      if (this.#hasRules) await step();
    } catch (error) {
      log("warn", { error: messageOf(error) }, "cannot use the table; replacing it");
      this.#hasRules = false;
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

/**
 * The kernel applies all commands or none.
 * @returns the listing of the counters
 */
export async function runBatch(commands: readonly string[], ...flags: readonly string[]): Promise<string> {
  const lines: string[] = [];
  const onLine = (line: string): boolean => {
    lines.push(line);
    return true;
  };
  const input = [...commands, LIST_RESETS, ""].join("\n");
  await runProgram("nft", [...flags, "--file", "-"], { input, onLine });
  return lines.join("\n");
}
