import assert from "node:assert/strict";
import { globSync, readFileSync } from "node:fs";
import { run } from "../commands.ts";
import type { TestCluster } from "./test-cluster.ts";

/** Pauses the daemon in all its pods until disposal. Their connections stay open. */
export async function pauseDaemonPods({ facts }: TestCluster): Promise<Disposable> {
  const lists = await Promise.all(
    facts.nodes.map(({ namespace }) => run("ip", ["netns", "pids", namespace])),
  );
  // A pod's processes descend from the node program, which runs in the node's network namespace.
  const daemons = new Set(lists.flatMap(parsePids).flatMap(descendantsOf).filter(isDaemon));
  assert.ok(daemons.size > 0, `no daemon runs in ${facts.id}`);
  const signal = (name: NodeJS.Signals) => {
    for (const pid of daemons) process.kill(pid, name);
  };
  signal("SIGSTOP");
  return { [Symbol.dispose]: () => signal("SIGCONT") };
}

function descendantsOf(pid: number): readonly number[] {
  const children = globSync(`/proc/${pid}/task/*/children`).flatMap((file) => parsePids(readIfRunning(file)));
  return [...children, ...children.flatMap(descendantsOf)];
}

function isDaemon(pid: number): boolean {
  return readIfRunning(`/proc/${pid}/cmdline`).includes("image-main.js\0--config");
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
