import { parentPort, receiveMessageOnPort } from "node:worker_threads";
import type { FromThread, ThreadRequest } from "./result.ts";
import { HalfOpenSockets } from "./sockets.ts";

// Performs the handshakes in a separate thread, because a socket must be closed within 200 ms of its response, and the main thread can
// stall for longer.

/** While sockets are open, new requests and timeouts are noticed within this time. */
const POLL_MS = 20;

const port = parentPort!;
const post = (message: FromThread): void => port.postMessage(message);

async function openSockets(): Promise<HalfOpenSockets | undefined> {
  if (process.platform !== "linux" || (process.arch !== "x64" && process.arch !== "arm64")) return undefined;
  try {
    const sockets = new HalfOpenSockets(await import("node:ffi"));
    if (sockets.selfTest()) return sockets;
    sockets.closeAll();
    return undefined;
  } catch {
    return undefined; // The module or a function does not exist.
  }
}

/** Runs handshakes, and takes further requests, until no socket is open. The request `null` ends the thread. */
function serve(sockets: HalfOpenSockets, first: readonly ThreadRequest[] | null): void {
  for (let requests = first; requests !== null;) {
    sockets.start(requests);
    const results = sockets.wait(POLL_MS);
    if (results.length > 0) post(results);
    if (sockets.isIdle) return;
    requests = (receiveMessageOnPort(port) ?? { message: [] }).message as ThreadRequest[] | null;
  }
  sockets.closeAll();
  port.close();
}

const sockets = await openSockets();
if (sockets !== undefined) port.on("message", (requests: ThreadRequest[] | null) => serve(sockets, requests));
post(sockets !== undefined);
