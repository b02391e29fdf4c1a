import { once } from "node:events";
import { existsSync, mkdirSync, rmSync, watch, writeFileSync } from "node:fs";
import { connect, createServer, type Server, type Socket } from "node:net";
import { DEMO_HOST } from "./ports.ts";
import { findSocketOwner } from "./socket-owner.ts";

/** A daemon behind the proxy. */
interface Target {
  readonly id: string;
  readonly proxyPort: number;
  readonly daemonPort: number;
}

export interface LinksOptions {
  /** Folder with a file for each link, such as `east-north`. */
  readonly folder: string;
  readonly targets: readonly Target[];
  /** Ids of the processes that currently run a cluster's daemon. */
  readonly pidsOf: (id: string) => readonly number[];
}

interface Connection {
  readonly ends: readonly [Socket, Socket];
  /** The cluster that accepts the connection. */
  readonly to: string;
  /** The cluster that opened the connection; undefined until its process is found. */
  from: string | undefined;
}

/**
 * A TCP proxy between the daemons, with which a user can cut links. While the file of a link is missing, connections stay open but
 * deliver nothing, as if a cable were unplugged.
 */
export class Links implements AsyncDisposable {
  readonly #options: LinksOptions;
  readonly #servers: Server[] = [];
  readonly #connections = new Set<Connection>();
  #stopWatching = () => {};

  private constructor(options: LinksOptions) {
    this.#options = options;
  }

  static async open(options: LinksOptions): Promise<Links> {
    const links = new Links(options);
    await links.#open();
    return links;
  }

  async #open(): Promise<void> {
    const { folder, targets } = this.#options;
    rmSync(folder, { recursive: true, force: true });
    mkdirSync(folder, { recursive: true });
    for (const file of this.#linkFiles()) writeFileSync(file, "");
    const watcher = watch(folder, () => {
      for (const connection of this.#connections) this.#update(connection);
    });
    this.#stopWatching = () => watcher.close();
    for (const target of targets) {
      const server = createServer((socket) => this.#accept(socket, target));
      this.#servers.push(server);
      server.listen(target.proxyPort, DEMO_HOST);
      await once(server, "listening");
    }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#stopWatching();
    for (const { ends } of this.#connections) for (const end of ends) end.destroy();
    await Promise.all(
      this.#servers.map(async (server) => {
        server.close();
        if (server.listening) await once(server, "close");
      }),
    );
  }

  #accept(socket: Socket, { id, daemonPort }: Target): void {
    const ends = [socket, connect({ host: DEMO_HOST, port: daemonPort })] as const;
    const connection: Connection = { ends, to: id, from: undefined };
    this.#connections.add(connection);
    for (const end of ends) {
      end.setNoDelay();
      end.on("error", () => {}); // The `close` event follows.
      end.once("close", () => {
        for (const other of ends) other.destroy();
        this.#connections.delete(connection);
      });
    }
    this.#update(connection);
  }

  /** Forwards data between both ends if the file of the link exists, and pauses the connection otherwise. */
  #update(connection: Connection): void {
    const { ends, to } = connection;
    const [one, other] = ends;
    // Finding the dialer is slow, and needless while no link is cut.
    if (!this.#linkFiles().every((file) => existsSync(file))) connection.from ??= this.#findDialer(one);
    const { from } = connection;
    const isOpen =
      from === undefined || from === to || existsSync(`${this.#options.folder}/${this.#linkOf(from, to)}`);
    one.unpipe(other).pause();
    other.unpipe(one).pause();
    if (!isOpen) return;
    one.pipe(other);
    other.pipe(one);
  }

  #linkFiles(): readonly string[] {
    const { folder, targets } = this.#options;
    const ids = [...new Set(targets.map(({ id }) => id))];
    return ids.flatMap((one, at) => ids.slice(at + 1).map((other) => `${folder}/${one}-${other}`));
  }

  #linkOf(one: string, other: string): string {
    const ids = this.#options.targets.map(({ id }) => id);
    return ids.indexOf(one) < ids.indexOf(other) ? `${one}-${other}` : `${other}-${one}`;
  }

  /** Returns the id of the cluster whose daemon opened this connection to the proxy. */
  #findDialer({ remotePort = 0, localPort = 0 }: Socket): string | undefined {
    const { targets, pidsOf } = this.#options;
    const pid = findSocketOwner(
      targets.flatMap(({ id }) => pidsOf(id)),
      remotePort,
      localPort,
    );
    return pid === undefined ? undefined : targets.find(({ id }) => pidsOf(id).includes(pid))?.id;
  }
}
