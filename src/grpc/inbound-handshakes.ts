import { AsyncLocalStorage } from "node:async_hooks";
import { createServer, type Server as NetServer, type Socket } from "node:net";
import { createServer as createTlsServer, type TLSSocket, type Server as TlsServer } from "node:tls";
import type { ConnectionInjector } from "@grpc/grpc-js";
import type { Logger } from "pino";
import { DaemonError } from "../model/errors.ts";
import type { Refusal } from "../model/member.ts";
import type { ClusterId } from "../model/names.ts";
import { formatHostPort, type HostPort } from "../model/network/host-port.ts";
import type { ProblemCode } from "../model/problems.ts";
import type { Clock } from "../runtime/clock.ts";
import { describeConnectionError } from "./connection-errors.ts";
import type { GrpcLimits } from "./grpc-limits.ts";
import { HandshakeLimiter } from "./handshake-limiter.ts";
import { Connection } from "./inbound-connection.ts";
import { type ExpiredLinks, type OpenLink, OpenLinks } from "./open-links.ts";
import { RefusedConnections } from "./refused-connections.ts";
import { ALPN_PROTOCOLS, identifyPeer, linkPeerOf, useCredentials, type VerifiedPeer } from "./tls.ts";
import type { TlsCredentials } from "./tls-credentials.ts";

export interface InboundOptions {
  readonly credentials: TlsCredentials;
  readonly clock: Clock;
  readonly log: Logger;
  readonly limits: GrpcLimits;
  readonly expiredLinks: ExpiredLinks;
  /** Called when a connection of a cluster is refused, if the certificate proves which cluster it is. */
  readonly onRefused?: ((cluster: ClusterId, reason: ProblemCode, message: string) => void) | undefined;
}

export interface InboundStatus {
  /** Number of connections with a verified identity. */
  readonly connectionCount: number;
  readonly handshakeCount: number;
  /** Number of refused connections by reason. */
  readonly refusals: ReadonlyMap<string, number>;
  readonly lastRefusal: Refusal | undefined;
  /** Refused connections of clients without a verified cluster id. */
  readonly unidentified: { readonly count: number; readonly last: Refusal | undefined };
}

/** Accepts TCP connections on the gossip port, and verifies the identity of each peer in a TLS handshake. */
export class InboundHandshakes {
  readonly #options: InboundOptions;
  readonly #http2: ConnectionInjector;
  readonly #refused: RefusedConnections;
  readonly #limiter: HandshakeLimiter<Connection>;
  readonly #openLinks: OpenLinks;
  /** The connection to which the current event belongs. Node and grpc-js do not pass it to their callbacks. */
  readonly context = new AsyncLocalStorage<Connection | undefined>();
  readonly #connections = new Set<Connection>();
  readonly #listener: NetServer;
  readonly #tls: TlsServer;
  readonly #stopCredentials: () => void;
  #address: HostPort = { host: "", port: 0 };
  #closing: AbortController | undefined;
  #isStartingQueued = false;
  #unidentified: InboundStatus["unidentified"] = { count: 0, last: undefined };

