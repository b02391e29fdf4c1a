import { once } from "node:events";
import { createServer, type Server, type Socket } from "node:net";
import { setImmediate as turn } from "node:timers/promises";

import { type OpenConnection, OpenConnections } from "../../runtime/open-connections.ts";
import { type StreamLimits, TcpFraming } from "../message/tcp-framing.ts";
import type { QueryHandler } from "../respond/query-handler.ts";
import type { Backend, ListenOptions, OpenBackend } from "./backend.ts";

export interface TcpLimits extends StreamLimits {
  readonly maxConnections: number;
  readonly maxConnectionsPerSource: number;
  /** Maximum time for which a client may leave its replies unread. */
  readonly stallMs: number;
}

interface TcpOptions extends ListenOptions {
  readonly limits: TcpLimits;
}

/** Above this many unsent bytes, a connection stops reading queries. This limits the memory for a client that never reads. */
const UNREAD_MARK_BYTES = 32 * 1_024;
const SWEEP_MS = 100;
/** If more than this share of `maxConnections` is open, idle connections are closed after `CROWDED_IDLE_MS`. */
const CROWDED_RATIO = 0.75;
const CROWDED_IDLE_MS = 2_000;

/** Serves DNS over TCP (RFC 7766). Clients can pipeline queries; one write sends all replies of a batch. */
export const openTcp: OpenBackend<TcpOptions> = async (address, queries, options) => {
  const { limits, reusePort, ipv6Only } = options;
  const connections = new Connections(queries, limits);
  // A client may close its side right after its query and still wait for the answer.
  const server = createServer({ allowHalfOpen: true, noDelay: true }, (socket) => connections.accept(socket));
  server.listen({ host: address.host, port: address.port, reusePort, ipv6Only, exclusive: true });
  await once(server, "listening");
  // A failed `accept`, for example for lack of file descriptors, must not end the listener.
  server.on("error", () => queries.counters.drop("connections"));
  // Check timeouts in `setImmediate`, after pending input is read. Otherwise a busy thread would close active connections.
  const sweeper = setInterval(() => setImmediate(() => connections.sweep(performance.now())), SWEEP_MS);
  return {
    address: { host: address.host, port: portOf(server, address.port) },
    async close(graceMs) {
      const closed = once(server, "close");
      server.close();
      await connections.finish(graceMs);
      clearInterval(sweeper);
      await closed;
    },
  } satisfies Backend;
};

function portOf(server: Server, wanted: number): number {
  const bound = server.address();
  return bound !== null && typeof bound === "object" ? bound.port : wanted;
}

class Connections {
  readonly #queries: QueryHandler;
  readonly #limits: TcpLimits;
  readonly #open = new OpenConnections<Connection>();

  constructor(queries: QueryHandler, limits: TcpLimits) {
    this.#queries = queries;
    this.#limits = limits;
  }

