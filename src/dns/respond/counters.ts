import { bucketOf, type Histogram } from "../../runtime/histogram.ts";
import { RCODE_NAMES, TYPE_NAMES } from "../message/protocol.ts";

const TYPES = [...TYPE_NAMES.values(), "other"];
const TYPE_INDEX = indexTable(257, [...TYPE_NAMES.keys()], TYPE_NAMES.size);
const RCODES = [...RCODE_NAMES.values()];
const RCODE_INDEX = indexTable(17, [...RCODE_NAMES.keys()], 0);

/**
 * Why a packet or a connection received no answer:
 * - `malformed`: shorter than a header, or a response; `source`: its source address cannot receive an answer;
 * - `denied`: from an address that may not send queries; `limited`: too many equal replies to its network;
 * - `congested`: the send queue is full; `unsent`: the system refused to send the reply; `fault`: a bug, which is also
 *   logged;
 * - `connections`: too many connections; `slow`: the client sent or read too slowly;
 * - `overflow`: the kernel dropped the packet, because the socket's receive buffer was full.
 */
const DROP_REASONS = [
  "malformed",
  "source",
  "denied",
  "limited",
  "congested",
  "unsent",
  "fault",
  "connections",
  "slow",
  "overflow",
] as const;
type DropReason = (typeof DROP_REASONS)[number];
const DROP_INDEX = Object.fromEntries(DROP_REASONS.map((reason, index) => [reason, index])) as Record<
  DropReason,
  number
>;

const QUERIES = 0;
const DROPS = QUERIES + 2 * TYPES.length * RCODES.length;
const SIZE_BOUNDS_BYTES = [64, 128, 256, 512, 1_232, 4_096, 16_384];
const SIZES = DROPS + DROP_REASONS.length;
/** Number of counters for the reply sizes of one transport: a bucket for each bound, one for larger sizes, and the sum. */
const SIZE_STRIDE = SIZE_BOUNDS_BYTES.length + 2;
const TRUNCATED = SIZES + 2 * SIZE_STRIDE;
const CONNECTIONS_OPEN = TRUNCATED + 1;
const CONNECTIONS_TOTAL = CONNECTIONS_OPEN + 1;
const LATENCIES = CONNECTIONS_TOTAL + 1;
const LATENCY_BOUNDS_MS = [0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10, 25, 50];
const LATENCY_SUM = LATENCIES + LATENCY_BOUNDS_MS.length + 1;
const BUSY = LATENCY_SUM + 1;
const COUNTER_COUNT = BUSY + 1;
/** Counters per worker, rounded up to whole cache lines (8 doubles), so that workers do not slow each other down. */
const STRIDE = Math.ceil(COUNTER_COUNT / 8) * 8;

interface QueryCount {
  readonly transport: "udp" | "tcp";
  readonly type: string;
  readonly rcode: string;
  readonly count: number;
}

/** Sums over all workers since the server started, including workers that were replaced. */
export interface DnsCounts {
  readonly queries: readonly QueryCount[];
  readonly dropped: Readonly<Record<DropReason, number>>;
  readonly replyBytes: { readonly udp: Histogram; readonly tcp: Histogram };
  readonly truncated: number;
  readonly connectionsOpen: number;
  readonly connectionsTotal: number;
  /**
   * Seconds from the receipt of a packet until its reply is passed to the system. Measured only for UDP: for every
   * {@link LATENCY_SAMPLE}th packet (backend `dgram`) or for every batch (backend `ffi`).
   */
  readonly latency: Histogram;
  readonly busySeconds: number;
}

/** Latency is measured for one in this many packets, because reading the clock twice takes as long as an answer. */
export const LATENCY_SAMPLE = 16;

export function createCounterBuffer(workerCount: number): SharedArrayBuffer {
  return new SharedArrayBuffer(workerCount * STRIDE * Float64Array.BYTES_PER_ELEMENT);
}

/**
 * Counters of one worker. Only this worker writes them. Other threads read them without locks, because all processors that Node
 * supports access an aligned double atomically. Doubles count exactly up to 2^53.
 */
export class Counters {
  readonly #values: Float64Array;

