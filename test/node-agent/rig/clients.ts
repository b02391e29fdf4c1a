/** The kinds of clients, and their server. A request is one letter, and so is its response. Zeros are padding. */
import { EventEmitter, once } from "node:events";
import type { Socket, TcpNetConnectOpts } from "node:net";
import { setTimeout as sleep } from "node:timers/promises";
import { type Namespace, setReceiveBuffer } from "./namespace.ts";

const REQUESTS = { plain: "p", query: "q", download: "d", stream: "s", stall: "z", lowMemory: "m" } as const;
const DOWNLOAD_BYTES = 100_000;
const PAUSE_MS = 250;
const STALL_END_SECOND = 32;
const QUERY_END_SECOND = 61;

/** The seconds of a scene. On a busy machine they take longer, and everything keeps its order. */
export class Timeline extends EventEmitter {
  second = -1;
  isOver = false;

  async until(second: number): Promise<void> {
    while (this.second < second) await once(this, "second");
  }
}

/** With `onread`, a paused socket leaves its data in the kernel. */
export class Connection {
  readonly socket: Socket;
  #unreadBytes = 0;

  constructor(place: Namespace, options: TcpNetConnectOpts) {
    const callback = (bytes: number) => {
      this.#unreadBytes += bytes;
      this.socket.emit("received");
      return true;
    };
    this.socket = place.connect({
      ...options,
      noDelay: true,
      onread: { buffer: Buffer.alloc(65_536), callback },
    });
  }

  async receive(bytes = 1): Promise<void> {
    while (this.#unreadBytes < bytes) await once(this.socket, "received");
    this.#unreadBytes -= bytes;
  }

  request(kind: keyof typeof REQUESTS = "plain"): Promise<void> {
    this.socket.write(REQUESTS[kind]);
    return this.receive();
  }
}

/** Resolves if the connection has worked to the end. */
export type Client = (connection: Connection, time: Timeline) => Promise<void>;

function repeating(step: (connection: Connection) => unknown): Client {
  return async (connection, time) => {
    // If a server fails between its acknowledgement and its response, the client has nothing to repeat.
    await time.until(0);
    while (!time.isOver) await Promise.all([step(connection), sleep(PAUSE_MS)]);
    await connection.request();
  };
}

export const single: Client = (connection) => connection.request();
export const query: Client = (connection) => connection.request("query");
export const busy = repeating((connection) => connection.request());
export const upload = repeating(({ socket }) => socket.write(Buffer.alloc(20_000)));
export const pipelined = repeating(({ socket }) => socket.write(Buffer.alloc(2)));

export function idleUntil(second: number): Client {
  return async (connection, time) => {
    await time.until(second);
    await connection.request();
  };
}

/** Adds the keepalives of Go's default dialer. */
export function withKeepalive(client: Client): Client {
  return (connection, time) => {
    connection.socket.setKeepAlive(true, 15_000, 15_000, 100);
    return client(connection, time);
  };
}

export const stream: Client = async (connection, time) => {
  await connection.request("stream");
  while (!time.isOver) await connection.receive();
};

/** Reads a large response late, and so sends a window update to which the server does not respond. */
export const lateReader: Client = async (connection, time) => {
  connection.socket.pause().write(REQUESTS.download);
  await time.until(7);
  connection.socket.resume();
  await connection.receive(DOWNLOAD_BYTES + 1);
  await idleUntil(25)(connection, time);
};

export const stalledUpload: Client = async (connection) => {
  await connection.request("stall");
  connection.socket.write(Buffer.alloc(5_000_000));
  await connection.request();
};

/** The server's kernel drops segments that are within its window, so the client repeats them. */
export const uploadWithoutMemory: Client = async (connection) => {
  await connection.request("lowMemory");
  for (let left = 30; left > 0; left -= 1) await sleep(50, connection.socket.write(Buffer.alloc(1_400)));
  await connection.request();
};

export async function serve(socket: Socket, time: Timeline): Promise<void> {
  for await (const chunk of socket) {
    for (const request of String(chunk).replaceAll("\0", "")) {
      if (request === REQUESTS.query) await time.until(QUERY_END_SECOND);
      if (request === REQUESTS.download) socket.write(Buffer.alloc(DOWNLOAD_BYTES));
      if (request === REQUESTS.lowMemory) setReceiveBuffer(socket, 1);
      socket.write(request);
      if (request === REQUESTS.stream) while (socket.writable) await sleep(PAUSE_MS, socket.write(request));
      if (request !== REQUESTS.stall && request !== REQUESTS.lowMemory) continue;
      await time.until(STALL_END_SECOND);
      setReceiveBuffer(socket, 200_000);
    }
  }
}
