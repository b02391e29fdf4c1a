import { mkdtempDisposableSync } from "node:fs";
import { tmpdir } from "node:os";
import { setTimeout as sleep } from "node:timers/promises";
import { SOURCE_CLUSTER_LABEL } from "../../src/model/well-known-labels.ts";
import { fields, items } from "../../src/text/json.ts";
import { checkFigure } from "../support/goal.ts";
import { SLICES } from "../support/many-services.ts";
import { enterOwnNetwork } from "../support/packet-filter.ts";
import { memoryMibOf, untilAtRest } from "../support/process-usage.ts";
import { type Cluster, readDaemon, startPair } from "./cluster-pair.ts";
import { limitCpu } from "./cpu-limit.ts";
import type { Reading } from "./inside-daemon.ts";

// Measures what the size of its own cluster costs a daemon. All times are CPU times.

const NODES = { small: 500, large: 5_000 };
const REQUESTED_CORES = 0.2;
const MAX_LAPSE_PERCENT = 5;
const MAX_RATIO = 2;
/** A block below this may grow with the cluster, as a garbage collection does. */
const HARMLESS_BLOCK_MS = 250;
const MAX_MEMORY_MIB = 400;
/** Writes between two pauses, in which the API servers in this process answer requests. */
const AT_ONCE = 20;
const TIMEOUT_MS = 600_000;

type Kind = "nodes" | "namespaces" | "services" | "slices";
type Writes = readonly (() => void)[];

interface Cost {
  readonly perEventMs: number;
  readonly blockMs: number;
}

/** Plays the scenes in one cluster. */
class Run {
  readonly costs = new Map<string, Cost>();
  readonly #host: Cluster;
  readonly #peer: Cluster;
  #blockMs = 0;

  constructor({ host, peer }: Record<"host" | "peer", Cluster>) {
    this.#host = host;
    this.#peer = peer;
  }

