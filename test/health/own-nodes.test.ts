import assert from "node:assert/strict";
import { test } from "node:test";
import type { Result } from "../../src/health/handshake/result.ts";
import { NODE_TIMEOUT_MS, NodeCheck } from "../../src/health/own-nodes.ts";
import type { CheckedNode, PodOnNode } from "../../src/model/node.ts";
import { VirtualClock } from "../support/virtual-clock.ts";

function podOn(node: string) {
  return { host: `pod on ${node}`, port: 8080, node };
}

/** Nodes with names such as `a-0`, which also are their addresses. The letter is the zone. */
class Cluster implements Disposable {
  readonly clock = new VirtualClock();
  readonly silent = new Set<string>();
  readonly dialed: string[] = [];
  /** Each node that has ever counted as down. */
  readonly everDown = new Set<string>();
  readonly check: NodeCheck;
  nodes: ReadonlyMap<string, CheckedNode>;
  inUse: ReadonlySet<string>;
  down: readonly string[] = [];
  isApiAvailable = true;
  hasDescriptors = true;
  hasPods = false;
  blockedPods: readonly PodOnNode[] = [];
  furtherPods: readonly PodOnNode[] = [];
  readonly results = new Map<string, Result>();

  /** @param sizes number of nodes by zone */
  constructor(
    sizes: Readonly<Record<string, number>>,
    inUse?: readonly string[],
    silent: readonly string[] = [],
  ) {
    const nodes = Object.entries(sizes).flatMap(([zone, length]) =>
      Array.from({ length }, (_, at) => ({
        name: `${zone}-${at}`,
        zone,
        address: `${zone}-${at}`,
        isReady: true,
      })),
    );
    this.nodes = new Map(nodes.map((node) => [node.name, node]));
    this.inUse = new Set(inUse ?? this.nodes.keys());
    this.fail(silent);
    this.check = new NodeCheck({
      clock: this.clock,
      nodes: () => this.nodes,
      namesInUse: () => this.inUse,
      isApiAvailable: () => this.isApiAvailable,
      handshake: ({ host }) => this.#connect(host),
      port: 10256,
      podsOn: (node) =>
        this.hasPods
          ? [
              ...this.blockedPods,
              { ...podOn(node), namespace: "shop", sibling: podOn(node === "a-0" ? "a-1" : "a-0") },
              ...this.furtherPods,
            ]
          : [],
      controlPods: () => (this.hasPods ? [podOn("a-0"), podOn("a-1")] : []),
      onChanged: (down) => {
        this.down = [...down].sort();
        for (const name of down) this.everDown.add(name);
      },
    });
  }

  fail(names: Iterable<string>): void {
    for (const name of names) this.silent.add(name);
  }

  inZone(zone: string): readonly string[] {
    return [...this.nodes.keys()].filter((name) => name.startsWith(zone)).sort();
  }

  [Symbol.dispose](): void {
    this.check[Symbol.dispose]();
  }

  #timeout: { readonly atMs: number; readonly ended: Promise<void> } | undefined;

  async #connect(address: string): Promise<Result> {
    this.dialed.push(address);
    if (!this.hasDescriptors) return "unknown";
    if (!this.silent.has(address)) return this.results.get(address) ?? "accepted";
    // The connections of a round share one timer, because each timer of the virtual clock is slow.
    const atMs = this.clock.now();
    if (this.#timeout?.atMs !== atMs) this.#timeout = { atMs, ended: this.clock.sleep(NODE_TIMEOUT_MS) };
    await this.#timeout.ended;
    return "timedOut";
  }
}

async function started(...args: ConstructorParameters<typeof Cluster>): Promise<Cluster> {
  const cluster = new Cluster(...args);
  await cluster.clock.advance(10_001); // The worst moment for a failure: just after a round.
  return cluster;
}

