import type { RemoteInfo, Socket } from "node:dgram";
import { setTimeout as sleep, setImmediate as turn } from "node:timers/promises";
import { EDNS_UDP_BYTES } from "../message/protocol.ts";
import { LATENCY_SAMPLE } from "../respond/counters.ts";
import type { QueryHandler } from "../respond/query-handler.ts";
import type { Backend, OpenBackend } from "./backend.ts";
import { DgramSockets } from "./dgram-sockets.ts";

/** Maximum number of replies that wait for the kernel. Above it, new queries are dropped. */
const MAX_QUEUED = 128;
/**
 * Number of reply buffers, which are used as a ring. A queued reply still occupies its buffer, so the ring must be longer than
 * the queue. While the queue is empty, only the first buffer is used, because it is in the CPU's cache.
 */
const RING_SIZE = 2 * MAX_QUEUED;

/** Time for answering the remaining queries of a socket whose address was removed. */
const REMOVAL_GRACE_MS = 1_000;

/** Serves DNS over UDP with `node:dgram`, which every platform supports. */
export const openDgram: OpenBackend = async (address, queries, options) => {
  const sockets = new DgramSockets(address, options, (socket) => serve(socket, queries));
  return {
    address: sockets.address,
    setHosts(hosts) {
      for (const removed of sockets.setHosts(hosts)) void close([removed], REMOVAL_GRACE_MS);
    },
    close: (graceMs) => close(sockets.all, graceMs),
  } satisfies Backend;
};

function serve(socket: Socket, queries: QueryHandler): void {
  const { counters } = queries;
  const ring: Buffer[] = [];
  let at = 0;
  let untilSample = LATENCY_SAMPLE;
  // Errors of a single packet, for example because of a firewall, are reported only to the callback.
  const onSent = (error: Error | null) => {
    if (error !== null) counters.drop("unsent");
  };
  socket.on("error", () => counters.drop("unsent"));
  socket.on("message", (packet: Buffer, from: RemoteInfo) => {
    untilSample -= 1;
    const startedMs = untilSample === 0 ? performance.now() : 0;
    const queued = socket.getSendQueueCount();
    // Sending to port 0 throws. No client can use this port.
    if (from.port === 0) counters.drop("source");
    else if (queued >= MAX_QUEUED) counters.drop("congested");
    else {
      at = queued === 0 ? 0 : (at + 1) % RING_SIZE;
      ring[at] ??= Buffer.alloc(EDNS_UDP_BYTES);
      const out = ring[at]!;
      const size = queries.answerUdp(packet, packet.length, out, from.address);
      if (size > 0) socket.send(out, 0, size, from.port, from.address, onSent);
    }
    if (untilSample === 0) {
      counters.latency(performance.now() - startedMs);
      untilSample = LATENCY_SAMPLE;
    }
  });
}

/** The receive buffer counts as empty after this number of event loop turns without a packet. */
const QUIET_TURNS = 3;

/** Waits until the packets that the kernel has received are answered, and the queued replies sent. */
async function close(sockets: readonly Socket[], graceMs: number): Promise<void> {
  const deadline = performance.now() + graceMs;
  let received = 0;
  for (const socket of sockets) {
    socket.on("message", () => {
      received += 1;
    });
  }
  for (let quiet = 0; quiet < QUIET_TURNS && performance.now() < deadline;) {
    const before = received;
    await turn();
    quiet = received === before ? quiet + 1 : 0;
  }
  const isSending = () => sockets.some((socket) => socket.getSendQueueCount() > 0);
  while (isSending() && performance.now() < deadline) await sleep(5);
  for (const socket of sockets) socket.close();
}
