import { TableReader } from "../table/table-reader.ts";
import { ClientFilter } from "./client-filter.ts";
import { Counters } from "./counters.ts";
import { type LoggedQuery, QueryLog, type QueryLogSettings } from "./query-log.ts";
import { RateLimiter, type RateLimitSettings } from "./rate-limit.ts";
import { type ReplySettings, Responder } from "./responder.ts";

export interface HandlerSettings {
  /** Number of this thread. It selects the thread's own part of the shared buffers `table` and `counters`. */
  readonly index: number;
  readonly table: SharedArrayBuffer;
  readonly counters: SharedArrayBuffer;
  readonly reply: ReplySettings;
  /** Address ranges of permitted clients. If undefined, all clients are permitted. */
  readonly allow: readonly string[] | undefined;
  readonly rateLimit: RateLimitSettings | undefined;
  readonly queryLog: QueryLogSettings | undefined;
  /** Seed for random numbers: any number but 0. */
  readonly seed: number;
}

export type HandlerReport =
  | { readonly kind: "query"; readonly query: LoggedQuery }
  /** An error that a packet caused, with the first bytes of the packet in hexadecimal. */
  | { readonly kind: "fault"; readonly error: unknown; readonly packet: string };

/**
 * IP address of a client, or a function that returns it. The backend `ffi` passes a function, because the conversion to text is
 * slow and often not necessary.
 */
type Client = string | (() => string);

/** Maximum number of errors that are reported per minute. Clients repeat their queries, so one bug can cause many errors. */
const MAX_FAULTS_PER_MINUTE = 10;
const MAX_FAULT_PACKET_BYTES = 512;

/**
 * Answers queries, and applies the configured filters: permitted clients, rate limit and query log. Each thread has one
 * instance, which never waits and allocates no memory per query.
 */
export class QueryHandler {
  readonly counters: Counters;
  readonly table: TableReader;
  readonly #responder: Responder;
  readonly #allowed: ClientFilter | undefined;
  readonly #limiter: RateLimiter | undefined;
  readonly #log: QueryLog | undefined;
  readonly #report: (report: HandlerReport) => void;
  #minute = 0;
  #faultCount = 0;

  constructor(settings: HandlerSettings, report: (report: HandlerReport) => void) {
    const { index, allow, rateLimit, queryLog } = settings;
    this.counters = new Counters(settings.counters, index);
    this.table = new TableReader(settings.table, index);
    this.#responder = new Responder(this.table, settings.reply, this.counters, settings.seed);
    this.#allowed = allow && new ClientFilter(allow);
    this.#limiter = rateLimit && new RateLimiter(rateLimit);
    this.#log = queryLog && new QueryLog(queryLog, (query) => report({ kind: "query", query }));
    this.#report = report;
  }

  isAllowed(client: Client): boolean {
    if (this.#allowed === undefined || this.#allowed.has(textOf(client))) return true;
    this.counters.drop("denied");
    return false;
  }

  /** Writes the reply to `out`. Returns its size, or 0 if there is no reply. */
  answerUdp(packet: Uint8Array, length: number, out: Uint8Array, client: Client): number {
    return this.isAllowed(client) ? this.#answer(packet, length, out, client, false) : 0;
  }

  /** Like `answerUdp`, but does not check the client: call {@link isAllowed} once for each connection. */
  answerTcp(packet: Uint8Array, out: Uint8Array, client: string): number {
    return this.#answer(packet, packet.length, out, client, true);
  }

  /** Answers a packet. Reports an error instead of throwing it, so that the error affects only this packet. */
  #answer(packet: Uint8Array, length: number, out: Uint8Array, client: Client, isTcp: boolean): number {
    try {
      let size = this.#responder.respond(packet, length, out, isTcp);
      if (size > 0 && !isTcp && this.#limiter !== undefined)
        size = this.#limit(packet, size, out, textOf(client));
      if (size > 0 && this.#log?.isDue() === true)
        this.#log.add(isTcp ? "tcp" : "udp", textOf(client), this.#responder);
      return size;
    } catch (error) {
      this.counters.drop("fault");
      this.#reportFault(error, packet.subarray(0, Math.min(length, MAX_FAULT_PACKET_BYTES)));
      return 0;
    }
  }

  /** Applies the rate limit. Only UDP needs it, because clients can forge source addresses there. */
  #limit(packet: Uint8Array, size: number, out: Uint8Array, client: string): number {
    const decision = this.#limiter!.decide(client, this.#responder.replyKey, performance.now());
    if (decision === "send") return size;
    if (decision === "truncate") return this.#responder.truncate(packet, out);
    this.counters.drop("limited");
    return 0;
  }

  #reportFault(error: unknown, packet: Uint8Array): void {
    const minute = Math.floor(performance.now() / 60_000);
    this.#faultCount = minute === this.#minute ? this.#faultCount + 1 : 1;
    this.#minute = minute;
    if (this.#faultCount > MAX_FAULTS_PER_MINUTE) return;
    this.#report({ kind: "fault", error, packet: Buffer.from(packet).toString("hex") });
  }
}

function textOf(client: Client): string {
  return typeof client === "string" ? client : client();
}
