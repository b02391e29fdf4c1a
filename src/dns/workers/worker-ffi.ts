import assert from "node:assert/strict";
import { parentPort, workerData } from "node:worker_threads";
import { QueryHandler } from "../respond/query-handler.ts";
import { BATCH } from "../sockets/ffi-buffers.ts";
import { FfiPoll } from "../sockets/ffi-poll.ts";
import { type Answer, FfiSocket, type OnDrop } from "../sockets/ffi-socket.ts";
import { type Libc, loadLibc } from "../sockets/libc.ts";
import { collectStartupGarbage } from "./startup-garbage.ts";
import type { FromThread, ThreadSettings } from "./worker-messages.ts";

/**
 * A thread without an event loop. It waits in `poll`, answers UDP queries in batches (recvmmsg, sendmmsg), and stops when the
 * shared flag {@link ThreadSettings.stop} is set. The main thread owns the sockets, so packets that arrive while a thread is
 * replaced stay in the socket buffers until the new thread reads them.
 */

/** Maximum time between two checks of the stop flag. */
const POLL_MS = 50;
/** Maximum number of batches from one socket before the next socket is served. */
const MAX_BATCHES = 16;

async function run(settings: ThreadSettings): Promise<void> {
  assert(parentPort !== null, "a worker has a parent");
  const port = parentPort;
  const send = (message: FromThread): void => port.postMessage(message);
  const libc = await loadLibc();
  assert(libc !== undefined, "the main thread has opened the sockets with the same library");
  const queries = new QueryHandler(settings, send);
  const sockets = settings.sockets.map((socket) => new FfiSocket(libc, socket));
  collectStartupGarbage();
  send({ kind: "listening", addresses: settings.sockets.map(({ address }) => address) });
  serve(libc, sockets, queries, new Int32Array(settings.stop));
}

function serve(libc: Libc, sockets: readonly FfiSocket[], queries: QueryHandler, stop: Int32Array): void {
  const { counters } = queries;
  const answer: Answer = (packet, length, out, client) => queries.answerUdp(packet, length, out, client);
  const onDrop: OnDrop = (reason) => counters.drop(reason);
  const answerAll = () => {
    for (const socket of sockets) answerBatches(socket, queries, answer, onDrop);
  };
  const poll = new FfiPoll(libc, sockets);
  while (Atomics.load(stop, 0) === 0) {
    if (!poll.wait(POLL_MS)) continue;
    const startedMs = performance.now();
    answerAll();
    const tookMs = performance.now() - startedMs;
    counters.busy(tookMs);
    counters.latency(tookMs);
  }
  answerAll(); // Answer the queries that have already arrived.
}

/** Answers the packets of a socket. `table.enter` is slow, so it is called once for all packets and not for each one. */
function answerBatches(socket: FfiSocket, { table }: QueryHandler, answer: Answer, onDrop: OnDrop): void {
  table.enter();
  try {
    for (let batches = 0; batches < MAX_BATCHES; batches += 1) {
      if (socket.answerBatch(answer, onDrop) < BATCH) return;
    }
  } finally {
    table.leave();
  }
}

await run(workerData as ThreadSettings);
