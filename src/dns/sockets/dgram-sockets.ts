import { createSocket, type Socket } from "node:dgram";
import { isIPv4, isIPv6 } from "node:net";
import type { HostPort } from "../../model/network/host-port.ts";
import { type ListenOptions, RECEIVE_BUFFER_BYTES, SEND_BUFFER_BYTES } from "./backend.ts";
import { needsHosts } from "./host-addresses.ts";

/** Maximum number of sockets per thread. The wildcard socket serves all other addresses. */
const MAX_HOSTS = 256;

/**
 * The UDP sockets of one listen address.
 *
 * For a wildcard socket, the kernel chooses the source address of a reply by its routes. On a host with several addresses, this
 * may not be the address that was queried. So each address of the host gets its own socket, and the wildcard socket serves only
 * addresses that are not known yet.
 */
export class DgramSockets {
  readonly #options: ListenOptions;
  readonly #onOpen: (socket: Socket) => void;
  readonly #main: Socket;
  readonly #perHost = new Map<string, Socket>();
  readonly address: HostPort;

  /**
   * @param onOpen called with each socket before it receives packets
   * @throws ErrnoException, after closing all sockets
   */
  constructor(address: HostPort, options: ListenOptions, onOpen: (socket: Socket) => void) {
    this.#onOpen = onOpen;
    const isShared = options.reusePort || !needsHosts(address);
    // A wildcard socket and the sockets of single addresses can share a port only if all of them set `reusePort`.
    this.#options = isShared ? options : { ...options, reusePort: true };
    const port = isShared ? address.port : findFreePort(address, options);
    this.#main = this.#open({ host: address.host, port });
    this.address = { host: address.host, port: this.#main.address().port };
  }

  get all(): readonly Socket[] {
    return [this.#main, ...this.#perHost.values()];
  }

  /**
   * Opens sockets for new addresses of this host.
   * @returns the sockets of removed addresses, still open: the caller answers their last queries and closes them
   */
  setHosts(hosts: readonly string[]): readonly Socket[] {
    const covered = new Set(hosts.filter((host) => this.#covers(host)));
    const removed = [...this.#perHost].filter(([host]) => !covered.has(host));
    for (const [host] of removed) this.#perHost.delete(host);
    for (const host of covered) {
      if (!this.#perHost.has(host) && this.#perHost.size < MAX_HOSTS) this.#openFor(host);
    }
    return removed.map(([, socket]) => socket);
  }

  #covers(host: string): boolean {
    if (!needsHosts(this.address)) return false;
    if (isIPv4(host)) return isIPv4(this.address.host) || !this.#options.ipv6Only;
    return isIPv6(this.address.host);
  }

  #openFor(host: string): void {
    try {
      this.#perHost.set(host, this.#open({ host, port: this.address.port }));
    } catch {
      // The address was removed, or is not ready yet: the wildcard socket serves it until the next update.
    }
  }

  #open(address: HostPort): Socket {
    const socket = open(address, this.#options);
    this.#onOpen(socket);
    return socket;
  }
}

/**
 * Checks that the port is free, by binding it without `reusePort` and closing it again. A bind with `reusePort` could succeed
 * although another process uses the port.
 * @returns the port; if `address.port` is 0, the port that the kernel chose
 */
function findFreePort(address: HostPort, options: ListenOptions): number {
  const socket = open(address, options);
  const { port } = socket.address();
  socket.close();
  return port;
}

function open({ host, port }: HostPort, options: ListenOptions): Socket {
  const family = isIPv6(host) ? 6 : 4;
  const socket = createSocket({
    type: family === 6 ? "udp6" : "udp4",
    reusePort: options.reusePort,
    ipv6Only: options.ipv6Only,
    recvBufferSize: RECEIVE_BUFFER_BYTES,
    sendBufferSize: SEND_BUFFER_BYTES,
    // `host` is always an IP address. Without this function, `send` would resolve the address each time.
    lookup: (name, _options, callback) => callback(null, name, family),
  });
  try {
    socket.bindSync({ address: host, port });
    return socket;
  } catch (error) {
    socket.close();
    throw error;
  }
}
