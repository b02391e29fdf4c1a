import { GOSSIP_LIMITS } from "../../src/gossip/context/limits.ts";
import type { Link, LinkEnd, LinkListener, Transport } from "../../src/gossip/context/transport.ts";
import { decodeFrame } from "../../src/wire/decode-frame.ts";
import { encodeFrame } from "../../src/wire/encode-frame.ts";
import type { BulkHello } from "../../src/wire/frames.ts";

/** One frame of a log that needs several frames. */
export interface BulkChunk {
  readonly bytes: Uint8Array;
  /** Bytes of flow control credit that the frame uses. */
  readonly chargeBytes: number;
}

/** The bulk stream of a simulated peer. It sends a whole log as fast as the daemon's credit allows. */
export class SimulatedBulk implements LinkListener {
  readonly #hello: BulkHello;
  readonly #waiting: BulkChunk[];
  #link: Link | undefined;
  readonly #onFailed: (why: string) => void;
  #creditBytes = GOSSIP_LIMITS.creditBytes;
  #isFull = true;

  constructor(hello: BulkHello, chunks: readonly BulkChunk[], onFailed: (why: string) => void) {
    this.#hello = hello;
    this.#waiting = [...chunks];
    this.#onFailed = onFailed;
  }

  /** Dials the daemon. */
  begin(transport: Transport, address: string): void {
    this.#link = transport.dial({ address, channel: "bulk" }, this);
  }

  opened(): void {
    this.#link?.send(encodeFrame(this.#hello));
    this.drained();
  }

  frame(bytes: Uint8Array): void {
    const frame = decodeFrame(bytes);
    if (frame.kind !== "credit") return;
    this.#creditBytes += frame.bytes;
    this.#sendMore();
  }

  drained(): void {
    this.#isFull = false;
    this.#sendMore();
  }

  closed(end: LinkEnd): void {
    if (this.#waiting.length > 0) this.#onFailed(`The bulk stream ended: ${end.kind}`);
  }

  #sendMore(): void {
    while (!this.#isFull && this.#creditBytes > 0 && this.#waiting.length > 0) {
      const { bytes, chargeBytes } = this.#waiting.shift()!;
      this.#creditBytes -= chargeBytes;
      this.#isFull = this.#link?.send(bytes) === false;
    }
  }
}
