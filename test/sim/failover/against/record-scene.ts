// Node.js loads this file before a scene: see scene-file.ts. It writes the traces also if the scene fails, or calls process.exit.
import { writeFileSync } from "node:fs";
import { serialize } from "node:v8";
import { isMainThread } from "node:worker_threads";
import { Recording } from "./recording.ts";
import { loadVersion } from "./version.ts";

const { SCENE_VERSION, SCENE_TRACES } = process.env;
// The threads and processes that a scene starts may load this file too, and must not replace the traces.
delete process.env.SCENE_TRACES;

if (isMainThread && SCENE_TRACES !== undefined) {
  const recording = new Recording(await loadVersion(SCENE_VERSION));
  process.once("exit", () => writeFileSync(SCENE_TRACES, serialize(recording.traces)));
}
