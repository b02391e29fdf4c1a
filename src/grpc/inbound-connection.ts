import type { ServerHttp2Stream } from "node:http2";
import type { Socket } from "node:net";
import type { LinkEnd, LinkPeer } from "../gossip/context/transport.ts";
import { DaemonError } from "../model/errors.ts";
import { formatHostPort } from "../model/network/host-port.ts";
import type { Clock } from "../runtime/clock.ts";
import type { GrpcLink } from "./grpc-link.ts";
import { addressGroup, type PendingConnection } from "./handshake-limiter.ts";
import type { OpenLink } from "./open-links.ts";
import type { PeerRefusal } from "./tls.ts";

/** A TCP connection that was accepted on the gossip port. */
export class Connection implements PendingConnection {
  readonly socket: Socket;
  readonly group: string;
  readonly remoteAddress: string;
  /** Set when the peer's identity is verified. */
  verified: { readonly peer: LinkPeer; readonly openLink: OpenLink } | undefined;
  /** Set if OpenSSL accepts the certificate but this daemon does not. The peer receives the reason, but cannot open a link. */
  refusal: PeerRefusal | undefined;
  handshakeError: Error | undefined;
  /** Whether a refusal was already counted and logged. */
  isRefused = false;
  /** The open HTTP/2 stream. A connection has at most one at a time. */
  stream: ServerHttp2Stream | undefined;
  /** Whether the headers of that stream announce compressed messages. */
  isCompressed = false;
  streamCount = 0;
  link: GrpcLink | undefined;
  readonly #clock: Clock;
  #end: LinkEnd | undefined;
  #deadline: AbortController | undefined;

  constructor(socket: Socket, clock: Clock) {
    const { remoteAddress = "unknown", remotePort = 0 } = socket;
    this.socket = socket;
    this.#clock = clock;
    this.group = addressGroup(remoteAddress);
    this.remoteAddress = formatHostPort({ host: remoteAddress, port: remotePort });
  }

  get isClosed(): boolean {
    return this.socket.destroyed;
  }

  /** Whether the client sent nothing, as health checks of load balancers do. */
  get isSilent(): boolean {
    return this.socket.bytesRead === 0;
  }

  /** Why the link of this connection ended. */
  get end(): LinkEnd {
    if (this.#end !== undefined) return this.#end;
    const cause = this.isClosed ? "was closed by the peer or the network" : "lost its stream";
    const error = new DaemonError("PEER_UNREACHABLE", `Connection from ${this.remoteAddress} ${cause}`);
    return { kind: "failed", error };
  }

  destroy(end?: LinkEnd): void {
    this.#end ??= end;
    this.socket.destroy();
  }

  /** Replaces the previous deadline. */
  setDeadline(delayMs: number, onDeadline: () => void): void {
    this.clearDeadline();
    const deadline = new AbortController();
    this.#deadline = deadline;
    void this.#clock.sleep(delayMs, deadline.signal).then(() => {
      if (!deadline.signal.aborted) onDeadline();
    });
  }

  clearDeadline(): void {
    this.#deadline?.abort();
    this.#deadline = undefined;
  }
}
