/** A pod's program that answers each connection at port 42 in HTTP. After SIGUSR2 it accepts connections without answering, until SIGHUP. */
import { createServer } from "node:net";

let isHanging = false;
process.on("SIGUSR2", () => (isHanging = true));
process.on("SIGHUP", () => (isHanging = false));

createServer((socket) => {
  socket.on("error", () => {}); // A probe resets its connection.
  socket.resume();
  if (!isHanging) socket.end(`HTTP/1.1 200 OK\r\nConnection: close\r\n\r\npod ip ${socket.localAddress}\n`);
}).listen(42, "0.0.0.0");