  /** @param http2 the gRPC server. It receives verified connections, and some refused ones so that it can send the reason */
  constructor(options: InboundOptions, http2: ConnectionInjector) {
    const { credentials, clock, log, limits, expiredLinks } = options;
    this.#options = options;
    this.#http2 = http2;
    this.#refused = new RefusedConnections(log, clock);
    this.#limiter = new HandshakeLimiter(limits, (evicted: Connection) =>
      this.refuse(
        evicted,
        "HandshakeOvertaken",
        `More than ${limits.maxHandshakes} handshakes at the same time`,
      ),
    );
    this.#openLinks = new OpenLinks(credentials, clock, limits, expiredLinks);
    this.#listener = createServer((socket) => this.#accept(socket));
    this.#tls = this.#createTls();
    this.#stopCredentials = credentials.onChange((current) => useCredentials(this.#tls, current));
  }

  get address(): HostPort {
    return this.#address;
  }

  get status(): InboundStatus {
    return {
      connectionCount: this.#openLinks.size,
      handshakeCount: this.#limiter.pendingCount,
      refusals: this.#refused.counts,
      lastRefusal: this.#refused.last,
      unidentified: this.#unidentified,
    };
  }

  /** @throws DaemonError PORT_TAKEN or CONFIG_INVALID */
  async listen(wanted: HostPort): Promise<void> {
    const { promise, resolve, reject } = Promise.withResolvers<void>();
    this.#listener.once("error", reject);
    this.#listener.listen(wanted.port, wanted.host, resolve);
    try {
      await promise;
    } catch (cause) {
      throw listenError(wanted, cause);
    }
    this.#listener.off("error", reject);
    this.#listener.on("error", (err) =>
      this.#options.log.error(
        { err, address: formatHostPort(this.#address) },
        "cannot accept connections on gossip port",
      ),
    );
    const bound = this.#listener.address();
    if (bound !== null && typeof bound === "object")
      this.#address = { host: bound.address, port: bound.port };
  }

  /** Closes all links, after their queues are sent. */
  async close(): Promise<void> {
    const closing = new AbortController();
    this.#closing = closing;
    this.#stopCredentials();
    this.#openLinks[Symbol.dispose]();
    if (this.#listener.listening) this.#listener.close();
    for (const connection of this.#connections) {
      if (connection.link === undefined || connection.link.isEnded) connection.destroy();
      else connection.link.close("shutting down");
    }
    const { clock, limits } = this.#options;
    if (this.#connections.size > 0) await clock.sleep(limits.lingerMs, closing.signal);
    for (const connection of this.#connections) connection.destroy();
  }

  /** Counts and logs a refusal. @param named the cluster id in a refused certificate, if that id can be trusted */
  recordRefusal(connection: Connection, reason: ProblemCode, message: string, named?: ClusterId): void {
    connection.isRefused = true;
    const { remoteAddress, group, verified } = connection;
    const cluster = verified?.peer.cluster ?? named;
    this.#refused.add(reason, message, { remoteAddress, group, cluster });
    if (cluster === undefined)
      this.#unidentified = { count: this.#unidentified.count + 1, last: this.#refused.last };
    else this.context.run(undefined, () => this.#options.onRefused?.(cluster, reason, message));
  }

  /** Records a refusal and closes the connection. */
  refuse(connection: Connection, reason: ProblemCode, message: string, named?: ClusterId): void {
    if (connection.isClosed) return;
    this.recordRefusal(connection, reason, message, named);
    connection.destroy({ kind: "refused", reason, message });
  }

  /** Closes the connection if no stream is opened in time. */
  expectStream(connection: Connection): void {
    const { idleMs } = this.#options.limits;
    connection.setDeadline(idleMs, () =>
      this.refuse(connection, "NoStream", `No stream was opened within ${idleMs} ms`),
    );
  }

  #createTls(): TlsServer {
    const { credentials, limits } = this.#options;
    const server = createTlsServer({
      ALPNProtocols: ALPN_PROTOCOLS,
      requestCert: true,
      // Node must not reject certificates. `identifyPeer` does that, so that the log has the cluster, address and reason.
      rejectUnauthorized: false,
      handshakeTimeout: 2 * limits.handshakeTimeoutMs, // The deadline that `#accept` sets must expire first.
    });
    useCredentials(server, credentials.current);
    server.on("secureConnection", (socket) => this.#onSecure(socket));
    server.on("tlsClientError", (error) => {
      const connection = this.context.getStore();
      if (connection !== undefined) connection.handshakeError ??= error;
    });
    return server;
  }

  #accept(socket: Socket): void {
    socket.on("error", () => {}); // `close` follows.
    if (this.#closing !== undefined) return void socket.destroy();
    const { clock, limits } = this.#options;
    const connection = new Connection(socket, clock);
    this.#connections.add(connection);
    socket.on("close", () => this.#onClosed(connection));
    connection.setDeadline(limits.handshakeTimeoutMs, () =>
      this.refuse(
        connection,
        "HandshakeTimeout",
        `TLS handshake was not completed within ${limits.handshakeTimeoutMs} ms`,
      ),
    );
    if (this.#limiter.start(connection, clock.now())) this.#startHandshake(connection);
    else void this.#startQueued();
  }

  #startHandshake(connection: Connection): void {
    this.context.run(connection, () => this.#tls.emit("connection", connection.socket));
  }

  async #startQueued(): Promise<void> {
    if (this.#isStartingQueued) return;
    this.#isStartingQueued = true;
    const { clock, limits } = this.#options;
    while (this.#limiter.hasQueued) {
      await clock.sleep(limits.slowedHandshakeMs);
      for (const connection of this.#limiter.startQueued(clock.now())) this.#startHandshake(connection);
    }
    this.#isStartingQueued = false;
  }

  #onSecure(socket: TLSSocket): void {
    socket.on("error", () => {}); // `close` follows.
    const connection = this.context.getStore();
    if (connection === undefined || connection.isClosed) return void socket.destroy();
    const { credentials, clock } = this.#options;
    const result = identifyPeer(socket, credentials.current, clock.wall());
    if (result.kind === "identity") this.#admit(connection, socket, result);
    else {
      const { reason, message, cluster } = result;
      if (socket.authorized && socket.alpnProtocol === "h2") {
        this.recordRefusal(connection, reason, message, cluster);
        connection.refusal = result;
      } else this.refuse(connection, reason, message, cluster);
    }
    if (!connection.isClosed) this.#http2.injectConnection(socket);
  }

  #admit(connection: Connection, socket: TLSSocket, peer: VerifiedPeer): void {
    const { limits, credentials } = this.#options;
    const ownLeaf = socket.getX509Certificate()?.raw ?? credentials.current.identity.leaf;
    const openLink: OpenLink = {
      peer,
      ownNotAfterMs: credentials.current.identity.notAfterMs,
      end: ({ reason, message }) => this.refuse(connection, reason, message),
    };
    this.#limiter.succeeded(connection);
    connection.verified = { peer: linkPeerOf(peer, ownLeaf, connection.remoteAddress), openLink };
    this.expectStream(connection);
    this.#closeOldest(peer.identity.cluster);
    if (this.#openLinks.size < limits.maxConnections) this.#openLinks.add(openLink);
    else this.refuse(connection, "TooManyConnections", `More than ${limits.maxConnections} connections`);
  }

  /** If a cluster has too many connections, closes the oldest one. It is probably left over from before a restart of the peer. */
  #closeOldest(cluster: ClusterId): void {
    const { maxConnectionsPerCluster } = this.#options.limits;
    const same = [...this.#connections].filter(
      ({ isClosed, verified }) => !isClosed && verified?.peer.cluster === cluster,
    );
    if (same.length <= maxConnectionsPerCluster) return;
    const message = `More than ${maxConnectionsPerCluster} connections of cluster "${cluster}"`;
    this.refuse(same[0]!, "TooManyConnections", message);
  }

  #onClosed(connection: Connection): void {
    connection.clearDeadline();
    this.#connections.delete(connection);
    if (connection.verified === undefined) {
      this.#limiter.closed(connection, this.#options.clock.now());
      if (!connection.isRefused && !connection.isSilent)
        this.recordRefusal(connection, "HandshakeFailed", handshakeMessage(connection));
    } else {
      this.#openLinks.delete(connection.verified.openLink);
    }
    if (this.#connections.size === 0) this.#closing?.abort();
  }
}

function handshakeMessage({ handshakeError }: Connection): string {
  const cause =
    handshakeError === undefined ? "the peer closed the connection" : describeConnectionError(handshakeError);
  return `TLS handshake failed: ${cause}`;
}

function listenError(wanted: HostPort, cause: unknown): DaemonError {
  const address = formatHostPort(wanted);
  const code = cause instanceof Error && "code" in cause ? cause.code : undefined;
  return code === "EADDRINUSE"
    ? new DaemonError("PORT_TAKEN", `Cannot listen for peers on ${address}: the port is in use`, { cause })
    : new DaemonError("CONFIG_INVALID", `Cannot listen for peers on ${address}: ${String(code)}`, { cause });
}
