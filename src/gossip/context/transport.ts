import type { ClusterId } from "../../model/names.ts";
import type { ProblemCode } from "../../model/problems.ts";

/** The two streams of a session. They use separate connections, so that large transfers do not delay heartbeats. */
export type Channel = "session" | "bulk";

/** An ordered, reliable stream of encoded frames to one peer: a gRPC call, or a link in the simulator. */
export interface Link {
  /** Queues a frame. Ignored after `close`. @returns false if the buffer is full: wait for `drained` */
  send(frame: Uint8Array): boolean;
  /** Ends the stream. {@link LinkListener.closed} is called afterwards, unless it was already called. */
  close(reason: string): void;
  /** Reads the state of the sent data from the kernel. Never rejects. Absent if the link has no TCP connection. */
  readDelivery?(): Promise<Delivery>;
}

/** The state of the data that was sent on a link, as the local kernel reports it. */
export type Delivery =
  /** The other host, or a proxy, has acknowledged all data. */
  | "acknowledged"
  | "pending"
  /** The retransmission timeout has expired, and nothing was acknowledged since. */
  | "retransmitting"
  | "unknown";

/** The daemon at the other end of a link, authenticated by its certificate. */
export interface LinkPeer {
  readonly cluster: ClusterId;
  /** DER of the peer's certificate in the TLS handshake. */
  readonly leaf: Uint8Array;
  readonly notAfterMs: number;
  /** Undefined in the simulator. */
  readonly notBeforeMs?: number;
  /** DER of this daemon's certificate in the TLS handshake. It may have been renewed since. Undefined in the simulator. */
  readonly ownLeaf?: Uint8Array;
  /** `host:port`, for logs. */
  readonly remoteAddress: string;
}

/** Receives the events of a link. Never called from within `dial`, `send` or `close`. */
export interface LinkListener {
  /** The first call for a dialed link. Not called for an accepted link, which is open from the start. */
  opened(peer: LinkPeer): void;
  frame(bytes: Uint8Array): void;
  drained(): void;
  /** The last call for every link. */
  closed(end: LinkEnd): void;
}

/** One side refused the other's certificate, or the way in which the other side used the connection. */
export interface LinkRefusal {
  readonly kind: "refused";
  readonly reason: ProblemCode;
  readonly message: string;
  /** Set if the refused certificate still proves which cluster the peer is. */
  readonly cluster?: ClusterId;
}

export type LinkEnd =
  | { readonly kind: "closed"; readonly reason: string }
  | LinkRefusal
  /** The network failed. A peer that does not trust this cluster also closes the connection, without a reason. */
  | { readonly kind: "failed"; readonly error: Error; readonly seemsRefused?: true };

export interface DialTarget {
  /** `host:port`. */
  readonly address: string;
  readonly channel: Channel;
  /** The only cluster that may answer at the address. Undefined for a seed address, if its cluster is not known yet. */
  readonly expect?: ClusterId;
  /** Set if only the peer vouches for the address: its name must not resolve to a loopback, link-local or metadata address. */
  readonly isRemoteOnly?: true;
}

export interface Transport {
  /** If the dial fails or times out, {@link LinkListener.closed} is called. */
  dial(target: DialTarget, listener: LinkListener): Link;
}

/** Called for every incoming stream with an authenticated peer. @returns a listener, or why the peer is refused */
export type Accept = (peer: LinkPeer, channel: Channel, link: Link) => LinkListener | LinkRefusal;
