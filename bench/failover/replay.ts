import { fork } from "node:child_process";
import { once } from "node:events";
import type { RunningCluster } from "../../src/demo/demo.ts";
import type { EndpointSlice } from "../../src/embedded-kubernetes/api/kinds/service-types.ts";
import {
  CONCURRENT_WRITES,
  type SliceAccess,
  sliceAccess,
  TrivialClient,
} from "../support/trivial-client.ts";
import { SLICES } from "./slice-watch.ts";

// The floor of a failover: a process that sends the daemon's writes, and parses the responses and the watch events.

interface Task {
  readonly access: SliceAccess;
  readonly slices: readonly EndpointSlice[];
}

interface Floor {
  readonly tookMs: number;
  readonly cpuMs: number;
}

/** Kills the cluster's daemon, and lets the trivial client write the slices again. */
export async function replay(cluster: RunningCluster, writes: readonly EndpointSlice[]): Promise<Floor> {
  const { api, daemon } = cluster;
  daemon.kill("SIGKILL");
  const byName = new Map(writes.map((slice) => [slice.metadata.name, slice]));
  const slices = Array.from(byName.values(), (slice) => {
    // The server would not store an unchanged object, and would send no watch event.
    const { metadata } = api.storage.update(SLICES, {
      ...api.storage.get(SLICES, slice.metadata)!,
      endpoints: [],
    });
    const { managedFields: _, ...rest } = slice.metadata;
    return { ...slice, metadata: { ...rest, resourceVersion: metadata.resourceVersion } };
  });
  const client = fork(import.meta.filename);
  client.send({ access: sliceAccess(cluster, "shop"), slices } satisfies Task);
  const failed = once(client, "exit").then(() => undefined);
  const floor = await Promise.race([once(client, "message").then(([message]) => message as Floor), failed]);
  client.kill();
  if (floor === undefined) throw new Error("the trivial client has failed");
  return floor;
}

async function sendWrites({ access, slices }: Task): Promise<Floor> {
  const client = new TrivialClient(access);
  await client.watch(slices.at(-1)!.metadata.resourceVersion, () => {});
  const [startedAt, cpuBefore] = [performance.now(), process.cpuUsage()];
  const waiting = slices.values();
  const writeAll = async () => {
    for (const slice of waiting) await client.write(slice);
  };
  await Promise.all(Array.from({ length: CONCURRENT_WRITES }, writeAll));
  const { user, system } = process.cpuUsage(cpuBefore);
  return { tookMs: performance.now() - startedAt, cpuMs: (user + system) / 1_000 };
}

if (import.meta.main) {
  process.on("disconnect", () => process.exit());
  const [task] = await once(process, "message");
  process.send!(await sendWrites(task as Task));
}