  async start(): Promise<void> {
    await this.#untilPeerFollows();
    await untilAtRest(this.#host.daemon.pid!);
    const { cpuMs } = await readDaemon();
    console.log(`  the start: ${(cpuMs / 1_000).toFixed(1)} s, ${this.peakMib.toFixed(0)} MiB`);
  }

  get peakMib(): number {
    return memoryMibOf(this.#host.daemon.pid!, "VmHWM");
  }

  async playScenes(nodeCount: number): Promise<void> {
    const { workloads } = this.#host;
    const repeat = (what: string, kind: Kind, count: number, write: (step: number) => unknown) =>
      this.#measureShort(what, () =>
        this.#byWatch(
          kind,
          Array.from({ length: count }, (_, step) => () => void write(step)),
        ),
      );
    await repeat("steady changes of pods and nodes", "slices", 4_000, (step) => {
      if (step % 4 === 0) workloads.reportNode(step % nodeCount);
      else workloads.replacePod(step % 101 === 0 ? "exported" : "tenant", step);
    });
    await repeat("a DaemonSet's rollout", "slices", 1_000, (step) => workloads.replacePod("daemonSet", step));
    const { nodes, slices } = workloads.setZoneDown(true);
    // Both clusters measure equally many events, because the work of an idle daemon adds less to each event of a longer scene.
    await this.#measureShort("a failed zone by watch: nodes", () =>
      this.#byWatch("nodes", nodes.splice(0, 160)),
    );
    await this.#measureShort("a failed zone by watch: slices", () =>
      this.#byWatch("slices", slices.splice(0, 2_000)),
    );
    await this.#measure("a failed zone by watch: the rest", () =>
      this.#byWatch("slices", [...nodes, ...slices]),
    );
    await this.#untilPeerFollows();
    await this.#measure("the zone's return by list", () => this.#zoneByList(false));
    await this.#measure("a failed zone by list", () => this.#zoneByList(true));
    await this.#withRequestedCpu();
    await repeat("new nodes", "nodes", 200, () => workloads.addNode());
    await repeat("new namespaces", "namespaces", 1_000, () => workloads.addNamespace());
    await repeat("new Services", "services", 1_000, () => workloads.addService());
  }

  /** The zone returns by watch, and fails again by list. */
  async #withRequestedCpu(): Promise<void> {
    const [before, startMs] = [await readDaemon(), performance.now()];
    await using _ = limitCpu(this.#host.daemon.pid!, REQUESTED_CORES);
    const { nodes, slices } = this.#host.workloads.setZoneDown(false);
    await this.#byWatch("slices", [...nodes, ...slices]);
    await this.#untilPeerFollows();
    await this.#zoneByList(true);
    const [after, tookMs] = [await readDaemon(), performance.now() - startMs];
    const cores = (after.cpuMs - before.cpuMs) / tookMs;
    // Only the length of a lapse costs traffic: no failover is written during it.
    const lapsesMs = after.lapsesMs.slice(before.lapsesMs.length);
    const percent = (100 * lapsesMs.reduce((sum, ms) => sum + ms, 0)) / tookMs;
    const what = `time without the Lease, using ${cores.toFixed(2)} of ${REQUESTED_CORES} cores`;
    checkFigure(what, percent, " %", { atMost: MAX_LAPSE_PERCENT });
    console.log(
      `    ${lapsesMs.length} lapses, the longest of ${(Math.max(0, ...lapsesMs) / 1_000).toFixed(1)} s`,
    );
  }

  /** A collection of earlier garbage could cost more than a short scene. The long scenes include their collections. */
  async #measureShort(what: string, play: () => Promise<number>): Promise<void> {
    await readDaemon("/gc");
    await this.#measure(what, play);
  }

  /** @param play returns the number of changed objects */
  async #measure(what: string, play: () => Promise<number>): Promise<void> {
    await untilAtRest(this.#host.daemon.pid!);
    const before = await readDaemon();
    this.#blockMs = 0;
    const count = await play();
    await sleep(1_000); // The node check sees the changes in its next round.
    const cpuMs = (await this.#read()).cpuMs - before.cpuMs;
    const cost = { perEventMs: cpuMs / count, blockMs: this.#blockMs };
    this.costs.set(what, cost);
    console.log(
      `  ${what.padEnd(34)} ${String(count).padStart(6)} changes of ${cost.perEventMs.toFixed(2)} ms, longest block ${cost.blockMs.toFixed(0)} ms, peak ${this.peakMib.toFixed(0)} MiB`,
    );
  }

  /** @param kind that of the last write */
  async #byWatch(kind: Kind, writes: Writes): Promise<number> {
    await this.#untilProcessed(kind, await this.#write(writes));
    return writes.length;
  }

  async #zoneByList(isDown: boolean): Promise<number> {
    const {
      workloads,
      api: { faults },
    } = this.#host;
    const { nodes, slices } = workloads.setZoneDown(isDown);
    const resources = ["nodes", SLICES];
    const losses = resources.map((resource) =>
      faults.add({ verbs: ["watch"], resource }, { kind: "rewrite", events: () => [] }),
    );
    const [nodeVersion, sliceVersion] = [await this.#write(nodes), await this.#write(slices)];
    await sleep(100);
    for (const loss of losses) loss.lift();
    for (const resource of resources) faults.expireWatches(resource);
    await this.#untilProcessed("nodes", nodeVersion);
    await this.#untilProcessed("slices", sliceVersion);
    await this.#untilPeerFollows();
    return nodes.length + slices.length;
  }

  /** @returns the resource version of the last write */
  async #write(writes: Writes): Promise<number> {
    for (const [at, write] of writes.entries()) {
      if (at % AT_ONCE === 0) await sleep(1);
      write();
    }
    return this.#host.api.storage.revision;
  }

  async #read(): Promise<Reading> {
    const reading = await readDaemon();
    this.#blockMs = Math.max(this.#blockMs, reading.blockMs);
    return reading;
  }

  #untilProcessed(kind: Kind, version: number): Promise<void> {
    return until(
      `the daemon has processed the ${kind}`,
      async () => ((await this.#read()).versions[kind] ?? 0) >= version,
    );
  }

  #untilPeerFollows(): Promise<void> {
    return until("the peer has the ready pods of the exports", () => {
      const ready = this.#peer.api.storage
        .list(SLICES, { labelSelector: `${SOURCE_CLUSTER_LABEL}=east` })
        .flatMap((slice) => items(fields(slice).endpoints))
        .filter((endpoint) => fields(fields(endpoint).conditions).ready === true);
      return ready.length === this.#host.workloads.readyExportedPods;
    });
  }
}

async function until(what: string, isDone: () => boolean | Promise<boolean>): Promise<void> {
  for (const startMs = performance.now(); !(await isDone()); await sleep(250))
    if (performance.now() - startMs > TIMEOUT_MS) throw new Error(`timed out while waiting until ${what}`);
}

async function measure(nodeCount: number, folder: string): Promise<ReadonlyMap<string, Cost>> {
  await using stack = new AsyncDisposableStack();
  const pair = await startPair(nodeCount, folder, stack);
  const { revisions } = pair.host.api.storage;
  const counts = ["nodes", "namespaces", "services", SLICES].map(
    (kind) => `${revisions.count(kind)} ${kind.split(".")[0]}`,
  );
  console.log(`${counts.join(", ")}: ${(revisions.bytes / 1e6).toFixed(0)} MB of JSON`);
  const run = new Run(pair);
  await run.start();
  await run.playScenes(nodeCount);
  checkFigure("handshakes of the health check", (await readDaemon()).handshakes, "", { atLeast: 1_000 });
  checkFigure("peak of the memory", run.peakMib, " MiB", { atMost: MAX_MEMORY_MIB });
  return run.costs;
}

enterOwnNetwork();
using folder = mkdtempDisposableSync(`${tmpdir()}/causeway-bench-`);
const small = await measure(NODES.small, folder.path);
const large = await measure(NODES.large, folder.path);
console.log("The large cluster beside the small one");
for (const [what, { perEventMs, blockMs }] of large) {
  const beside = small.get(what)!;
  checkFigure(`${what}, one change`, perEventMs / beside.perEventMs, " times", { atMost: MAX_RATIO });
  checkFigure(`${what}, longest block`, blockMs, " ms", {
    atMost: Math.max(HARMLESS_BLOCK_MS, Math.round(MAX_RATIO * beside.blockMs)),
  });
}
