// The thread that serves the xDS streams. An error ends the thread, and `server.ts` replaces it.

import { parentPort, workerData } from "node:worker_threads";
import { systemClock } from "../runtime/clock.ts";
import { Listener } from "./listener.ts";
import { Streams } from "./streams.ts";
import type { FromThread, ThreadSettings, ToThread } from "./worker-messages.ts";

const REPORT_INTERVAL_MS = 500;

const settings = workerData as ThreadSettings;
const parent = parentPort!;
const post = (message: FromThread): void => parent.postMessage(message);

const streams = new Streams(settings.limits, systemClock, (targets) => post({ kind: "requested", targets }));
const listener = new Listener(settings, streams);
post({ kind: "listening", address: await listener.listen() });
parent.on("message", (message: ToThread) => {
  if (message.kind === "endpoints") streams.update(message.targets);
  else void listener.close().then(() => process.exit()); // Ends only this thread.
});

let reported = "";
setInterval(() => {
  const report = streams.report();
  const text = JSON.stringify(report);
  if (text !== reported) post({ kind: "report", report });
  reported = text;
}, REPORT_INTERVAL_MS);
