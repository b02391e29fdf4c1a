import assert from "node:assert/strict";
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { demoClusters } from "../../src/demo/clusters.ts";
import type { ExtraSettings } from "../../src/demo/daemon-config.ts";
import type { Demo, DemoOptions, RunningCluster } from "../../src/demo/demo.ts";
import { DEMO_HOST } from "../../src/demo/ports.ts";
import { untilReady } from "../../src/demo/ready.ts";
import { type Query, queryDns } from "../../src/dns/dns-client.ts";
import type { buildStatus } from "../../src/http/status/status.ts";
import { messageOf } from "../../src/model/errors.ts";
import type { JsonObject } from "../../src/text/json.ts";
import { type Check, eventually, poll } from "../support/eventually.ts";
import { startDemoOnFreePorts } from "../support/start-demo.ts";
import { EXPORTS, MEMBERS } from "./kinds.ts";

export type Status = ReturnType<typeof buildStatus>;

/** The demo's clusters: API servers in this process, daemons in child processes. */
export interface DemoClusters extends AsyncDisposable {
  readonly demo: Demo;
  readonly folder: string;
  of(id: string): RunningCluster;
}

const FIRST_PORT_BASE = 20_300;
const SHOWN_LOG_LINES = 20;

export interface VersionOptions {
  /** Initial objects of a cluster, in the format of the demo's `state.json`. */
  readonly stateOf?: (cluster: string) => string;
  readonly programOf?: DemoOptions["programOf"];
}

/** @param replicated clusters with two replicas of the daemon */
export async function openDemoClusters(
  replicated: readonly string[] = [],
  settings: ExtraSettings = {},
  versions: VersionOptions = {},
): Promise<DemoClusters> {
  await using parts = new AsyncDisposableStack();
  const folder = parts.adopt(mkdtempSync(join(tmpdir(), "causeway-daemon-")), (path) =>
    rmSync(path, { recursive: true }),
  );
  const demo = parts.use(await openSomewhere(folder, replicated, settings, versions));
  await Promise.all(demo.clusters.flatMap((cluster) => [cluster, ...cluster.others]).map(ready));
  const opened = parts.move();
  return {
    demo,
    folder,
    of(id) {
      const found = demo.clusters.find((cluster) => cluster.id === id);
      assert(found !== undefined, id);
      return found;
    },
    [Symbol.asyncDispose]: () => opened.disposeAsync(),
  };
}

async function openSomewhere(
  folder: string,
  replicated: readonly string[],
  settings: ExtraSettings,
  { stateOf, programOf }: VersionOptions,
): Promise<Demo> {
  if (stateOf)
    for (const { id } of demoClusters(FIRST_PORT_BASE)) {
      mkdirSync(`${folder}/${id}`);
      writeFileSync(`${folder}/${id}/state.json`, stateOf(id));
    }
  return startDemoOnFreePorts(FIRST_PORT_BASE, {
    folder,
    replicas: 2,
    replicated,
    keepState: stateOf !== undefined,
    ...(programOf && { programOf }),
    settings: {
      gossip: { unknownSeconds: 5 },
      replica: { leaseMs: 3_000, renewMs: 2_000, retryMs: 500 },
      ...settings,
    },
  });
}

/** A failure shows the daemon's reasons and the end of its log, because the log is deleted with the folder. */
export async function ready(cluster: RunningCluster): Promise<void> {
  try {
    await eventually(`${cluster.id} is ready`, async () => {
      const response = await get(cluster, "/readyz");
      assert.equal(response.status, 200, await response.text());
    });
  } catch (cause) {
    const log = readFileSync(cluster.logFile, "utf8").split("\n").slice(-SHOWN_LOG_LINES).join("\n");
    throw new Error(`${messageOf(cause)}\n${cluster.logFile}:\n${log}`, { cause });
  }
}

/**
 * Waits until the demo is ready, and each daemon has reached all configured addresses of its peers. A daemon that starts before a
 * peer reports PeerNotFound until its own next attempt, even if that peer has already connected.
 */
