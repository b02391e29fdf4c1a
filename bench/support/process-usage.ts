import { readdirSync, readFileSync } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";

// The CPU time and the memory of another process, from `/proc`.

/** A process counts as idle if its main thread uses fewer CPU cores than this. */
const AT_REST_CORES = 0.25;
/** Unit of the CPU times in `/proc/PID/stat`. */
const TICKS_PER_SECOND = 100;

export function cpuSecondsOf(pid: number): number {
  return sumCpuSeconds(pid, 2);
}

/** CPU time of all running threads. It is more exact than {@link cpuSecondsOf}. */
export function threadsCpuMsOf(pid: number): number {
  const readNanos = (task: string) =>
    Number.parseInt(readFileSync(`/proc/${pid}/task/${task}/schedstat`, "utf8"), 10);
  return readdirSync(`/proc/${pid}/task`).reduce((sum, task) => sum + readNanos(task), 0) / 1e6;
}

export function mainThreadCpuMsOf(pid: number): number {
  return Number.parseInt(readFileSync(`/proc/${pid}/schedstat`, "utf8"), 10) / 1e6;
}

/** Includes the child processes that have ended. */
export function cpuSecondsWithChildrenOf(pid: number): number {
  return sumCpuSeconds(pid, 4);
}

/** Adds the first fields of `utime`, `stime`, `cutime` and `cstime`. */
function sumCpuSeconds(pid: number, fieldCount: number): number {
  const fields = readFileSync(`/proc/${pid}/stat`, "utf8").split(") ")[1]!.split(" ");
  return fields.slice(11, 11 + fieldCount).reduce((sum, each) => sum + Number(each), 0) / TICKS_PER_SECOND;
}

/** @param field `VmHWM` is the peak of the resident memory. `RssAnon` is the resident memory without files, which can be evicted */
export function memoryMibOf(pid: number, field: "VmHWM" | "VmRSS" | "RssAnon"): number {
  const status = readFileSync(`/proc/${pid}/status`, "utf8");
  return Number(new RegExp(String.raw`^${field}:\s+(\d+) kB$`, "m").exec(status)?.[1]) / 1_024;
}

/** The time in which the main thread ran or waited for a CPU. On a busy machine, a process that has work gets little CPU time. */
function busySecondsOf(pid: number): number {
  const [runNs, waitNs] = readFileSync(`/proc/${pid}/schedstat`, "utf8").split(" ");
  return (Number(runNs) + Number(waitNs)) / 1e9;
}

export async function untilAtRest(pid: number): Promise<void> {
  for (let before = busySecondsOf(pid); ;) {
    await sleep(1_000);
    const now = busySecondsOf(pid);
    if (now - before < AT_REST_CORES) return;
    before = now;
  }
}
