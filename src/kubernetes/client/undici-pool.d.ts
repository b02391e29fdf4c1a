/** Types for single modules of undici. Importing all of undici (fetch, WebSocket, caches, mocks) needs 8 MB more memory. */
declare module "undici/lib/dispatcher/pool.js" {
  export { Pool as default } from "undici";
}

declare module "undici/lib/core/connect.js" {
  export { buildConnector as default } from "undici";
}

declare module "undici/lib/core/socks5-client.js" {
  import type { EventEmitter } from "node:events";
  import type { Socket } from "node:net";

  /** Emits `authenticated` and `connected`. */
  export class Socks5Client extends EventEmitter {
    constructor(socket: Socket, options: { readonly username: string; readonly password: string });
    handshake(): void;
    connect(host: string, port: number): void;
    destroy(): void;
  }
}
