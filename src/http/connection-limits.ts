import type { IncomingMessage, Server, ServerResponse } from "node:http";
import type { Socket } from "node:net";
import { type OpenConnection, OpenConnections } from "../runtime/open-connections.ts";

export interface ConnectionLimits {
  readonly maxConnections: number;
  /** Maximum number of connections from one address. The kubelet's probes may share an address with other clients. */
  readonly maxConnectionsPerSource: number;
  /** Minimum idle time before these limits close a connection, so that a client can send its request. */
  readonly graceMs: number;
  /** Hard limit: above this number, connections are closed regardless of `graceMs`. */
  readonly maxConnectionsInGrace: number;
}

export const CONNECTION_LIMITS: ConnectionLimits = {
  maxConnections: 256,
  maxConnectionsPerSource: 64,
  graceMs: 1_000,
  maxConnectionsInGrace: 1_024,
};

/**
 * Limits the connections of an HTTP server without refusing new ones, so that the kubelet's probes are always answered. At a
 * limit, the longest-idle connection of one client is closed. Above `maxConnectionsPerSource`, this is the client that has just
 * connected. Above `maxConnections`, it is the client with the most connections.
 */
export function limitConnections(server: Server, limits: ConnectionLimits = CONNECTION_LIMITS): void {
  const open = new OpenConnections<HttpConnection>();
  const bySocket = new WeakMap<Socket, HttpConnection>();
  server.on("connection", (socket: Socket) => {
    const connection = new HttpConnection(socket);
    bySocket.set(socket, connection);
    open.add(connection);
    socket.once("close", () => open.delete(connection));
    makeRoom(open, connection, limits);
  });
  server.prependListener("request", ({ socket }: IncomingMessage, response: ServerResponse) => {
    const connection = bySocket.get(socket);
    connection?.begin();
    response.once("close", () => connection?.end());
  });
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