for (const [what, sizes, inUse, failed, withinMs] of [
  ["one of two nodes", { a: 2 }, undefined, "a-1", 3_000],
  ["the only node with exported endpoints", { a: 5 }, ["a-3"], "a-3", 3_500],
  ["the larger of two zones", { a: 2, b: 3 }, undefined, "b", 3_000],
  ["one of three zones", { a: 3, b: 3, c: 3 }, undefined, "c", 3_000],
  ["one of three zones that has most nodes", { a: 1, b: 1, c: 20 }, undefined, "c", 3_000],
  ["a zone that has all exported endpoints", { a: 30, b: 30, c: 3 }, ["c-0", "c-1", "c-2"], "c", 3_500],
  ["one of three zones among 600 nodes", { a: 200, b: 200, c: 200 }, undefined, "c", 5_000],
] as const) {
  test(`NodeCheck finds ${what}`, async () => {
    using cluster = await started(sizes, inUse);
    cluster.fail(cluster.inZone(failed));
    await cluster.clock.advance(withinMs);
    assert.deepEqual(cluster.down, cluster.inZone(failed));
    assert.deepEqual(cluster.check.states.down.toSorted(), cluster.down);
  });
}

for (const [what, sizes, inUse] of [
  ["three nodes", { a: 1, b: 1, c: 1 }, undefined],
  ["one zone, with exported endpoints on two nodes", { a: 20 }, ["a-0", "a-1"]],
  ["more nodes than one round checks", { a: 400, b: 400, c: 400 }, undefined],
] as const) {
  test(`NodeCheck marks nothing if only the daemon's own node responds: ${what}`, async () => {
    using cluster = await started(sizes, inUse);
    cluster.fail([...cluster.nodes.keys()].slice(1));
    await cluster.clock.advance(30_000);
    assert.deepEqual([...cluster.everDown], []);
    assert.equal(cluster.check.states.inconclusive.length, cluster.inUse.size - 1);
    cluster.silent.clear();
    await cluster.clock.advance(10_000);
    assert.deepEqual(
      [cluster.everDown.size, cluster.check.states.responding.length],
      [0, cluster.inUse.size],
    );
  });
}

test("NodeCheck never marks a node that has not responded before, and dials it rarely", async () => {
  using cluster = await started({ a: 3 }, undefined, ["a-1"]);
  cluster.dialed.length = 0;
  await cluster.clock.advance(60_000);
  assert.deepEqual([[...cluster.everDown], cluster.check.states.blocked], [[], ["a-1"]]);
  assert.equal(cluster.dialed.filter((name) => name === "a-1").length, 2);
});

test("NodeCheck ignores a silence of 1.5 s, and connections that the process could not open", async () => {
  using cluster = await started({ a: 3 });
  await cluster.clock.advance(998);
  cluster.fail(["a-1"]);
  await cluster.clock.advance(1_500);
  cluster.silent.clear();
  await cluster.clock.advance(1_000);
  cluster.hasDescriptors = false;
  await cluster.clock.advance(10_000);
  assert.deepEqual([...cluster.everDown], []);
});

test("NodeCheck uses a node again after it has responded for 15 s", async () => {
  using cluster = await started({ a: 3 });
  for (let flap = 0; flap < 3; flap += 1) {
    cluster.fail(["a-1"]);
    await cluster.clock.advance(flap === 0 ? 5_000 : 1_100);
    cluster.silent.clear();
    await cluster.clock.advance(13_000);
    assert.deepEqual(cluster.down, ["a-1"]);
  }
  await cluster.clock.advance(3_000);
  assert.deepEqual(cluster.down, []);
});

test("NodeCheck believes Kubernetes if a silent node is still ready after two minutes", async () => {
  using cluster = await started({ a: 3 });
  cluster.fail(["a-1"]);
  cluster.isApiAvailable = false;
  await cluster.clock.advance(200_000);
  assert.deepEqual(cluster.down, ["a-1"], "without the API, Kubernetes has no current opinion");
  cluster.isApiAvailable = true;
  await cluster.clock.advance(121_000);
  assert.deepEqual([cluster.down, cluster.check.states.blocked], [[], ["a-1"]]);
});

test("NodeCheck keeps a deleted node as down until its endpoints are gone", async () => {
  using cluster = await started({ a: 3 });
  cluster.fail(["a-1"]);
  cluster.nodes = new Map([...cluster.nodes].filter(([name]) => name !== "a-1"));
  await cluster.clock.advance(200_000);
  assert.deepEqual(cluster.down, ["a-1"]);
  cluster.inUse = new Set(["a-0"]);
  await cluster.clock.advance(1_000);
  assert.deepEqual(cluster.down, []);
});

