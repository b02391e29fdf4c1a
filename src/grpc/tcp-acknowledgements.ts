import { readFile } from "node:fs/promises";
import type { Socket } from "node:net";
import type { Delivery } from "../gossip/context/transport.ts";
import { procNetAddress } from "../runtime/proc-net-address.ts";

export type TcpEnds = Pick<Socket, "localAddress" | "localPort" | "remoteAddress" | "remotePort">;

const ESTABLISHED = "01";

/**
 * Reads in progress, by file. Concurrent callers can share one read, because the file has all connections of the network
 * namespace.
 */
const reads = new Map<string, Promise<string>>();

/** Reads from Linux's table of TCP connections whether the other host acknowledges data. Needs no privileges. */
export async function readDelivery(ends: TcpEnds): Promise<Delivery> {
  const file = `/proc/self/net/${ends.remoteAddress?.includes(":") ? "tcp6" : "tcp"}`;
  const read =
    reads.get(file) ??
    readFile(file, "latin1")
      .catch(() => "") // Other systems have no such file.
      .finally(() => reads.delete(file));
  reads.set(file, read);
  return findDelivery(await read, ends);
}

/** @param table content of `/proc/net/tcp` or `/proc/net/tcp6`, see proc_net(5) */
export function findDelivery(table: string, ends: TcpEnds): Delivery {
  const local = procNetAddress(ends.localAddress, ends.localPort);
  const remote = procNetAddress(ends.remoteAddress, ends.remotePort);
  if (local === undefined || remote === undefined) return "unknown";
  // The columns after the state are tx_queue:rx_queue, tr:tm->when and retrnsmt.
  const row = new RegExp(` ${local} ${remote} ${ESTABLISHED} (\\w+):\\w+ \\S+ (\\w+) `);
  const [, unacknowledgedBytes, timeouts] = row.exec(table) ?? [];
  if (unacknowledgedBytes === undefined || timeouts === undefined) return "unknown";
  if (Number.parseInt(unacknowledgedBytes, 16) === 0) return "acknowledged";
  return Number.parseInt(timeouts, 16) > 0 ? "retransmitting" : "pending";
}
