import { readFileSync } from "node:fs";
import type { HostPort } from "../../model/network/host-port.ts";
import { procNetAddress, procNetPort } from "../../runtime/proc-net-address.ts";
import { needsHosts } from "./host-addresses.ts";

/** Kernel table of UDP sockets (proc_pid_net(5)): a heading, then a line for each socket. */
const TABLES = ["/proc/self/net/udp", "/proc/self/net/udp6"];
const ADDRESS_COLUMN = 1;
const DROPS_COLUMN = 12;

/** Counts the packets that the kernel dropped since the start, including those of sockets that are closed now. */
export class KernelDrops {
  readonly #read: () => number;
  #closedSockets = 0;
  #last = 0;

  /** @param read returns the number of packets dropped at the open sockets */
  constructor(read: () => number) {
    this.#read = read;
  }

  read(): number {
    const now = this.#read();
    this.#closedSockets += Math.max(0, this.#last - now);
    this.#last = now;
    return this.#closedSockets + now;
  }
}

/**
 * Counts the queries that the kernel dropped because a receive buffer was full. The DNS threads never see these queries.
 * @param addresses local addresses of the sockets, with their ports
 * @returns 0 on a system without `/proc`
 */
export function countKernelDrops(addresses: readonly HostPort[]): number {
  // For a wildcard address, the server opens a socket on each address of the host. So compare only the port.
  const ends = addresses.flatMap((address) =>
    needsHosts(address) ? procNetPort(address.port) : (procNetAddress(address.host, address.port) ?? []),
  );
  return TABLES.flatMap(linesOf)
    .map((line) => line.trim().split(/\s+/))
    .filter((columns) => ends.some((end) => columns[ADDRESS_COLUMN]?.endsWith(end)))
    .reduce((sum, columns) => sum + Number(columns[DROPS_COLUMN]), 0);
}

function linesOf(path: string): readonly string[] {
  try {
    return readFileSync(path, "latin1").split("\n").slice(1);
  } catch {
    return [];
  }
}
