// The thread that serves the xDS streams. An error ends the thread, and `server.ts` replaces it.

import { parentPort, workerData } from "node:worker_threads";
import { systemClock } from "../runtime/clock.ts";
import { listen } from "./listener.ts";
import { Streams } from "./streams.ts";
import type { FromThread, ThreadSettings, ToThread } from "./worker-messages.ts";

const REPORT_INTERVAL_MS = 500;

const settings = workerData as ThreadSettings;
const parent = parentPort!;
const post = (message: FromThread): void => parent.postMessage(message);

const streams = new Streams(settings.limits, systemClock, (targets) => post({ kind: "requested", targets }));
parent.on("message", (targets: ToThread) => streams.update(targets));
post({ kind: "listening", address: await listen(settings, streams) });

let reported = "";
setInterval(() => {
  const report = streams.report();
  const text = JSON.stringify(report);
  if (text !== reported) post({ kind: "report", report });
  reported = text;
}, REPORT_INTERVAL_MS);