test("NodeCheck dials no name that is not a Node, and without exports only a few nodes twice a minute", async () => {
  using cluster = await started({ a: 100 }, ["invented"]);
  await cluster.clock.advance(45_000);
  assert.equal(cluster.dialed.length, 30);
  assert.ok(cluster.dialed.every((name) => cluster.nodes.has(name)));
});

test("NodeCheck sees that no node runs kube-proxy in a cluster that only imports", async () => {
  using cluster = new Cluster({}, []);
  cluster.results.set("a-0", "refused");
  cluster.nodes = new Map([["a-0", { name: "a-0", zone: "a", address: "a-0", isReady: true }]]);
  await cluster.clock.advance(31_000);
  assert.equal(cluster.check.isPortOpen, false);
});

test("NodeCheck limits its connections, also while most of 5,000 nodes are silent", async () => {
  using cluster = await started({ a: 2_500, b: 2_500 });
  await cluster.clock.advance(20_000);
  const countPerSecond = async () => {
    cluster.dialed.length = 0;
    await cluster.clock.advance(10_000);
    return cluster.dialed.length / 10;
  };
  assert.ok((await countPerSecond()) <= 202);
  cluster.fail([...cluster.nodes.keys()].slice(1));
  assert.ok((await countPerSecond()) <= 630);
});

test("NodeCheck leaves a node in use whose port is blocked while one of its pods responds", async () => {
  using cluster = await started({ a: 3 });
  cluster.hasPods = true;
  cluster.fail(["a-1"]);
  await cluster.clock.advance(100_000);
  assert.deepEqual([[...cluster.everDown], cluster.check.states.blocked], [[], ["a-1"]]);
  cluster.fail(["pod on a-1"]);
  await cluster.clock.advance(35_000);
  assert.deepEqual(cluster.down, ["a-1"], "its pods fail while the service responds on another node");
});

test("NodeCheck finds a node that had died before this process started", async () => {
  using cluster = new Cluster({ a: 3 }, undefined, ["a-1", "pod on a-1"]);
  cluster.hasPods = true;
  await cluster.clock.advance(6_000);
  assert.deepEqual(cluster.down, ["a-1"]);
});

test("NodeCheck takes an ICMP rejection for no response", async () => {
  using cluster = await started({ a: 3 });
  cluster.results.set("a-1", "rejected");
  await cluster.clock.advance(4_000);
  assert.deepEqual(cluster.down, ["a-1"]);
});

test("NodeCheck marks one of two nodes only if no egress policy has silenced the pods on the other one", async () => {
  using cluster = new Cluster({ a: 2 });
  cluster.hasPods = true;
  await cluster.clock.advance(10_000);
  cluster.fail(["a-1", "pod on a-1", "pod on a-0"]);
  await cluster.clock.advance(30_000);
  assert.deepEqual([[...cluster.everDown], cluster.check.states.inconclusive], [[], ["a-1"]]);
  cluster.silent.delete("pod on a-0");
  await cluster.clock.advance(4_000);
  assert.deepEqual(cluster.down, ["a-1"]);
});

test("NodeCheck.isPortOpen is false only while nodes refuse, and none has accepted", async () => {
  using cluster = new Cluster({ a: 2 }, undefined, ["a-0", "a-1"]);
  assert.equal(cluster.check.isPortOpen, undefined);
  cluster.silent.clear();
  for (const name of ["a-0", "a-1"]) cluster.results.set(name, "refused");
  await cluster.clock.advance(3_000);
  assert.equal(cluster.check.isPortOpen, false);
  cluster.results.delete("a-1");
  await cluster.clock.advance(3_000);
  assert.equal(cluster.check.isPortOpen, true);
});

