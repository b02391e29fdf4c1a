/**
 * The program of limited-server.ts, with an HTTP server at the port in its first argument. That server passes readiness probes, and
 * responds with the number of connections per second that the pod has recently received.
 */
import { createServer } from "node:http";
import { server } from "./limited-server.ts";

const WINDOW_MS = 15_000;
/** The pod still answers for this time after SIGTERM, as with a `preStop` hook. */
const DRAIN_MS = 2_000;
let recentCount = 0;

server.on("connection", () => {
  recentCount += 1;
  setTimeout(() => (recentCount -= 1), WINDOW_MS);
});
createServer((_request, response) => response.end(String((recentCount * 1_000) / WINDOW_MS))).listen(
  Number(process.argv[2]),
);
process.once("SIGTERM", () => setTimeout(() => process.exit(), DRAIN_MS));
