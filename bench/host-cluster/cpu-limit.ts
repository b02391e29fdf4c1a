import { setTimeout as sleep } from "node:timers/promises";
import { isMainThread, Worker, workerData } from "node:worker_threads";
import { cpuSecondsOf } from "../support/process-usage.ts";

const POLL_MS = 10;
/** Unused CPU time expires after this, as with the default period of a cgroup. */
const PERIOD_SECONDS = 0.1;

/** Pauses a process whenever it has used more than this many cores. A thread does that, because the API server blocks this one. */
export function limitCpu(pid: number, cores: number): AsyncDisposable {
  const worker = new Worker(import.meta.filename, { workerData: { pid, cores }, execArgv: [] });
  // A paused daemon would not notice the end of the benchmark.
  const onInterrupt = () => {
    process.kill(pid, "SIGKILL");
    process.exit(1);
  };
  process.on("SIGINT", onInterrupt).on("SIGTERM", onInterrupt);
  return {
    async [Symbol.asyncDispose]() {
      await worker.terminate();
      process.kill(pid, "SIGCONT");
      process.off("SIGINT", onInterrupt).off("SIGTERM", onInterrupt);
    },
  };
}

if (!isMainThread) {
  const { pid, cores } = workerData as { readonly pid: number; readonly cores: number };
  let allowedSeconds = cpuSecondsOf(pid);
  for (let lastMs = performance.now(); ; await sleep(POLL_MS)) {
    const [nowMs, usedSeconds] = [performance.now(), cpuSecondsOf(pid)];
    allowedSeconds = Math.min(
      allowedSeconds + (cores * (nowMs - lastMs)) / 1_000,
      usedSeconds + cores * PERIOD_SECONDS,
    );
    lastMs = nowMs;
    process.kill(pid, usedSeconds > allowedSeconds ? "SIGSTOP" : "SIGCONT");
  }
}
