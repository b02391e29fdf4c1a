import { json } from "node:stream/consumers";
import { run } from "../../test/cluster/commands.ts";
import type { ApiFacts } from "../../test/cluster/harness/facts.ts";
import type { EndpointSlice } from "../../test/cluster/support/objects.ts";
import { resourcePath } from "../../test/cluster/support/test-cluster.ts";
import { ApiSession, limitTo } from "../bulk-import/api-session.ts";
import { auditedAccount } from "../bulk-import/cluster-pair.ts";
import { CONCURRENT_WRITES } from "../support/trivial-client.ts";
import { groupByService, type ManyImports, WAIT } from "./many-imports.ts";

// The trivial client sends the writes of a failover with the daemon's account, and does nothing else. It runs on the daemon's
// node, so that no relay adds to its requests.

interface Task {
  readonly account: ApiFacts;
  /** The slices of each service, in the order of their writes. */
  readonly services: readonly (readonly EndpointSlice[])[];
}

/**
 * Restores the slices from before a failover.
 * @param written the slices that the daemon wrote in that failover, in its order
 * @returns a function that lets the trivial client write them
 */
export async function prepareReplay(
  imports: ManyImports,
  before: readonly EndpointSlice[],
  written: readonly EndpointSlice[],
): Promise<() => Promise<unknown>> {
  const { west } = imports;
  const limited = limitTo(CONCURRENT_WRITES);
  const restored = await withPresentVersions(imports, before);
  await Promise.all(restored.map((slice) => limited(() => west.api.replace(pathOf(slice), slice))));
  const services = groupByService(await withPresentVersions(imports, written));
  const input = JSON.stringify({ account: await auditedAccount(west), services } satisfies Task);
  const command = ["netns", "exec", west.facts.nodes[0]!.namespace, process.execPath, import.meta.filename];
  return () => run("ip", command, { input, timeoutMs: WAIT.timeoutMs });
}

/** Like the daemon's writes, the results have no `managedFields`. */
async function withPresentVersions(
  imports: ManyImports,
  slices: readonly EndpointSlice[],
): Promise<readonly EndpointSlice[]> {
  const present = new Map((await imports.listSlices()).map(({ metadata }) => [metadata.name, metadata]));
  return slices.map((slice) => ({
    ...slice,
    metadata: { ...present.get(slice.metadata.name)!, managedFields: undefined },
  }));
}

function pathOf({ metadata }: EndpointSlice): string {
  return `${resourcePath("endpointslices", metadata.namespace!, metadata.name)}?fieldManager=causeway`;
}

if (import.meta.main) {
  const { account, services } = (await json(process.stdin)) as Task;
  const api = new ApiSession(account);
  const waiting = services.values();
  const writeAll = async (): Promise<void> => {
    for (const slices of waiting) for (const slice of slices) await api.write("PUT", pathOf(slice), slice);
  };
  await Promise.all(Array.from({ length: CONCURRENT_WRITES }, writeAll));
  process.exit();
}
