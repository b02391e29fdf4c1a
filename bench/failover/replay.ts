import { fork } from "node:child_process";
import { once } from "node:events";
import { Agent, request } from "node:https";
import { createInterface } from "node:readline";
import { json } from "node:stream/consumers";
import type { RunningCluster } from "../../src/demo/demo.ts";
import type { EndpointSlice } from "../../src/embedded-kubernetes/api/kinds/service-types.ts";
import { SLICES } from "./slice-watch.ts";

// The floor of a failover: a process that sends the daemon's writes, and parses the responses and the watch events.

/** As many as the daemon sends in one namespace. */
const CONCURRENT_WRITES = 4;
const PATH = "/apis/discovery.k8s.io/v1/namespaces/shop/endpointslices";

interface Task {
  readonly url: string;
  readonly ca: string;
  readonly token: string;
  readonly slices: readonly EndpointSlice[];
}

interface Floor {
  readonly tookMs: number;
  readonly cpuMs: number;
}

interface Kubeconfig {
  readonly clusters: readonly { readonly cluster: { readonly "certificate-authority-data": string } }[];
  readonly users: readonly { readonly user: { readonly token: string } }[];
}

/** Kills the cluster's daemon, and lets the trivial client write the slices again. */
export async function replay(
  { api, daemon }: RunningCluster,
  writes: readonly EndpointSlice[],
): Promise<Floor> {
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
  const { clusters, users } = api.kubeconfig("floor") as unknown as Kubeconfig;
  const ca = atob(clusters[0]!.cluster["certificate-authority-data"]);
  const client = fork(import.meta.filename);
  client.send({ url: api.url, ca, token: users[0]!.user.token, slices } satisfies Task);
  const failed = once(client, "exit").then(() => undefined);
  const floor = await Promise.race([once(client, "message").then(([message]) => message as Floor), failed]);
  client.kill();
  if (floor === undefined) throw new Error("the trivial client has failed");
  return floor;
}

async function sendWrites({ url, ca, token, slices }: Task): Promise<Floor> {
  const agent = new Agent({ keepAlive: true, ca });
  const headers = { authorization: `Bearer ${token}`, "content-type": "application/json" };
  const send = async (method: string, path: string, body?: object) => {
    const sent = request(`${url}${PATH}${path}`, { method, agent, headers }).end(JSON.stringify(body));
    const [response] = await once(sent, "response");
    if (response.statusCode !== 200) throw new Error(`${method} ${path}: status ${response.statusCode}`);
    return response;
  };
  const watch = await send("GET", `?watch=true&resourceVersion=${slices.at(-1)!.metadata.resourceVersion}`);
  createInterface({ input: watch }).on("line", (line) => JSON.parse(line));
  const [startedAt, cpuBefore] = [performance.now(), process.cpuUsage()];
  const waiting = slices.values();
  const writeAll = async () => {
    for (const slice of waiting)
      await json(await send("PUT", `/${slice.metadata.name}?fieldManager=causeway`, slice));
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
