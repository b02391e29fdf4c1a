/** A pod's program that answers ten connections per second at port 42. Its kernel drops SYNs while eight more are waiting. */
import { createServer } from "node:net";

const WORK_MS = 100;
const sleeper = new Int32Array(new SharedArrayBuffer(4));

export const server = createServer((socket) => {
  socket.on("error", () => {}); // The client has given up.
  socket.write(`pod ip ${socket.localAddress}\n`);
  socket.destroy();
  Atomics.wait(sleeper, 0, 0, WORK_MS); // It blocks the thread, so that the next connections stay in the backlog.
}).listen({ port: 42, host: "0.0.0.0", backlog: 8 });
