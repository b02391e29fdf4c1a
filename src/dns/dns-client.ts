import { once } from "node:events";
import { connect, isIPv6 } from "node:net";

import { Packet, UDPClient } from "dns2";

import type { HostPort } from "../model/network/host-port.ts";

export interface Query {
  readonly server: HostPort;
  readonly transport: "udp" | "tcp";
  readonly name: string;
  readonly type: "A" | "AAAA" | "SRV" | "TXT" | "SOA" | "NS" | "PTR";
  readonly timeoutMs: number;
  /** Sets the flag RD, as a stub resolver does. */
  readonly isRecursive?: boolean;
}

export interface Reply {
  /** Response code (RFC 6895, section 2.3). */
  readonly rcode: number;
  readonly answers: readonly Packet["answers"][number][];
  readonly authorities: readonly Packet["authorities"][number][];
}

/** Sends one query to a DNS server. @throws errors of the network and of the decoder */
export async function queryDns(query: Query): Promise<Reply> {
  const packet = query.transport === "udp" ? await queryUdp(query) : await queryTcp(query);
  if (packet.errors.length > 0) throw packet.errors[0]!;
  return { rcode: packet.header.rcode, answers: packet.answers, authorities: packet.authorities };
}

function queryUdp({ server, name, type, timeoutMs, isRecursive = false }: Query): Promise<Packet> {
  const client = UDPClient({
    dns: server.host,
    port: server.port,
    socketType: isIPv6(server.host) ? "udp6" : "udp4",
    timeout: timeoutMs,
    retryOverTCP: false,
  });
  return client(name, type, undefined, { recursive: isRecursive });
}

/** Uses only the encoder and decoder of the library, because its TCP client supports neither time limits nor IPv6. */
async function queryTcp({ server, name, type, timeoutMs, isRecursive }: Query): Promise<Packet> {
  const query = new Packet();
  query.header.id = Packet.uuid();
  query.header.rd = isRecursive ? 1 : 0;
  query.questions.push(new Packet.Question({ name, type: Packet.TYPE[type], class: Packet.CLASS.IN }));
  const message = query.toBuffer();
  const socket = connect(server.port, server.host);
  const timer = setTimeout(
    () => socket.destroy(new Error(`DNS query timed out after ${timeoutMs} ms`)),
    timeoutMs,
  );
  try {
    await once(socket, "connect");
    socket.write(Buffer.concat([Uint8Array.of(message.length >> 8, message.length & 0xff), message]));
    const reply = Packet.parse(await Packet.readStream(socket));
    if (reply.header.id !== query.header.id)
      throw new Error(`DNS reply must have id ${query.header.id}: got ${reply.header.id}`);
    return reply;
  } finally {
    clearTimeout(timer);
    socket.on("error", () => {}); // The result is known: ignore later errors.
    socket.destroy();
  }
}