  accept(socket: Socket): void {
    const source = socket.remoteAddress ?? "";
    if (!this.#queries.isAllowed(source) || !this.#hasRoom(source)) {
      socket.on("error", () => {});
      socket.destroy();
      return;
    }
    const framing = new TcpFraming(
      (packet, out) => this.#queries.answerTcp(packet, out, source),
      this.#limits,
      performance.now(),
    );
    const connection = new Connection(socket, source, framing, this.#limits.stallMs);
    this.#open.add(connection);
    this.#queries.counters.connectionOpened();
    socket.on("close", () => this.#remove(connection));
  }

  sweep(nowMs: number): void {
    const isCrowded = this.#open.size > this.#limits.maxConnections * CROWDED_RATIO;
    for (const connection of this.#open) {
      if (connection.isIdle) {
        if (connection.isOverdue(nowMs) || (isCrowded && nowMs - connection.activeMs > CROWDED_IDLE_MS)) {
          connection.close();
        }
      } else if (connection.isOverdue(nowMs)) {
        this.#queries.counters.drop("slow");
        connection.destroy();
      }
    }
  }

  /** Answers the queries that have arrived, closes this side of each connection, and waits until the clients close theirs. */
  async finish(graceMs: number): Promise<void> {
    for (let turns = 0; turns < 3; turns += 1) await turn();
    for (const connection of this.#open) connection.finish();
    const deadline = performance.now() + graceMs;
    while (this.#open.size > 0 && performance.now() < deadline) {
      await new Promise((resolve) => setTimeout(resolve, 5));
    }
    for (const connection of this.#open) connection.destroy();
  }

  #hasRoom(source: string): boolean {
    if (this.#makeRoom(source)) return true;
    this.#queries.counters.drop("connections");
    return false;
  }

  /**
   * If a connection limit is reached, closes the least recently active connection that has no replies to send.
   * @returns whether there is room for a new connection
   */
  #makeRoom(source: string): boolean {
    if (this.#open.countOf(source) >= this.#limits.maxConnectionsPerSource) {
      return this.#evict((connection) => connection.source === source);
    }
    return this.#open.size < this.#limits.maxConnections || this.#evict(() => true);
  }

  #evict(isCandidate: (connection: Connection) => boolean): boolean {
    const idlest = this.#open.leastActive((each) => !each.isAnswering && isCandidate(each));
    if (idlest === undefined) return false;
    this.#remove(idlest);
    idlest.destroy();
    return true;
  }

  #remove(connection: Connection): void {
    if (!this.#open.delete(connection)) return;
    this.#queries.counters.connectionClosed();
  }
}

/** The connection of one client. Stops reading queries while the client does not read replies. */
class Connection implements OpenConnection {
  readonly source: string;
  readonly #socket: Socket;
  readonly #framing: TcpFraming;
  readonly #stallMs: number;
  #stalledSinceMs: number | undefined;

  constructor(socket: Socket, source: string, framing: TcpFraming, stallMs: number) {
    this.#socket = socket;
    this.source = source;
    this.#framing = framing;
    this.#stallMs = stallMs;
    socket.on("data", (chunk: Buffer) => {
      framing.receive(chunk, performance.now());
      this.#answer();
    });
    socket.on("drain", () => {
      this.#stalledSinceMs = undefined;
      this.#answer();
    });
    socket.on("end", () => {
      framing.end();
      this.#answer();
    });
    socket.on("error", () => socket.destroy());
  }

  get isIdle(): boolean {
    return this.#framing.isIdle && this.#socket.writableLength === 0;
  }

  /** Whether replies are waiting to be sent. An incomplete query does not count. */
  get isAnswering(): boolean {
    return this.#stalledSinceMs !== undefined || this.#socket.writableLength > 0;
  }

  get activeMs(): number {
    return this.#framing.activeMs;
  }

  isOverdue(nowMs: number): boolean {
    const deadlineMs =
      this.#stalledSinceMs === undefined ? this.#framing.deadlineMs : this.#stalledSinceMs + this.#stallMs;
    return nowMs >= deadlineMs;
  }

  /** Sends the remaining replies, then closes this side of the connection. */
  finish(): void {
    this.#framing.end();
    this.#answer();
  }

  close(): void {
    this.#socket.destroySoon();
  }

  destroy(): void {
    this.#socket.destroy();
  }

  #answer(): void {
    while (this.#stalledSinceMs === undefined && !this.#socket.destroyed) {
      const replies = this.#framing.answerBatch(performance.now());
      if (replies.length === 0) {
        this.#continueOrClose();
        return;
      }
      this.#socket.write(replies);
      if (this.#socket.writableLength > UNREAD_MARK_BYTES) {
        this.#stalledSinceMs = performance.now();
        this.#socket.pause();
      }
    }
  }

  /** Called when all complete queries are answered. Continues to read, or closes the connection. */
  #continueOrClose(): void {
    if (this.#framing.state === "open") this.#socket.resume();
    else if (this.#framing.state === "ending") this.#socket.end();
    else this.#socket.destroySoon();
  }
}
