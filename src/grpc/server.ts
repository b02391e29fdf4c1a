import { subscribe, unsubscribe } from "node:diagnostics_channel";
import type { IncomingHttpHeaders, ServerHttp2Stream } from "node:http2";
import { Metadata, Server, ServerCredentials, type ServerDuplexStream, status } from "@grpc/grpc-js";
import type { Accept, Channel, LinkListener, LinkPeer } from "../gossip/context/transport.ts";
import type { HostPort } from "../model/network/host-port.ts";
import { asBuffer } from "../wire/binary.ts";
import { GRPC_LIMITS, type GrpcLimits } from "./grpc-limits.ts";
import { GrpcLink, limitPieces, listenOutside, METHODS } from "./grpc-link.ts";
import type { Connection } from "./inbound-connection.ts";
import { InboundHandshakes, type InboundOptions, type InboundStatus } from "./inbound-handshakes.ts";
import type { ExpiredLinks } from "./open-links.ts";

interface GrpcServerOptions extends Omit<InboundOptions, "limits" | "expiredLinks"> {
  /** Port 0 lets the system choose a port. */
  readonly listen: HostPort;
  readonly accept: Accept;
  readonly limits?: Partial<GrpcLimits>;
  /** Default: `close`. */
  readonly expiredLinks?: ExpiredLinks;
}

type Call = ServerDuplexStream<Buffer, Uint8Array>;

interface Caller {
  readonly kind: "caller";
  readonly connection: Connection;
  readonly peer: LinkPeer;
  readonly stream: ServerHttp2Stream;
}

interface Rejection {
  readonly kind: "rejected";
  readonly code: status;
  readonly details: string;
}

/**
 * Accepts peers on the gossip port. A peer's identity is verified before any HTTP/2 data is read. Each connection has one
 * stream at a time. Disposing the server closes its links, after their queues are sent.
 */
export class GrpcServer implements AsyncDisposable {
  readonly #options: GrpcServerOptions;
  readonly #limits: GrpcLimits;
  readonly #inbound: InboundHandshakes;
  readonly #grpc: Server;
  #isClosing = false;

