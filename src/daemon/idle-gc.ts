import { getHeapStatistics } from "node:v8";

const CHECK_INTERVAL_MS = 5_000;
/** With less CPU time than this in an interval, the process is idle. */
const IDLE_MS = 500;
/** Minimum CPU time between two collections. A process that has worked less has little garbage. */
const MIN_WORK_MS = 5_000;
/** A larger heap is not collected: a collection takes about 2.5 ms per MiB, and would delay heartbeats. */
const MAX_HEAP_BYTES = 512 * 1024 * 1024;

/**
 * Decides when to collect garbage explicitly: once when the process becomes idle after a busy period. V8 collects only while the
 * process allocates memory, so an idle process would keep its garbage.
 */
export class IdleGc {
  #workMs = 0;

  /**
   * @param workMs CPU time since the last call
   * @param heapBytes size of the used heap
   */
  isDue(workMs: number, heapBytes: number): boolean {
    if (workMs >= IDLE_MS) {
      this.#workMs += workMs;
      return false;
    }
    const isDue = this.#workMs >= MIN_WORK_MS && heapBytes <= MAX_HEAP_BYTES;
    if (isDue) this.#workMs = 0;
    return isDue;
  }
}

export function startIdleGc(): Disposable {
  const idleGc = new IdleGc();
  let before = process.threadCpuUsage();
  const timer = setInterval(() => {
    const { user, system } = process.threadCpuUsage(before);
    before = process.threadCpuUsage();
    if (idleGc.isDue((user + system) / 1_000, getHeapStatistics().used_heap_size)) void releaseMemory();
  }, CHECK_INTERVAL_MS);
  return { [Symbol.dispose]: () => clearInterval(timer) };
}

/**
 * Collects garbage and returns free memory to the system. This blocks the event loop for up to a second, but not DNS, which has
 * its own threads. Does nothing if Node runs without `--expose-gc`.
 */
async function releaseMemory(): Promise<void> {
  if (globalThis.gc === undefined) return;
  await globalThis.gc({ type: "major", flavor: "last-resort", execution: "async" });
  try {
    // glibc returns free memory between used blocks to the system only on request: malloc_trim(3).
    const { dlopen } = await import("node:ffi");
    dlopen(null, { malloc_trim: { arguments: ["u64"], return: "i32" } }).functions.malloc_trim(0n);
  } catch {
    // Ignore the error: this Node has no node:ffi, or the C library is not glibc.
  }
}
