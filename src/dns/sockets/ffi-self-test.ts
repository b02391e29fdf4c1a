import { messageOf } from "../../model/errors.ts";
import { FfiPoll } from "./ffi-poll.ts";
import { type Answer, FfiSocket, openUdp, type UdpSocket } from "./ffi-socket.ts";
import type { Libc } from "./libc.ts";

const ANSWER_MS = 500;

/**
 * Tests the backend `ffi`, to detect a wrong constant or memory layout. It sends a query to 127.0.0.2, where a socket bound to
 * 0.0.0.0 receives it. The reply must come from 127.0.0.2, although the default source address is 127.0.0.1.
 * @returns the problem, or undefined
 */
export function testFfi(libc: Libc): string | undefined {
  const opened: UdpSocket[] = [];
  const open = (host: string): UdpSocket => {
    const socket = openUdp(libc, { host, port: 0 }, { reusePort: false, ipv6Only: false });
    opened.push(socket);
    return socket;
  };
  try {
    const client = new FfiSocket(libc, open("127.0.0.1"));
    const wildcard = open("0.0.0.0");
    const server = new FfiSocket(libc, wildcard);
    const queried = { host: "127.0.0.2", port: wildcard.address.port };
    const query = Buffer.from("query of the self-test");
    if (!client.sendTo(queried, query)) return "a packet could not be sent";
    const received = receiveOne(libc, server, (packet, length, out) => {
      out.set(packet.subarray(0, length).toReversed());
      return length;
    });
    if (received?.text !== query.toString("latin1")) return "a packet did not arrive unchanged";
    const reply = receiveOne(libc, client, () => 0);
    if (reply?.text !== Buffer.from(query.toReversed()).toString("latin1"))
      return "a reply did not arrive unchanged";
    return reply.source === queried.host
      ? undefined
      : `a reply came from ${reply.source}, not ${queried.host}`;
  } catch (error) {
    return messageOf(error);
  } finally {
    for (const { fd } of opened) libc.close(fd);
  }
}

function receiveOne(
  libc: Libc,
  socket: FfiSocket,
  answer: Answer,
): { text: string; source: string } | undefined {
  let received: { text: string; source: string } | undefined;
  const poll = new FfiPoll(libc, [socket]);
  if (!poll.wait(ANSWER_MS)) return undefined;
  socket.answerBatch(
    (packet, length, out, source) => {
      received = { text: Buffer.from(packet.subarray(0, length)).toString("latin1"), source: source() };
      return answer(packet, length, out, source);
    },
    () => {},
  );
  return received;
}
