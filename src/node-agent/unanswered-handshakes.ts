import { messageOf } from "../model/errors.ts";
import type { Clock } from "../runtime/clock.ts";
import { TokenBucket } from "../runtime/token-bucket.ts";
import { log } from "./log.ts";
import { cpuMsOfPrograms, runProgram } from "./programs.ts";

/** When listing, the kernel filters by the status, which is five times faster than reading all entries. */
const FILTER = ["--proto", "tcp", "--state", "SYN_SENT", "--status", "UNREPLIED", "--dst-nat"];
/** To delete the entries of one address, `conntrack` reads all entries of the node, even in a batch. So its CPU time has a limit. */
const CPU_BUDGET = { msPerSecond: 90, burstMs: 4_000 } as const;
/** A round ends after this time, so that it neither uses an outdated list nor delays the exit. */
const MAX_ROUND_MS = 3_000;

/**
 * The entries of connection tracking for translated handshakes without a response. For two minutes, such an entry leads each
 * new connection from the same source port to the same dead endpoint.
 */
export class UnansweredHandshakes {
  readonly #clock: Clock;
  readonly #budget: TokenBucket;
  #spentMs = 0;
  #total = 0;

  constructor(clock: Clock) {
    this.#clock = clock;
    this.#budget = new TokenBucket(CPU_BUDGET.msPerSecond, CPU_BUDGET.burstMs, clock.now());
  }

  /** Lists the endpoints that have such entries, those with the most first. */
  async findAddresses(): Promise<readonly string[]> {
    const counts = new Map<string, number>();
    for (const address of endpointsIn(await runProgram("conntrack", ["--dump", ...FILTER])))
      counts.set(address, (counts.get(address) ?? 0) + 1);
    return [...counts.keys()].sort((a, b) => counts.get(b)! - counts.get(a)!);
  }

  async delete(listed: readonly string[]): Promise<void> {
    if (listed.length === 0 || !this.#hasBudget()) return;
    const wanted = new Set(listed);
    const untilMs = this.#clock.now() + MAX_ROUND_MS;
    let count = 0;
    for (const address of await this.findAddresses()) {
      if (!wanted.has(address)) continue;
      count += await deleteEntriesOf(address);
      if (!this.#hasBudget() || this.#clock.now() >= untilMs) break;
    }
    this.#total += count;
    if (count > 0) log("info", { count, total: this.#total }, "unanswered handshakes deleted");
  }

  #hasBudget(): boolean {
    const [nowMs, spentMs] = [this.#clock.now(), cpuMsOfPrograms()];
    this.#budget.spend(nowMs, spentMs - this.#spentMs);
    this.#spentMs = spentMs;
    return this.#budget.hasSome(nowMs);
  }
}

/** @returns their number */
async function deleteEntriesOf(address: string): Promise<number> {
  try {
    return endpointsIn(await runProgram("conntrack", ["--delete", "--reply-src", address, ...FILTER])).length;
  } catch (error) {
    // `conntrack` stops at an entry that has just expired. The next round deletes the rest.
    if (/ 0 flow entries|doesn't exist/.test(messageOf(error))) return 0;
    throw error;
  }
}

function endpointsIn(entries: string): readonly string[] {
  return Array.from(entries.matchAll(/\[UNREPLIED\] src=(\S+)/g), ([, address]) => address!);
}