  private constructor(options: GrpcServerOptions) {
    const { expiredLinks = "close" } = options;
    this.#options = options;
    this.#limits = { ...GRPC_LIMITS, ...options.limits };
    this.#grpc = this.#createGrpc();
    const injector = this.#grpc.createConnectionInjector(ServerCredentials.createInsecure());
    this.#inbound = new InboundHandshakes({ ...options, limits: this.#limits, expiredLinks }, injector);
    subscribe("http2.server.stream.created", this.#onStream);
  }

  /** @throws DaemonError PORT_TAKEN or CONFIG_INVALID */
  static async start(options: GrpcServerOptions): Promise<GrpcServer> {
    const server = new GrpcServer(options);
    try {
      await server.#inbound.listen(options.listen);
    } catch (error) {
      await server[Symbol.asyncDispose]();
      throw error;
    }
    return server;
  }

  get address(): HostPort {
    return this.#inbound.address;
  }

  get status(): InboundStatus {
    return this.#inbound.status;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#isClosing = true;
    await this.#inbound.close();
    unsubscribe("http2.server.stream.created", this.#onStream);
    this.#grpc.forceShutdown();
  }

  #createGrpc(): Server {
    const server = new Server({
      "grpc.max_receive_message_length": this.#limits.maxFrameBytes,
      "grpc.max_concurrent_streams": 1,
      "grpc.enable_channelz": 0,
    });
    for (const channel of ["session", "bulk"] as const) {
      // Serve the call in the next tick: grpc-js catches errors that a handler throws, which would hide bugs.
      const handler = (call: Call): void => process.nextTick(() => this.#serve(call, channel));
      server.register(METHODS[channel], handler, asBuffer, (bytes: Buffer) => bytes, "bidi");
    }
    return server;
  }

  /** Called for every HTTP/2 stream that a server of this process receives, before grpc-js handles it. */
  readonly #onStream = (message: unknown): void => {
    const connection = this.#inbound.context.getStore();
    if (connection === undefined) return;
    const { stream, headers } = message as {
      readonly stream: ServerHttp2Stream;
      readonly headers: IncomingHttpHeaders;
    };
    const { maxStreamsPerConnection } = this.#limits;
    if (connection.verified !== undefined) connection.clearDeadline();
    connection.streamCount += 1;
    if (connection.streamCount > maxStreamsPerConnection) {
      const text = `More than ${maxStreamsPerConnection} streams in one connection`;
      this.#inbound.refuse(connection, "TooManyStreams", text);
      return;
    }
    if (connection.streamCount === 1) this.#setWindows(stream);
    connection.stream = stream;
    const encoding = headers["grpc-encoding"];
    connection.isCompressed = encoding !== undefined && encoding !== "identity";
    stream.once("close", () => {
      if (connection.stream !== stream) return;
      connection.stream = undefined;
      if (connection.verified !== undefined && !connection.isClosed) this.#inbound.expectStream(connection);
    });
  };

  /**
   * Enlarges the receive windows. The default of 64 KiB permits 0.4 MB/s at a round trip of 100 ms (grpc/grpc-node issue 3058).
   */
  #setWindows({ session }: ServerHttp2Stream): void {
    session?.settings({ initialWindowSize: this.#limits.windowBytes });
    session?.setLocalWindowSize(this.#limits.windowBytes);
  }

  #serve(call: Call, channel: Channel): void {
    if (call.cancelled) return;
    const caller = this.#callerOf(call);
    if (caller.kind === "rejected") {
      reject(call, caller.code, caller.details);
      return;
    }
    const { connection, peer } = caller;
    const abort = () => connection.destroy();
    const link = new GrpcLink(call, { channel, limits: this.#limits, clock: this.#options.clock, abort });
    const result = this.#inbound.context.run(undefined, () => this.#options.accept(peer, channel, link));
    if ("kind" in result) {
      link.finish(result); // `accept` has counted and logged the refusal.
      reject(call, status.PERMISSION_DENIED, result.message);
    } else {
      connection.link = link;
      link.socket = connection.socket;
      this.#open(call, caller, link, result);
    }
  }

  #callerOf(call: Call): Caller | Rejection {
    const connection = this.#inbound.context.getStore();
    if (connection?.verified === undefined) {
      return rejection(status.PERMISSION_DENIED, connection?.refusal?.message ?? "No identity");
    }
    const { verified, stream, isCompressed } = connection;
    if (stream === undefined || !isCallOf(call, verified.peer)) {
      return rejection(status.INTERNAL, "Stream of another connection");
    }
    if (this.#isClosing) return rejection(status.UNAVAILABLE, "Shutting down");
    if (!isCompressed) return { kind: "caller", connection, peer: verified.peer, stream };
    const message = "Frames must not be compressed by gRPC";
    this.#inbound.recordRefusal(connection, "CompressedFrames", message);
    return rejection(status.UNIMPLEMENTED, message);
  }

  #open(call: Call, { connection, stream }: Caller, link: GrpcLink, listener: LinkListener): void {
    const { maxFrameBytes, maxPiecesPerFrame } = this.#limits;
    link.listen(listenOutside(listener));
    limitPieces(call, stream, maxPiecesPerFrame, (reason, message) =>
      this.#inbound.refuse(connection, reason, message),
    );
    call.on("end", () => {
      if (stream.closed || stream.destroyed) return; // The connection was lost: `cancelled` follows.
      call.end();
      link.finish({ kind: "closed", reason: "closed by the peer" });
    });
    call.on("cancelled", () => {
      if (sentStatus(stream) === String(status.RESOURCE_EXHAUSTED)) {
        this.#inbound.refuse(connection, "FrameTooLarge", `Frame had more than ${maxFrameBytes} bytes`);
      }
      setImmediate(() => link.finish(connection.end)); // Wait one turn, to know whether the connection has closed too.
    });
    call.sendMetadata(new Metadata()); // Informs the dialer that its stream is accepted.
  }
}

/** Whether the call has the client certificate of this peer. If not, the async context has returned the wrong connection. */
function isCallOf(call: Call, { leaf }: LinkPeer): boolean {
  const { sslPeerCertificate } = call.getAuthContext();
  return sslPeerCertificate?.raw.equals(leaf) ?? false;
}

function sentStatus({ sentTrailers, sentHeaders }: ServerHttp2Stream): string {
  return String(sentTrailers?.["grpc-status"] ?? sentHeaders?.["grpc-status"]);
}

function rejection(code: status, details: string): Rejection {
  return { kind: "rejected", code, details };
}

function reject(call: Call, code: status, details: string): void {
  call.emit("error", { code, details });
}
