/** Accepts the health check's connections for all pods of a node. The arguments are the ports. */
import { createServer } from "node:net";

for (const port of process.argv.slice(2))
  createServer((socket) => socket.destroy()).listen(Number(port), "0.0.0.0");
