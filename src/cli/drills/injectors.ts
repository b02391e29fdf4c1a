import { spawn } from "node:child_process";
import { once } from "node:events";
import {
  FAULT_ANNOTATION,
  FAULT_STATE_ANNOTATION,
  type Fault,
  NO_FAULT,
} from "../../demo/cli-annotations.ts";
import type { Cluster } from "../common/clusterset.ts";
import { readNamespaceAnnotation } from "../common/replicas.ts";
import { shellCommand } from "../common/text.ts";
import { writeDrain } from "../move-traffic/member-drain.ts";
import { poll } from "../poll.ts";

/** Causes and ends one failure. `stop` is also called after a `start` that failed or was cancelled. */
export interface Injector {
  start(signal: AbortSignal): Promise<void>;
  stop(): Promise<void>;
}

/** @param maxMs after this time the drain ends by itself, in case this process is killed */
export function drainInjector({ id, daemon }: Cluster, maxMs: number): Injector {
  return {
    start: () =>
      writeDrain(daemon.kubectl, id, {
        reason: "game day",
        expiresAt: new Date(Date.now() + maxMs).toISOString(),
      }),
    stop: () => writeDrain(daemon.kubectl, id, null),
  };
}

/** Requests the failure from the demo, and waits for its confirmation. */
export function demoInjector(
  { daemon: { kubectl, namespace } }: Cluster,
  fault: Fault,
  timeoutMs: number,
): Injector {
  const request = async (value: string): Promise<void> => {
    const metadata = { annotations: { [FAULT_ANNOTATION]: value, [FAULT_STATE_ANNOTATION]: "" } };
    await kubectl.api.patch("Namespace", { name: namespace }, { metadata });
    const state = await poll(
      () => readNamespaceAnnotation(kubectl, namespace, FAULT_STATE_ANNOTATION),
      Boolean,
      timeoutMs / 1_000,
    );
    if (state !== value) throw new Error(`The demo did not apply "${value}": ${state || "no response"}`);
  };
  return { start: () => request(fault.join(" ")), stop: () => request(NO_FAULT) };
}

/** Runs the user's program as `PROGRAM start KIND ARGUMENT …` and `PROGRAM stop KIND ARGUMENT …`. */
export function programInjector(program: string, fault: Fault, timeoutMs: number): Injector {
  return {
    start: (signal) =>
      runProgram(program, ["start", ...fault], AbortSignal.any([signal, AbortSignal.timeout(timeoutMs)])),
    stop: () => runProgram(program, ["stop", ...fault], AbortSignal.timeout(timeoutMs)),
  };
}

/** Runs the program in its own process group. So Ctrl-C cannot interrupt `stop`, and an abort also kills child processes. */
async function runProgram(program: string, args: readonly string[], signal: AbortSignal): Promise<void> {
  const child = spawn(program, args, { detached: true, stdio: ["ignore", process.stderr, process.stderr] });
  await once(child, "spawn");
  const kill = () => void process.kill(-child.pid!, "SIGKILL");
  signal.addEventListener("abort", kill);
  const [code] = (await once(child, "exit")) as [number | null];
  signal.removeEventListener("abort", kill);
  if (code !== 0)
    throw new Error(
      `${shellCommand(program, ...args)} ${code === null ? "did not finish" : `ended with exit status ${code}`}`,
    );
}
