import { setTimeout as sleep } from "node:timers/promises";

import type { HostPort } from "../../../src/model/network/host-port.ts";
import { TcpClient, UdpClient } from "../raw-clients.ts";
import type { TestQuery } from "./questions.ts";

/** If no reply arrives for this time, the remaining packets count as unanswered. */
const SILENCE_MS = 400;
/** Time limit over TCP. A server that does not reply to a packet usually closes the connection earlier. */
const TCP_SILENCE_MS = 5_000;

/**
 * Sends all queries to one server.
 * @param queries at most 65536, because the id of a query is its index
 * @returns the replies in the same order, with undefined for each query without a reply
 */
export async function queryAll(
  server: HostPort,
  queries: readonly TestQuery[],
): Promise<(Buffer | undefined)[]> {
  const replies: (Buffer | undefined)[] = queries.map(() => undefined);
  const overUdp = queries.map(({ transport }) => transport === "udp");
  await using udp = await UdpClient.open(server);
  for (const [id, { packet }] of queries.entries()) if (overUdp[id]) udp.send(withId(packet, id));
  const tcp = queries.map(async ({ packet }, id) => {
    if (!overUdp[id]) replies[id] = await queryTcp(server, withId(packet, id));
  });
  for (let quietMs = 0; quietMs < SILENCE_MS && missing(replies, overUdp) > 0; quietMs += 20) {
    for (const reply of udp.received()) {
      if (reply.length >= 2) replies[reply.readUInt16BE(0)] = reply;
      quietMs = 0;
    }
    await sleep(20);
  }
  await Promise.all(tcp);
  return replies;
}

function missing(replies: readonly (Buffer | undefined)[], overUdp: readonly boolean[]): number {
  return replies.filter((reply, id) => reply === undefined && overUdp[id]).length;
}

function withId(packet: Buffer, id: number): Buffer {
  if (packet.length < 2) return packet;
  const own = Buffer.from(packet);
  own.writeUInt16BE(id, 0);
  return own;
}

/** Uses a new connection, because a malformed packet can end it. */
async function queryTcp(server: HostPort, packet: Buffer): Promise<Buffer | undefined> {
  using client = await TcpClient.open(server);
  client.send(packet);
  return await Promise.race([client.receive(), sleep(TCP_SILENCE_MS, undefined, { ref: false })]);
}
