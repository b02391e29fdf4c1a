import { createSocket, type Socket as UdpSocket } from "node:dgram";
import { once } from "node:events";
import { connect, type Socket } from "node:net";

import type { HostPort } from "../../src/model/network/host-port.ts";
import { uint16 } from "./wire.ts";

/** This timeout is much longer than any reply over loopback takes. */
const TIMEOUT_MS = 20_000;
/** The default buffer holds about 250 replies. On a busy machine, more can arrive before the test reads one. */
const RECEIVE_BUFFER_BYTES = 4 * 1024 * 1024;

/** Sends packets from one UDP socket, and returns the replies in order. */
export class UdpClient implements AsyncDisposable {
  readonly #socket: UdpSocket;
  readonly #server: HostPort;
  readonly #replies: Buffer[] = [];
  #wake: (() => void) | undefined;

  private constructor(socket: UdpSocket, server: HostPort) {
    this.#socket = socket;
    this.#server = server;
    socket.on("message", (reply) => {
      this.#replies.push(reply);
      this.#wake?.();
    });
  }

  static async open(server: HostPort): Promise<UdpClient> {
    const socket = createSocket({
      type: server.host.includes(":") ? "udp6" : "udp4",
      recvBufferSize: RECEIVE_BUFFER_BYTES,
    });
    socket.bind();
    await once(socket, "listening");
    return new UdpClient(socket, server);
  }

  send(packet: Uint8Array): void {
    this.#socket.send(packet, this.#server.port, this.#server.host);
  }

  /** Returns the replies that have arrived since the last call. */
  received(): Buffer[] {
    return this.#replies.splice(0);
  }

  async receive(): Promise<Buffer> {
    const deadline = performance.now() + TIMEOUT_MS;
    while (this.#replies.length === 0) {
      if (performance.now() > deadline) throw new Error("no reply over UDP");
      await new Promise<void>((resolve) => {
        const timer = setTimeout(resolve, 100);
        this.#wake = () => {
          clearTimeout(timer);
          resolve();
        };
      });
    }
    return this.#replies.shift()!;
  }

  async ask(packet: Uint8Array): Promise<Buffer> {
    this.send(packet);
    return await this.receive();
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await new Promise<void>((resolve) => this.#socket.close(resolve));
  }
}

export function framed(packet: Uint8Array): Buffer {
  return Buffer.concat([uint16(packet.length), packet]);
}

/** Sends queries over one TCP connection, and returns complete replies. */
export class TcpClient implements Disposable {
  readonly socket: Socket;
  #buffer = Buffer.alloc(0);
  #ended = false;
  #wake: (() => void) | undefined;

  private constructor(socket: Socket) {
    this.socket = socket;
    const wake = () => this.#wake?.();
    socket.on("data", (chunk: Buffer) => {
      this.#buffer = Buffer.concat([this.#buffer, chunk]);
      wake();
    });
    for (const event of ["end", "close", "error"]) {
      socket.on(event, () => {
        this.#ended = true;
        wake();
      });
    }
  }

  /** @param from source address; default: chosen by the system */
  static async open({ host, port }: HostPort, from?: string): Promise<TcpClient> {
    const local = from === undefined ? {} : { localAddress: from };
    const socket = connect({ host, port, allowHalfOpen: true, noDelay: true, ...local });
    await once(socket, "connect");
    return new TcpClient(socket);
  }

  send(packet: Uint8Array): void {
    this.socket.write(framed(packet));
  }

  /** Returns the next reply, or undefined if the server has closed the connection. */
  async receive(): Promise<Buffer | undefined> {
    for (;;) {
      const size = this.#buffer.length >= 2 ? this.#buffer.readUInt16BE(0) + 2 : Number.POSITIVE_INFINITY;
      if (this.#buffer.length >= size) {
        const reply = this.#buffer.subarray(2, size);
        this.#buffer = this.#buffer.subarray(size);
        return reply;
      }
      if (this.#ended) return undefined;
      await this.#waitForData();
    }
  }

  async ask(packet: Uint8Array): Promise<Buffer | undefined> {
    this.send(packet);
    return await this.receive();
  }

  [Symbol.dispose](): void {
    this.socket.destroy();
  }

  #waitForData(): Promise<void> {
    return new Promise((resolve, reject) => {
      const timer = setTimeout(() => reject(new Error("no data over TCP")), TIMEOUT_MS);
      this.#wake = () => {
        clearTimeout(timer);
        resolve();
      };
    });
  }
}
