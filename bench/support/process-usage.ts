import { readFileSync } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";

// The CPU time and the memory of another process, from `/proc`.

/** A process counts as idle if its main thread uses fewer CPU cores than this. */
const AT_REST_CORES = 0.25;
/** Unit of the CPU times in `/proc/PID/stat`. */
const TICKS_PER_SECOND = 100;

export function cpuSecondsOf(pid: number): number {
  const [user, system] = readFileSync(`/proc/${pid}/stat`, "utf8").split(") ")[1]!.split(" ").slice(11, 13);
  return (Number(user) + Number(system)) / TICKS_PER_SECOND;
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
  for (let before = busySecondsOf(pid); ; ) {
    await sleep(1_000);
    const now = busySecondsOf(pid);
    if (now - before < AT_REST_CORES) return;
    before = now;
  }
}
