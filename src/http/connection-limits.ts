import type { IncomingMessage, Server, ServerResponse } from "node:http";
import type { Socket } from "node:net";
import { type OpenConnection, OpenConnections } from "../runtime/open-connections.ts";
import { TokenBucket } from "../runtime/token-bucket.ts";

export interface ConnectionLimits {
  readonly maxConnections: number;
  /** Maximum number of connections from one address. The kubelet's probes may share an address with other clients. */
  readonly maxConnectionsPerSource: number;
  /** Minimum idle time before these limits close a connection, so that a client can send its request. */
  readonly graceMs: number;
  /** Hard limit: above this number, connections are closed regardless of `graceMs`. */
  readonly maxConnectionsInGrace: number;
  /** Rate of requests that arrive before the previous one on their connection is answered, for all connections together. */
  readonly pipelinedPerSecond: number;
}

export const CONNECTION_LIMITS: ConnectionLimits = {
  maxConnections: 256,
  maxConnectionsPerSource: 64,
  graceMs: 1_000,
  maxConnectionsInGrace: 1_024,
  pipelinedPerSecond: 100,
};

/**
 * Limits the connections of an HTTP server without refusing new ones, so that the kubelet's probes are always answered. At a
 * limit, the longest-idle connection of one client is closed. Above `maxConnectionsPerSource`, this is the client that has just
 * connected. Above `maxConnections`, it is the client with the most connections. A connection that pipelines too many
 * requests is closed, too.
 */
export function limitConnections(server: Server, limits: ConnectionLimits = CONNECTION_LIMITS): void {
  const open = new OpenConnections<HttpConnection>();
  const bySocket = new WeakMap<Socket, HttpConnection>();
  const pipelined = new TokenBucket(limits.pipelinedPerSecond, limits.pipelinedPerSecond, performance.now());
  server.on("connection", (socket: Socket) => {
    const connection = new HttpConnection(socket);
    bySocket.set(socket, connection);
    open.add(connection);
    socket.once("close", () => open.delete(connection));
    makeRoom(open, connection, limits);
    guardParser(socket, (chunk) => {
      const count = countRequests(chunk) - (connection.isBusy ? 0 : 1);
      return count <= 0 || pipelined.take(performance.now(), count);
    });
  });
  server.prependListener("request", ({ socket }: IncomingMessage, response: ServerResponse) => {
    const connection = bySocket.get(socket);
    connection?.begin();
    response.once("close", () => connection?.end());
  });
}

/**
 * Checks received data before Node's HTTP parser reads it, and closes the connection if the check fails. The parser cannot be
 * stopped within a chunk, which can hold thousands of requests.
 */
function guardParser(socket: Socket, isAllowed: (chunk: Buffer) => boolean): void {
  const parsers = socket.listeners("data");
  socket.removeAllListeners("data").on("data", (chunk: Buffer<ArrayBuffer>) => {
    if (!isAllowed(chunk)) socket.destroy();
    else for (const parse of parsers) parse.call(socket, chunk);
  });
}

const END_OF_HEADERS = "\r\n\r\n";

function countRequests(chunk: Buffer): number {
  return chunk.toString("latin1").split(END_OF_HEADERS).length - 1;
}

function makeRoom(
  open: OpenConnections<HttpConnection>,
  newest: HttpConnection,
  limits: ConnectionLimits,
): void {
  const graceEndsMs = newest.activeMs - limits.graceMs;
  const closeOne = (source: string | undefined, isCandidate: (connection: HttpConnection) => boolean) => {
    const found = open.leastActive((each) => each !== newest && each.source === source && isCandidate(each));
    if (found === undefined) return false;
    open.delete(found);
    found.destroy();
    return true;
  };
  const isOverdue = ({ isBusy, activeMs }: HttpConnection) => !isBusy && activeMs <= graceEndsMs;
  const { source } = newest;
  while (open.countOf(source) > limits.maxConnectionsPerSource && closeOne(source, isOverdue));
  while (open.size > limits.maxConnections && closeOne(open.busiestSource, isOverdue));
  if (open.size <= limits.maxConnectionsInGrace) return;
  if (!closeOne(open.busiestSource, ({ isBusy }) => !isBusy)) closeOne(open.busiestSource, () => true);
}

class HttpConnection implements OpenConnection {
  readonly source: string;
  readonly #socket: Socket;
  #activeMs = performance.now();
  #requestCount = 0;

  constructor(socket: Socket) {
    this.source = socket.remoteAddress ?? "";
    this.#socket = socket;
  }

  get activeMs(): number {
    return this.#activeMs;
  }

  /** Whether a request is being answered. */
  get isBusy(): boolean {
    return this.#requestCount > 0;
  }

  begin(): void {
    this.#requestCount += 1;
    this.#activeMs = performance.now();
  }

  end(): void {
    this.#requestCount -= 1;
    this.#activeMs = performance.now();
  }

  destroy(): void {
    this.#socket.destroy();
  }
}