export async function untilStarted(demo: Demo): Promise<void> {
  await untilReady(demo, new AbortController().signal);
  for (const replica of demo.clusters.flatMap((cluster) => [cluster, ...cluster.others]))
    await eventually(`${replica.id} has reached all addresses of its peers`, async () =>
      (await status(replica)).seeds.every(({ cluster }) => cluster !== undefined),
    );
}

export async function crashAndRestart(cluster: RunningCluster, whileDown?: () => void): Promise<void> {
  cluster.daemon.kill("SIGKILL");
  await eventually("the daemon has ended", () => !cluster.daemon.isRunning);
  whileDown?.();
  cluster.daemon.startAgain();
  await ready(cluster);
}

export async function status(cluster: RunningCluster): Promise<Status> {
  return (await (await get(cluster, "/status")).json()) as Status;
}

export async function verdictOf(cluster: RunningCluster, peer: string): Promise<string | undefined> {
  return (await status(cluster)).peers.find((each) => each.cluster === peer)?.verdict;
}

function get(cluster: RunningCluster, path: string): Promise<Response> {
  return fetch(`http://${DEMO_HOST}:${cluster.ports.http}${path}`, { signal: AbortSignal.timeout(30_000) });
}

/**
 * Returns the sorted answers as text. An answer is shown as its address, as `port target` or as its text. If there are no
 * answers, the result is `rcode` with its number.
 */
export async function dig(
  cluster: RunningCluster,
  name: string,
  type: Query["type"] = "A",
  transport: Query["transport"] = "udp",
): Promise<string> {
  return (await digInOrder(cluster, name, type, transport)).toSorted().join(" ");
}

/** Like {@link dig}, in the order of the reply. */
export async function digInOrder(
  cluster: RunningCluster,
  name: string,
  type: Query["type"],
  transport: Query["transport"] = "udp",
): Promise<readonly string[]> {
  const server = { host: DEMO_HOST, port: cluster.ports.dns };
  const { rcode, answers } = await queryWithRetries({ server, transport, name, type, timeoutMs: 2_000 });
  return answers.length === 0 ? [`rcode ${rcode}`] : answers.map(showAnswer);
}

/** Repeats a query that timed out, as a stub resolver does: a busy machine can pause a process for seconds. */
async function queryWithRetries(query: Query, retries = 4): ReturnType<typeof queryDns> {
  try {
    return await queryDns(query);
  } catch (error) {
    if (retries === 0 || !String(error).includes("timed out")) throw error;
    return queryWithRetries(query, retries - 1);
  }
}

function showAnswer(answer: object): string {
  const fields = answer as {
    address?: string;
    port?: number;
    target?: string;
    domain?: string;
    data?: unknown;
  };
  if (fields.address !== undefined) return fields.address;
  return fields.target === undefined
    ? String(fields.domain ?? fields.data)
    : `${fields.port} ${fields.target}`;
}

/** Repeats the check every 20 ms until it passes. Use it for a check that also records short changes. */
export function sampleUntil(what: string, holds: Check): Promise<void> {
  return poll(what, holds, () => sleep(20));
}

export function exportService({ api }: RunningCluster, name: string, namespace = "shop"): void {
  const apiVersion = "multicluster.x-k8s.io/v1beta1";
  api.storage.create(EXPORTS, { apiVersion, kind: "ServiceExport", metadata: { name, namespace } });
}

export function unexportService({ api }: RunningCluster, name: string, namespace = "shop"): void {
  api.storage.delete(EXPORTS, { name, namespace });
}

/** Patches the spec of a ClusterSetMember once it exists. The daemon may create it after the imports from that cluster. */
export async function patchMember(
  { id, api }: RunningCluster,
  name: string,
  spec: JsonObject,
): Promise<void> {
  await eventually(`${id} has the member ${name}`, () => api.storage.get(MEMBERS, { name }) !== undefined);
  api.storage.patch(MEMBERS, { name }, { spec });
}
