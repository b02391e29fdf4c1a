import { once } from "node:events";
import { type AddressInfo, connect, createServer, type Socket } from "node:net";
import { setTimeout as sleep } from "node:timers/promises";
import { UPSTREAM_ADDRESS } from "../../harness/topology.ts";

/** The ALPN list in the TLS ClientHello of a client that prefers HTTP/2. The daemon uses that protocol only for writes. */
const PREFERS_HTTP2 = "\x02h2\x08http/1.1";

export interface Backend {
  readonly host: string;
  readonly port: number;
}

/** A TCP load balancer. */
export class Balancer {
  /** New connections go to these in turn. Without any, they are reset. */
  backends: readonly Backend[];
  /** Delay of all connections, in each direction. */
  delayMs = 0;
  readonly connections: Set<Connection> = new Set();
  readonly #server = createServer({ noDelay: true }, (client) => this.#accept(client));
  #accepted = 0;

  private constructor(backend: Backend) {
    this.backends = [backend];
  }

  static async start(backend: Backend): Promise<Balancer> {
    const balancer = new Balancer(backend);
    await once(balancer.#server.listen(0, UPSTREAM_ADDRESS), "listening");
    return balancer;
  }

  get port(): number {
    return (this.#server.address() as AddressInfo).port;
  }

  /** Resets the open connections, or only those with this purpose. */
  reset(purpose?: Connection["purpose"]): void {
    for (const connection of this.connections)
      if (purpose === undefined || connection.purpose === purpose) connection.reset();
  }

  #accept(client: Socket): void {
    this.#accepted += 1;
    const backend = this.backends[this.#accepted % this.backends.length];
    client.on("error", () => {});
    if (backend === undefined) {
      client.resetAndDestroy();
      return;
    }
    const connection = new Connection(this, client, backend);
    this.connections.add(connection);
    client.once("close", () => this.connections.delete(connection));
  }
}

class Connection {
  purpose: "read" | "write" = "read";
  /** Added to the balancer's delay. */
  delayMs = 0;
  /** A stalled connection stays open and acknowledges data, but delivers nothing. */
  isStalled = false;
  readonly #balancer: Balancer;
  readonly #client: Socket;

  constructor(balancer: Balancer, client: Socket, backend: Backend) {
    this.#balancer = balancer;
    this.#client = client;
    const server = connect({ ...backend, noDelay: true }).on("error", () => {});
    client.once("data", (hello: Buffer) => {
      if (hello.includes(PREFERS_HTTP2)) this.purpose = "write";
    });
    this.#forward(client, server);
    this.#forward(server, client);
  }

  reset(): void {
    if (this.#client.writable) this.#client.resetAndDestroy();
  }

  #forward(from: Socket, to: Socket): void {
    let delivered = Promise.resolve();
    const deliverInOrder = (deliver: () => void): void => {
      const dueMs = performance.now() + this.#balancer.delayMs + this.delayMs;
      delivered = delivered.then(async () => {
        const waitMs = dueMs - performance.now();
        if (waitMs > 0) await sleep(waitMs);
        deliver();
      });
    };
    from.on("data", (data: Buffer) => {
      if (!this.isStalled) deliverInOrder(() => to.write(data));
    });
    from.once("close", () => {
      if (from === this.#client || !this.isStalled) deliverInOrder(() => to.destroySoon());
    });
  }
}
