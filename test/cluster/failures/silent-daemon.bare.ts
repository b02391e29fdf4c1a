/** The blocks of deploy/dns, in the oldest and the newest CoreDNS, while replicas of the daemon behind kube-proxy fail. */
import assert from "node:assert/strict";
import { createInterface } from "node:readline";
import { before, type TestContext, test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { BLOCKS, type Block } from "../../clients/dns/coredns-block.ts";
import { buildCoreDnsVersion } from "../../clients/dns/coredns-versions.ts";
import { IMAGE } from "../harness/images.ts";
import { Shell } from "../install/user.ts";
import { daemonPids, pauseProcesses } from "../support/pod-processes.ts";
import { openClusters, resourcePath } from "../support/test-cluster.ts";
import { addRule, rollOut } from "../truth/faults.ts";
import { KINDS, LARGE, type Lookup, type LookupKind, NAMESPACE, SMALL, TIMEOUT_MS } from "./names/lookups.ts";
import { SYSTEM, scheduleOnlyOn, stopDaemons, untilDaemonsRun } from "./staged/daemon-pods.ts";
import { createNamespace, deletePods, startPods, until } from "./staged/pods.ts";
import { listUnusedAddresses, PORT } from "./staged/shop.ts";

const cluster = openClusters().clusters[0]!;
const [clientNode, daemonNode] = [cluster.facts.nodes[0]!, cluster.facts.nodes[1]!];
/** The blocks with `prefer_udp`. They wait for `forward` before they serve a stale answer. */
const WAITING = BLOCKS.filter(({ file }) => file !== "coredns-1.14.4");
const CONTROLS = WAITING.filter(({ file }) => file === "coredns").map(
  (block): Block => ({ ...block, forcesTcp: true }),
);
/** Each CoreDNS keeps its sockets, and kube-proxy leads each socket to a random replica. Some copies therefore miss a failure. */
const SERVERS = Array.from({ length: 4 }, () => [...BLOCKS, ...CONTROLS]).flat();
const OBSERVED_MS = 20_000;
/** The default timeout of glibc, musl and Go. */
const RESOLVER_MS = 5_000;
/** Until its health check has failed twice, CoreDNS makes three attempts of 2 s for a query. No option of 1.9.4 shortens that. */
const DETECTION_MS = 4_000;

before(async () => {
  for (const { version } of BLOCKS) await buildCoreDnsVersion(version);
  // The cordon stays, so that one node has the rules for all replicas.
  await scheduleOnlyOn(cluster, [daemonNode]);
  await new Shell().run(`causeway install --image ${IMAGE} --no-wait`, cluster);
  await createNamespace(cluster, NAMESPACE);
  for (const [name, spec, count] of [
    [SMALL, {}, 1],
    [LARGE.name, { clusterIP: "None" }, LARGE.addressCount],
  ] as const) {
    await cluster.create(resourcePath("services", NAMESPACE), {
      metadata: { name },
      spec: { ports: [PORT], ...spec },
    });
    await listUnusedAddresses(cluster, NAMESPACE, name, count, { ready: true });
    await cluster.export(NAMESPACE, name);
  }
});

/** Causes a failure, and returns when it has its effect. */
type Fault = (undo: AsyncDisposableStack) => Promise<unknown>;

/** Starts all servers, and waits until each has answered for longer than the TTL. @returns a list that keeps growing */
async function startLookups(undo: AsyncDisposableStack): Promise<readonly Lookup[]> {
  const pods = await startPods(cluster, NAMESPACE, "client", [clientNode]);
  undo.defer(() => deletePods(cluster, NAMESPACE, pods));
  const address = (await cluster.service(SYSTEM, "causeway-dns"))!.spec.clusterIP!;
  const child = cluster.kubectl.start(
    `exec -n ${NAMESPACE} ${pods[0]!.name} -- env TMPDIR=${cluster.facts.folder}`,
    [process.execPath, `${import.meta.dirname}/names/lookups-process.ts`, address, JSON.stringify(SERVERS)],
  );
  undo.defer(() => void child.kill("SIGKILL"));
  child.stderr!.pipe(process.stderr);
  const lookups: Lookup[] = [];
  createInterface({ input: child.stdout! }).on("line", (line) => lookups.push(JSON.parse(line) as Lookup));
  await until("right answers", () => {
    const recent = lookups.filter(({ atMs }) => atMs > Date.now() - 7_000);
    assert.ok(recent.length > 0 && recent.length < lookups.length);
    assert.deepEqual(
      recent.find(({ outcome }) => outcome !== "right"),
      undefined,
    );
  });
  return lookups;
}

/** @returns the lookups from the start of the fault on, with times since it had its effect */
async function observe(t: TestContext, fault: Fault): Promise<readonly Lookup[]> {
  await untilDaemonsRun(cluster);
  await using undo = new AsyncDisposableStack();
  const all = await startLookups(undo);
  const startMs = Date.now();
  await fault(undo);
  const effectMs = Date.now();
  await sleep(OBSERVED_MS + TIMEOUT_MS);
  const lookups = all
    .filter(({ atMs }) => atMs >= startMs && atMs < effectMs + OBSERVED_MS)
    .map((each) => ({ ...each, atMs: each.atMs - effectMs }));
  for (const block of new Set(SERVERS)) {
    const counts = KINDS.map((kind) => {
      const own = select(lookups, [block], kind);
      return `${own.filter(hasFailed).length} of ${own.length} ${kind}`;
    });
    t.diagnostic(
      `${block.file}${block.forcesTcp ? " with force_tcp" : ""} in ${block.version}: failed ${counts.join(", ")}`,
    );
  }
  const cached = select(lookups, BLOCKS, "cached", "large");
  assertNone(cached.filter(({ outcome }) => outcome === "wrong"));
  assertNone(cached.filter((each) => hasFailed(each) && !WAITING.includes(SERVERS[each.block]!)));
  return lookups;
}

function select(
  lookups: readonly Lookup[],
  blocks: readonly Block[],
  ...kinds: readonly LookupKind[]
): readonly Lookup[] {
  const selected = lookups.filter(
    ({ block, kind }) => blocks.includes(SERVERS[block]!) && kinds.includes(kind),
  );
  assert.ok(selected.length > 0);
  return selected;
}

function hasFailed({ outcome, tookMs }: Lookup): boolean {
  return outcome !== "right" || tookMs > RESOLVER_MS;
}

function failedRatio(lookups: readonly Lookup[]): number {
  return lookups.filter(hasFailed).length / lookups.length;
}

function assertNone(lookups: readonly Lookup[]): void {
  assert.deepEqual(
    lookups.slice(0, 5).map((each) => ({ ...each, block: SERVERS[each.block] })),
    [],
  );
}

function filter(replicas: number, target: "DROP" | "REJECT"): Fault {
  return async (undo) => {
    const pods = (await untilDaemonsRun(cluster)).slice(0, replicas);
    const addresses = pods.map(({ status }) => status!.podIPs![0]!.ip).join();
    for (const protocol of ["udp", "tcp"])
      await addRule([daemonNode], `FORWARD -d ${addresses} -p ${protocol} --dport 1053 -j ${target}`, undo);
  };
}

function pause(replicas: number): Fault {
  return async (undo) => undo.use(pauseProcesses((await daemonPids(cluster)).slice(0, replicas)));
}

const OUTAGES: Readonly<Record<string, Fault>> = {
  "drop packets": filter(2, "DROP"),
  hang: pause(2),
  refuse: filter(2, "REJECT"),
  "are gone": (undo) => stopDaemons(cluster, undo),
};

for (const [name, fault] of Object.entries(OUTAGES))
  test(`cached names are answered, large ones completely, while both replicas ${name}`, async (t) => {
    const cached = select(await observe(t, fault), WAITING, "cached", "large");
    assertNone(
      cached.filter((each) => (each.atMs < DETECTION_MS ? each.outcome !== "right" : hasFailed(each))),
    );
  });

const PARTIAL_FAULTS: Readonly<Record<string, Fault>> = {
  "drops packets": filter(1, "DROP"),
  hangs: pause(1),
  refuses: filter(1, "REJECT"),
};

// Each new socket meets the failed replica by chance, and so can all three attempts of a query.
for (const [name, fault] of Object.entries(PARTIAL_FAULTS))
  test(`few lookups fail, and no more uncached ones than with force_tcp, while one replica ${name}`, async (t) => {
    const lookups = await observe(t, fault);
    const ratioOf = (blocks: readonly Block[], kind: LookupKind) =>
      failedRatio(select(lookups, blocks, kind));
    assert.ok(ratioOf(WAITING, "cached") < 0.005);
    assert.ok(ratioOf(WAITING, "uncached") <= ratioOf(CONTROLS, "uncached") + 0.01);
    // A large answer also needs a TCP connection, and a new CoreDNS waits long for one. About one lookup fails for each server.
    assert.ok(ratioOf(WAITING, "large") < 0.15);
  });

test("every lookup is answered during a rollout of the daemon", async (t) => {
  const lookups = await observe(t, () => rollOut(cluster, SYSTEM, "causeway"));
  assertNone(select(lookups, BLOCKS, ...KINDS).filter(hasFailed));
});
