import { mkdtempSync, readFileSync, renameSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { monitorEventLoopDelay } from "node:perf_hooks";
import { setTimeout as sleep } from "node:timers/promises";
import { isMainThread } from "node:worker_threads";

/** Event loop delay of a process since the last measurement, and its memory. */
export interface ProcessReading {
  readonly p50Ms: number;
  readonly p99Ms: number;
  readonly p999Ms: number;
  readonly maxMs: number;
  /** `read` measures it after a garbage collection, if the process was started with `--expose-gc`. */
  readonly memory: NodeJS.MemoryUsage;
}

const RESOLUTION_MS = 1;
const POLL_INTERVAL_MS = 20;
const folder = process.env.INSIDE_FOLDER;

/**
 * Measures other Node.js processes from the inside. Processes that start after this object was created load this module, and
 * write their measurements to a file when they receive a signal.
 */
export class ProcessProbe implements Disposable {
  readonly #folder = mkdtempSync(join(tmpdir(), "bench-inside-"));

  /** @param flags additional flags for Node, such as `--expose-gc` */
  constructor(...flags: readonly string[]) {
    const given = process.env.NODE_OPTIONS ?? ""; // The user can set options, such as --cpu-prof.
    process.env.NODE_OPTIONS = [given, ...flags, `--import=${import.meta.url}`].join(" ");
    process.env.INSIDE_FOLDER = this.#folder;
  }

  read(pid: number): Promise<ProcessReading> {
    return this.#request(pid, "SIGUSR2");
  }

  readWithoutCollection(pid: number): Promise<ProcessReading> {
    return this.#request(pid, "SIGURG");
  }

  async #request(pid: number, signal: NodeJS.Signals): Promise<ProcessReading> {
    const file = join(this.#folder, String(pid));
    rmSync(file, { force: true });
    process.kill(pid, signal);
    for (;;) {
      await sleep(POLL_INTERVAL_MS);
      try {
        return JSON.parse(readFileSync(file, "utf8")) as ProcessReading;
      } catch {
        // The process has not written the file yet.
      }
    }
  }

  [Symbol.dispose](): void {
    rmSync(this.#folder, { recursive: true });
  }
}

if (isMainThread && folder !== undefined) {
  const delay = monitorEventLoopDelay({ resolution: RESOLUTION_MS });
  delay.enable();
  const report = (signal: NodeJS.Signals): void => {
    // The histogram contains the whole time between two timer events, so the planned interval is subtracted.
    const late = (nanos: number) => Math.max(0, nanos / 1e6 - RESOLUTION_MS);
    const [p50Ms, p99Ms, p999Ms] = [50, 99, 99.9].map((share) => late(delay.percentile(share)));
    const maxMs = late(delay.max);
    if (signal === "SIGUSR2") globalThis.gc?.();
    const reading = { p50Ms, p99Ms, p999Ms, maxMs, memory: process.memoryUsage() };
    delay.reset();
    const file = join(folder, String(process.pid));
    writeFileSync(`${file}.part`, JSON.stringify(reading));
    renameSync(`${file}.part`, file);
  };
  process.on("SIGUSR2", report).on("SIGURG", report);
}
