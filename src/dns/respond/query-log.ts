import { nameText } from "../message/name.ts";
import { RCODE_NAMES, TYPE_NAMES } from "../message/protocol.ts";
import type { Responder } from "./responder.ts";

export interface QueryLogSettings {
  /** Sampling rate: with 100, each thread logs every 100th reply. */
  readonly every: number;
  /** Maximum number of log lines per thread and second. */
  readonly maxPerSecond: number;
}

export interface LoggedQuery {
  readonly transport: "udp" | "tcp";
  readonly client: string;
  /** Absent if the question could not be read. */
  readonly name?: string;
  readonly type?: string;
  readonly rcode: string;
  readonly replyBytes: number;
}

/** Logs a sample of the queries. A query that is not logged costs only the decrement of a counter. */
export class QueryLog {
  readonly #settings: QueryLogSettings;
  readonly #write: (query: LoggedQuery) => void;
  readonly #now: () => number;
  #untilNext: number;
  #second = 0;
  #countInSecond = 0;

  /** @param now monotonic clock, ms */
  constructor(
    settings: QueryLogSettings,
    write: (query: LoggedQuery) => void,
    now = () => performance.now(),
  ) {
    this.#settings = settings;
    this.#write = write;
    this.#now = now;
    this.#untilNext = settings.every;
  }

  /** Whether to log the last reply. Call it once for each reply. */
  isDue(): boolean {
    this.#untilNext -= 1;
    if (this.#untilNext > 0) return false;
    this.#untilNext = this.#settings.every;
    const second = Math.floor(this.#now() / 1_000);
    if (second !== this.#second) this.#countInSecond = 0;
    this.#second = second;
    this.#countInSecond += 1;
    return this.#countInSecond <= this.#settings.maxPerSecond;
  }

  add(transport: LoggedQuery["transport"], client: string, responder: Responder): void {
    const { lastQuestion, lastRcode, lastSizeBytes } = responder;
    const question = lastQuestion && { name: nameText(lastQuestion.name), type: typeText(lastQuestion.type) };
    const rcode = RCODE_NAMES.get(lastRcode) ?? String(lastRcode);
    this.#write({ transport, client, ...question, rcode, replyBytes: lastSizeBytes });
  }
}

/** Name of a type; for an unknown one, the notation of RFC 3597, section 5. */
function typeText(type: number): string {
  return TYPE_NAMES.get(type) ?? `TYPE${type}`;
}