  constructor(buffer: SharedArrayBuffer, worker: number) {
    this.#values = new Float64Array(buffer, worker * STRIDE * Float64Array.BYTES_PER_ELEMENT, STRIDE);
  }

  /** @param type query type, or 0 if the question could not be read */
  reply(isTcp: boolean, type: number, rcode: number, sizeBytes: number): void {
    const typeIndex = TYPE_INDEX[Math.min(type, TYPE_INDEX.length - 1)]!;
    const row = (isTcp ? TYPES.length : 0) + typeIndex;
    this.#values[QUERIES + row * RCODES.length + RCODE_INDEX[rcode]!]! += 1;
    const sizes = isTcp ? SIZES + SIZE_STRIDE : SIZES;
    this.#values[sizes + bucketOf(SIZE_BOUNDS_BYTES, sizeBytes)]! += 1;
    this.#values[sizes + SIZE_STRIDE - 1]! += sizeBytes;
  }

  drop(reason: DropReason): void {
    this.#values[DROPS + DROP_INDEX[reason]]! += 1;
  }

  truncate(): void {
    this.#values[TRUNCATED]! += 1;
  }

  latency(ms: number): void {
    this.#values[LATENCIES + bucketOf(LATENCY_BOUNDS_MS, ms)]! += 1;
    this.#values[LATENCY_SUM]! += ms;
  }

  busy(ms: number): void {
    this.#values[BUSY]! += ms;
  }

  connectionOpened(): void {
    this.#values[CONNECTIONS_OPEN]! += 1;
    this.#values[CONNECTIONS_TOTAL]! += 1;
  }

  connectionClosed(): void {
    this.#values[CONNECTIONS_OPEN]! -= 1;
  }

  forgetConnections(): void {
    this.#values[CONNECTIONS_OPEN] = 0;
  }
}

export function readCounters(buffer: SharedArrayBuffer): DnsCounts {
  const sums = sumOfWorkers(buffer);
  return {
    queries: readQueries(sums),
    dropped: Object.fromEntries(
      DROP_REASONS.map((reason, index) => [reason, sums[DROPS + index]!]),
    ) as Record<DropReason, number>,
    replyBytes: { udp: readSizes(sums, SIZES), tcp: readSizes(sums, SIZES + SIZE_STRIDE) },
    truncated: sums[TRUNCATED]!,
    connectionsOpen: sums[CONNECTIONS_OPEN]!,
    connectionsTotal: sums[CONNECTIONS_TOTAL]!,
    latency: {
      bounds: LATENCY_BOUNDS_MS.map((ms) => ms / 1_000),
      buckets: [...sums.subarray(LATENCIES, LATENCY_SUM)],
      sum: sums[LATENCY_SUM]! / 1_000,
    },
    busySeconds: sums[BUSY]! / 1_000,
  };
}

function readSizes(sums: Float64Array, at: number): Histogram {
  const end = at + SIZE_STRIDE - 1;
  return { bounds: SIZE_BOUNDS_BYTES, buckets: [...sums.subarray(at, end)], sum: sums[end]! };
}

function sumOfWorkers(buffer: SharedArrayBuffer): Float64Array {
  const values = new Float64Array(buffer);
  const sums = new Float64Array(STRIDE);
  values.forEach((value, index) => {
    sums[index % STRIDE]! += value;
  });
  return sums;
}

function readQueries(sums: Float64Array): QueryCount[] {
  const queries: QueryCount[] = [];
  for (const [transportIndex, transport] of (["udp", "tcp"] as const).entries()) {
    for (const [typeIndex, type] of TYPES.entries()) {
      for (const [rcodeIndex, rcode] of RCODES.entries()) {
        const row = transportIndex * TYPES.length + typeIndex;
        const count = sums[QUERIES + row * RCODES.length + rcodeIndex]!;
        if (count > 0) queries.push({ transport, type, rcode, count });
      }
    }
  }
  return queries;
}

function indexTable(size: number, numbers: readonly number[], fallback: number): Uint8Array {
  const table = new Uint8Array(size).fill(fallback);
  numbers.forEach((number, index) => {
    table[number] = index;
  });
  return table;
}
