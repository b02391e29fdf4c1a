import assert from "node:assert/strict";
import { AsyncLocalStorage } from "node:async_hooks";
import type { Http2Stream } from "node:http2";
import { logVerbosity, setLogVerbosity } from "@grpc/grpc-js";
import type {
  Channel,
  Delivery,
  Link,
  LinkEnd,
  LinkListener,
  LinkPeer,
} from "../gossip/context/transport.ts";
import { DaemonError } from "../model/errors.ts";
import type { ProblemCode } from "../model/problems.ts";
import type { Clock } from "../runtime/clock.ts";
import { fairReads } from "./fair-reads.ts";
import type { GrpcLimits } from "./grpc-limits.ts";
import { readDelivery, type TcpEnds } from "./tcp-acknowledgements.ts";

setLogVerbosity(logVerbosity.NONE); // Turn off the log of grpc-js: the status of a call reports the same errors.

/** The RPC of each channel, as in `gossip.proto`. Frames are not decoded here. */
export const METHODS = {
  session: "/causeway.gossip.v1.Gossip/Session",
  bulk: "/causeway.gossip.v1.Gossip/Bulk",
} as const;

/** The common part of the streams of a gRPC client and server. */
interface FrameStream {
  on(event: "data", listener: (frame: Uint8Array) => void): unknown;
  /** Calls `callback` when HTTP/2 flow control has let the frame pass. */
  write(frame: Uint8Array, callback: () => void): boolean;
  end(): unknown;
  pause(): unknown;
  resume(): unknown;
  /** Emits a buffered frame as `data`. @returns null if there is none */
  read(): unknown;
}

interface GrpcLinkOptions {
  readonly channel: Channel;
  readonly limits: GrpcLimits;
  readonly clock: Clock;
  /** Ends the call immediately, and discards its queue. */
  readonly abort: () => void;
}

/** A gRPC stream as a {@link Link}, on the client or on the server. */
export class GrpcLink implements Link {
  /** The TCP connection; undefined until it is open. */
  socket: TcpEnds | undefined;
  readonly #call: FrameStream;
  readonly #options: GrpcLinkOptions;
  readonly #ended = new AbortController();
  #listener: LinkListener | undefined;
  #queuedBytes = 0;
  #isFull = false;
  #closeReason: string | undefined;

  constructor(call: FrameStream, options: GrpcLinkOptions) {
    this.#call = call;
    this.#options = options;
  }

  listen(listener: LinkListener): void {
    this.#listener = listener;
    this.#call.on("data", (frame: Uint8Array) => this.#receive(frame));
  }

  get isEnded(): boolean {
    return this.#ended.signal.aborted;
  }

  /** Call it when the peer has accepted the stream. */
  open(peer: LinkPeer): void {
    if (this.#closeReason === undefined && !this.isEnded) this.#listener?.opened(peer);
  }

  send(frame: Uint8Array): boolean {
    const { maxFrameBytes, maxQueuedBytes, queueMarkBytes } = this.#options.limits;
    assert(frame.length <= maxFrameBytes, `frame must have at most ${maxFrameBytes} bytes: ${frame.length}`);
    if (this.#closeReason !== undefined || this.isEnded) return false;
    this.#queuedBytes += frame.length;
    if (this.#queuedBytes > maxQueuedBytes) {
      const error = new DaemonError(
        "PEER_UNREACHABLE",
        `Peer reads too slowly: ${this.#queuedBytes} bytes are queued`,
      );
      process.nextTick(() => this.#endNow({ kind: "failed", error }));
      return false;
    }
    this.#isFull ||= this.#queuedBytes > queueMarkBytes;
    this.#call.write(frame, () => this.#onSent(frame.length));
    return !this.#isFull;
  }

  close(reason: string): void {
    if (this.#closeReason !== undefined || this.isEnded) return;
    this.#closeReason = reason;
    this.#call.end();
    const { clock, limits } = this.#options;
    void clock
      .sleep(limits.lingerMs, this.#ended.signal)
      .then(() => this.#endNow({ kind: "closed", reason }));
  }

  async readDelivery(): Promise<Delivery> {
    return this.socket === undefined ? "unknown" : readDelivery(this.socket);
  }

  /** Reports the end of the call to the listener, at most once. If `close` was called, reports its reason instead of `end`. */
  finish(end: LinkEnd): void {
    while (!this.isEnded && this.#call.read() !== null); // First deliver the frames that grpc-js still buffers.
    if (this.isEnded) return;
    this.#ended.abort();
    const reason = this.#closeReason;
    this.#listener?.closed(reason === undefined ? end : { kind: "closed", reason });
  }

  #endNow(end: LinkEnd): void {
    if (this.isEnded) return;
    this.finish(end);
    this.#options.abort();
  }

  #onSent(sizeBytes: number): void {
    this.#queuedBytes -= sizeBytes;
    if (!this.#isFull || this.#queuedBytes > this.#options.limits.queueMarkBytes / 2) return;
    this.#isFull = false;
    if (this.#closeReason === undefined && !this.isEnded) this.#listener?.drained();
  }

  #receive(frame: Uint8Array): void {
    if (this.#closeReason !== undefined || this.isEnded) return;
    fairReads.beforeFrame();
    this.#listener?.frame(frame);
    fairReads.afterFrame(this.#call, this.#options.channel);
  }
}

/**
 * Calls `onExceeded` if a frame arrives in more than `maxPieces` HTTP/2 data chunks. Node keeps an object for each chunk until
 * the frame is complete: a frame of 1 MB that is sent byte by byte would use 100 MB.
 */
export function limitPieces(
  call: Pick<FrameStream, "on">,
  stream: Http2Stream,
  maxPieces: number,
  onExceeded: (reason: ProblemCode, message: string) => void,
): void {
  let count = 0;
  call.on("data", () => {
    count = 0;
  });
  stream.on("data", () => {
    count += 1;
    if (count > maxPieces) onExceeded("TooManyPieces", `Frame arrived in more than ${maxPieces} pieces`);
  });
}

/** Runs a function in the context in which this module was loaded, which belongs to no connection. */
const runOutside = AsyncLocalStorage.snapshot();

/**
 * Calls a listener outside the async context of a connection. Otherwise, a socket that the listener opens, such as one to the
 * Kubernetes API, would be treated as part of the connection to a peer, and be closed with it.
 */
export function listenOutside(listener: LinkListener): LinkListener {
  return {
    opened: (peer) => runOutside(() => listener.opened(peer)),
    frame: (bytes) => runOutside(() => listener.frame(bytes)),
    drained: () => runOutside(() => listener.drained()),
    closed: (end) => runOutside(() => listener.closed(end)),
  };
}
