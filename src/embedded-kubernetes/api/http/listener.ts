import { once } from "node:events";
import { createServer, type Server } from "node:https";
import type { AddressInfo, Socket } from "node:net";
import { DaemonError } from "../../../model/errors.ts";
import type { ApiServerOptions } from "../server.ts";

/** Longer than the idle timeout of clients, so that no client reuses a connection that the server is closing. */
const IDLE_TIMEOUT_MS = 100_000;
const MAX_CONNECTIONS = 2_000;

/** A listening socket. To simulate an outage, it can be closed and opened again on the same port. */
export class Listener {
  readonly server: Server;
  readonly #host: string;
  readonly #sockets = new Set<Socket>();
  #port: number;

  constructor({ tls, host = "127.0.0.1", port }: ApiServerOptions) {
    this.server = createServer({ key: tls.key, cert: tls.cert, keepAliveTimeout: IDLE_TIMEOUT_MS });
    this.server.maxConnections = MAX_CONNECTIONS;
    this.server.on("connection", (socket) => {
      this.#sockets.add(socket);
      socket.on("close", () => this.#sockets.delete(socket));
    });
    this.#host = host;
    this.#port = port;
  }

  get port(): number {
    return this.#port;
  }

  async up(): Promise<void> {
    if (this.server.listening) return;
    this.server.listen(this.#port, this.#host);
    try {
      await once(this.server, "listening");
    } catch (cause) {
      throw new DaemonError(
        "PORT_TAKEN",
        `Cannot listen on ${this.#host}:${this.#port} for the Kubernetes API`,
        { cause },
      );
    }
    this.#port = (this.server.address() as AddressInfo).port;
  }

  async down(): Promise<void> {
    if (!this.server.listening) return;
    const closed = once(this.server, "close");
    this.server.close();
    this.dropConnections();
    await closed;
  }

  dropConnections(): void {
    for (const socket of this.#sockets) socket.destroy();
  }
}
