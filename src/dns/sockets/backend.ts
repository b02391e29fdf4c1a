import { isIPv4, isIPv6 } from "node:net";
import type { HostPort } from "../../model/network/host-port.ts";
import type { QueryHandler } from "../respond/query-handler.ts";

/** Size of the receive buffer, for packets that arrive while a thread is busy. The kernel may allow less. */
export const RECEIVE_BUFFER_BYTES = 4 * 1_024 * 1_024;
/**
 * Size of the send buffer. While the buffer is full, replies are dropped, because a thread must never wait. Queries with
 * forged source addresses can fill it: a reply to an unused address stays there for seconds, while the kernel waits for ARP.
 */
export const SEND_BUFFER_BYTES = 4 * 1_024 * 1_024;
/** Maximum number of ports to try for port 0, until one is free for both UDP and TCP. */
export const PORT_ATTEMPTS = 10;

/** An open UDP socket, or a TCP listener and its connections. */
export interface Backend {
  readonly address: HostPort;
  /** Called with the current addresses of this host. A backend that does not need them omits this method. */
  setHosts?(hosts: readonly string[]): void;
  /** Answers the queries that have arrived, and then closes. This takes at most `graceMs`. */
  close(graceMs: number): Promise<void>;
}

export interface ListenOptions {
  /** Whether several threads share the address. The kernel distributes packets and connections among them. */
  readonly reusePort: boolean;
  /** Whether an IPv6 wildcard socket refuses IPv4, because another socket accepts it. */
  readonly ipv6Only: boolean;
}

export class ListenError extends Error {
  readonly code: string;
  readonly transport: "UDP" | "TCP";
  readonly address: HostPort;

  constructor(transport: "UDP" | "TCP", address: HostPort, code: string, options?: ErrorOptions) {
    super(`Cannot listen on ${address.host} port ${address.port} (${transport}): ${code}`, options);
    this.code = code;
    this.transport = transport;
    this.address = address;
  }
}

/** Options for one of the addresses in `listen`. An IPv6 socket refuses IPv4 if IPv4 has its own socket. */
export function listenOptions(
  address: HostPort,
  listen: readonly HostPort[],
  reusePort: boolean,
): ListenOptions {
  const hasIpv4Beside = listen.some(({ host, port }) => port === address.port && isIPv4(host));
  return { reusePort, ipv6Only: isIPv6(address.host) && hasIpv4Beside };
}

/** Opens a backend. If that fails, it closes all sockets and rejects with the ErrnoException. */
export type OpenBackend<Options extends ListenOptions = ListenOptions> = (
  address: HostPort,
  queries: QueryHandler,
  options: Options,
) => Promise<Backend>;