test("NodeCheck reports a node whose port accepted before and now refuses, and keeps it in use", async () => {
  using cluster = new Cluster({ a: 3 }, undefined, ["a-2"]);
  cluster.silent.clear();
  cluster.results.set("a-2", "refused");
  await cluster.clock.advance(10_000);
  cluster.results.set("a-1", "refused");
  await cluster.clock.advance(12_000);
  assert.deepEqual([cluster.check.refusing, cluster.down], [["a-1"], []]);
  cluster.results.delete("a-1");
  await cluster.clock.advance(2_000);
  assert.deepEqual(cluster.check.refusing, []);
});

test("NodeCheck leaves a node in use whose port is blocked, if only its ninth pod admits the check", async () => {
  using cluster = await started({ a: 3 });
  cluster.hasPods = true;
  cluster.blockedPods = Array.from({ length: 8 }, (_, at) => ({
    ...podOn("a-1"),
    host: "blocked",
    namespace: `team-${at}`,
    sibling: undefined,
  }));
  cluster.fail(["a-1", "blocked"]);
  await cluster.clock.advance(100_000);
  assert.deepEqual([[...cluster.everDown], cluster.check.states.blocked], [[], ["a-1"]]);
});

test("NodeCheck finds a hidden node dead by its first pod, although a further pod cannot be tried", async () => {
  using cluster = new Cluster({ a: 3 }, undefined, ["a-1"]);
  cluster.hasPods = true;
  cluster.furtherPods = [{ ...podOn("a-1"), host: "untried", namespace: "shop", sibling: undefined }];
  cluster.results.set("untried", "unknown");
  cluster.fail([podOn("a-1").host]);
  await cluster.clock.advance(10_000);
  assert.deepEqual(cluster.down, ["a-1"]);
});

test("NodeCheck ends the mark of the other of two nodes at once, if its own node may have been cut off", async () => {
  using cluster = await started({ a: 2 });
  cluster.isApiAvailable = false;
  cluster.fail(["a-1"]);
  await cluster.clock.advance(20_000);
  cluster.isApiAvailable = true;
  cluster.silent.clear();
  await cluster.clock.advance(1_100);
  assert.deepEqual(cluster.down, []);
});

test("NodeCheck tries the control pods of a small cluster twice a minute at rest", async () => {
  using cluster = new Cluster({ a: 2 });
  cluster.hasPods = true;
  await cluster.clock.advance(59_000);
  assert.equal(cluster.dialed.filter((name) => name === "pod on a-1").length, 2);
});

test("NodeCheck.isReadyNodeDown is true until Kubernetes reports the node as not ready", async () => {
  using cluster = await started({ a: 3 });
  assert.equal(cluster.check.isReadyNodeDown, false);
  cluster.fail(["a-1"]);
  await cluster.clock.advance(4_000);
  assert.equal(cluster.check.isReadyNodeDown, true);
  cluster.nodes = new Map(cluster.nodes).set("a-1", { ...cluster.nodes.get("a-1")!, isReady: false });
  await cluster.clock.advance(1_000);
  assert.deepEqual([cluster.down, cluster.check.isReadyNodeDown], [["a-1"], false]);
});

test("NodeCheck.isReadyNodeDown is false while the only node that is down waits for the end of its hold", async () => {
  using cluster = await started({ a: 3 });
  cluster.fail(["a-1"]);
  await cluster.clock.advance(4_000);
  cluster.silent.clear();
  await cluster.clock.advance(2_000);
  assert.deepEqual([cluster.check.states.held, cluster.check.isReadyNodeDown], [["a-1"], false]);
});

test("NodeCheck marks nodes that an egress policy omits only if no pod responds, and for at most two minutes", async () => {
  const workers = ["a-0", "a-1", "a-2", "a-3"];
  using cluster = await started({ a: 4, controlPlane: 3 }, workers);
  cluster.hasPods = true;
  cluster.fail([...workers, "pod on a-0", "pod on a-1", "pod on a-2"]);
  await cluster.clock.advance(10_000);
  assert.deepEqual([cluster.down, cluster.check.isReadyNodeDown], [["a-0", "a-1", "a-2"], true]);
  await cluster.clock.advance(115_000);
  assert.deepEqual([cluster.down, cluster.check.states.blocked.toSorted()], [[], workers]);
});
