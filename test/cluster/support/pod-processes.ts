import assert from "node:assert/strict";
import { globSync, readFileSync } from "node:fs";
import { run } from "../commands.ts";
import type { TestCluster } from "./test-cluster.ts";

/** The ids of the daemon's processes in all its pods. */
export function daemonPids(cluster: TestCluster): Promise<readonly number[]> {
  return podPids(cluster, "image-main.js", "--config");
}

/** The ids of the processes in a cluster's pods whose command line has these successive words. */
export async function podPids(
  { facts }: TestCluster,
  ...words: readonly string[]
): Promise<readonly number[]> {
  const matches = (pid: number) => readIfRunning(`/proc/${pid}/cmdline`).includes(words.join("\0"));
  const lists = await Promise.all(
    facts.nodes.map(({ namespace }) => run("ip", ["netns", "pids", namespace])),
  );
  // A pod's processes descend from the node program, which runs in the node's network namespace.
  const pids = new Set(lists.flatMap(parsePids).flatMap(descendantsOf).filter(matches));
  assert.ok(pids.size > 0, `${words.join(" ")} does not run in ${facts.id}`);
  return [...pids];
}

/** Pauses processes until disposal. Their connections stay open. */
export function pauseProcesses(pids: readonly number[]): Disposable {
  const signal = (name: NodeJS.Signals) => {
    for (const pid of pids) process.kill(pid, name);
  };
  signal("SIGSTOP");
  return { [Symbol.dispose]: () => signal("SIGCONT") };
}

const PTRACE_DETACH = 17;
const PTRACE_SEIZE = 0x4206;
const PTRACE_INTERRUPT = 0x4207;
const WAIT_FOR_ALL_KINDS = 0x40000000;

/** Stops the main thread of a process until disposal, as a long garbage collection does. Its other threads keep running. */
export function stallMainThread(pid: number): Disposable {
  const { functions } = process.getBuiltinModule("node:ffi").dlopen(null, {
    ptrace: { arguments: ["i32", "i32", "pointer", "pointer"], return: "i32" },
    waitpid: { arguments: ["i32", "pointer", "i32"], return: "i32" },
  });
  const trace = (request: number) =>
    assert.equal(functions.ptrace(request, pid, 0n, 0n), 0, `ptrace ${request} of process ${pid}`);
  trace(PTRACE_SEIZE);
  trace(PTRACE_INTERRUPT);
  functions.waitpid(pid, 0n, WAIT_FOR_ALL_KINDS);
  return { [Symbol.dispose]: () => trace(PTRACE_DETACH) };
}

function descendantsOf(pid: number): readonly number[] {
  const children = globSync(`/proc/${pid}/task/*/children`).flatMap((file) => parsePids(readIfRunning(file)));
  return [...children, ...children.flatMap(descendantsOf)];
}

function parsePids(text: string): readonly number[] {
  return text.match(/\d+/g)?.map(Number) ?? [];
}

/** @returns an empty text if the process or thread has ended */
function readIfRunning(file: string): string {
  try {
    return readFileSync(file, "utf8");
  } catch {
    return "";
  }
}
