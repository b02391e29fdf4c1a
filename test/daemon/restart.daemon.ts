import assert from "node:assert/strict";
import { readFileSync, writeFileSync } from "node:fs";
import { after, before, describe, test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import type { RunningCluster } from "../../src/demo/demo.ts";
import type { ObjectEvent } from "../../src/embedded-kubernetes/api/storage.ts";
import { eventually } from "../support/eventually.ts";
import {
  type DemoClusters,
  dig,
  exportService,
  openDemoClusters,
  ready,
  sampleUntil,
  status,
  unexportService,
  verdictOf,
} from "./demo-clusters.ts";
import { IMPORTS, identity, MEMBERS, SLICES } from "./kinds.ts";

const SERVFAIL = "rcode 2";
const NAMES = ["cart", "orders", "db"].map((name) => `${name}.shop.svc.clusterset.local`);

describe("a daemon", () => {
  let clusters: DemoClusters;
  let east: RunningCluster;
  let west: RunningCluster;
  let north: RunningCluster;

  before(async () => {
    clusters = await openDemoClusters();
    [east, west, north] = ["east", "west", "north"].map((id) => clusters.of(id)) as [
      RunningCluster,
      RunningCluster,
      RunningCluster,
    ];
    exportService(east, "orders");
    for (const cluster of [east, west]) exportService(cluster, "db");
    await eventually("all is imported in north", async () => {
      const answers = await answersOf(north);
      return answers.every((answer) => !answer.startsWith("rcode")) && answers[2]?.split(" ").length === 4;
    });
    await eventually("the ClusterSetMembers have the epochs", () =>
      [east, west, north].every(({ api }) =>
        api.storage.list(MEMBERS).every(({ status }) => status?.head?.epoch !== undefined),
      ),
    );
  });
  after(() => clusters[Symbol.asyncDispose]());

  function answersOf(cluster: RunningCluster): Promise<readonly string[]> {
    return Promise.all(NAMES.map((name) => dig(cluster, name)));
  }
  function importsOf({ api }: RunningCluster): readonly string[] {
    return api.storage
      .list(IMPORTS)
      .map(({ metadata, spec }) => `${identity(metadata)} ${JSON.stringify(spec)}`);
  }
  /**
   * Runs the callback, and returns the writes to the API server during that time as `TYPE kind name`, without the Lease's.
   * @param afterPid if set, writes count only after this process has ended
   */
  async function writesDuring(
    { api }: RunningCluster,
    run: () => Promise<void>,
    afterPid?: number,
  ): Promise<readonly string[]> {
    const writes: string[] = [];
    const note = ({ type, object }: ObjectEvent) => {
      if (afterPid !== undefined && isAlive(afterPid)) return;
      if (object.kind !== "Lease") writes.push(`${type} ${object.kind} ${object.metadata.name}`);
    };
    using _subscription = api.storage.subscribe(undefined, note);
    await run();
    return writes;
  }
  async function restarted(cluster: RunningCluster): Promise<void> {
    const before = cluster.daemon.pid;
    cluster.daemon.kill("SIGTERM");
    await replaced(cluster, before);
  }
  async function restartedWith(cluster: RunningCluster, settings: string): Promise<void> {
    writeFileSync(cluster.configFile, settings);
    await restarted(cluster);
    await ready(cluster);
  }
  async function replaced({ daemon }: RunningCluster, pid: number | undefined): Promise<void> {
    await eventually("another process has taken its place", () => daemon.isRunning && daemon.pid !== pid);
  }

  test("writes only its epoch and gives the same answers after a restart without changes", async () => {
    await eventually("all clusters have reported on the exports of north", async () =>
      (await status(north)).exports.every(({ imported }) => imported?.status === "True"),
    );
    // DNS answers before all objects are written.
    await eventually("nothing is left to write", async () => {
      const writes = await writesDuring(north, () => sleep(1_000));
      return writes.every((write) => write.includes(" ClusterSetMember "));
    });
    const before = await answersOf(north);
    const seen = new Set<string | undefined>();
    const epoch = () => BigInt(north.api.storage.get(MEMBERS, { name: "north" })?.status?.head?.epoch ?? 0);
    const epochBefore = epoch();
    const writes = await writesDuring(north, async () => {
      await restarted(north);
      await sampleUntil("north is connected to both again", async () => {
        seen.add(await verdictOf(east, "north"));
        return (
          (await verdictOf(north, "east")) === "connected" && (await verdictOf(north, "west")) === "connected"
        );
      });
      await eventually("north has claimed a new epoch", () => epoch() > epochBefore);
    });
    const others = writes.filter((write) => !/^(ADDED|MODIFIED) ClusterSetMember /.test(write));
    assert.deepEqual(others, []);
    assert.deepEqual(await answersOf(north), before);
    assert(!seen.has("unreachable"), `a restart is not a death: ${[...seen].join()}`);
  });

  test("deletes nothing and gives the same answers after a restart without peers", async () => {
    const before = { answers: await answersOf(north), imports: importsOf(north) };
    for (const peer of [east, west]) peer.daemon.kill("SIGKILL");
    const writes = await writesDuring(north, async () => {
      north.daemon.kill("SIGKILL");
      await eventually("north has ended", () => !north.daemon.isRunning);
      north.daemon.startAgain();
      await ready(north);
      assert.deepEqual(await answersOf(north), before.answers);
      await eventually(
        "north reports both peers as unreachable",
        async () =>
          (await verdictOf(north, "east")) === "unreachable" &&
          (await verdictOf(north, "west")) === "unreachable",
      );
    });
    assert.deepEqual(
      writes.filter((write) => write.startsWith("DELETED")),
      [],
    );
    assert.deepEqual(importsOf(north), before.imports);
    assert.deepEqual(await answersOf(north), before.answers, "unreachable peers do not change the answers");

    for (const peer of [east, west]) {
      await eventually("a killed daemon has ended", () => !peer.daemon.isRunning);
      peer.daemon.startAgain();
      await ready(peer);
    }
    await eventually(
      "all clusters are connected again, and give the same answers",
      async () =>
        (await verdictOf(north, "east")) === "connected" &&
        (await verdictOf(north, "west")) === "connected" &&
        String(await answersOf(north)) === String(before.answers),
    );
    assert.deepEqual(importsOf(north), before.imports);
  });

  test("is accepted after its API server was restored from an old backup, also if all others restarted", async () => {
    const before = await answersOf(north);
    const epochIn = ({ api }: RunningCluster): bigint =>
      BigInt(api.storage.get(MEMBERS, { name: "east" })?.status?.head?.epoch ?? 0);
    const kept = epochIn(north);
    assert(kept > 0n);
    for (const { daemon } of [east, west, north]) daemon.kill("SIGKILL");
    await eventually("all have ended", () => [east, west, north].every(({ daemon }) => !daemon.isRunning));
    east.api.storage.patchStatus(MEMBERS, { name: "east" }, { status: { head: { epoch: "0" } } });
    for (const { daemon } of [east, west, north]) daemon.startAgain();
    await eventually("east has claimed a higher epoch", () => epochIn(east) > kept);
    unexportService(east, "orders");
    await eventually(
      "north accepts the new records of east",
      async () => (await dig(north, NAMES[1] ?? "")) === "rcode 3",
    );
    exportService(east, "orders");
    await eventually(
      "north gives the same answers as before",
      async () => String(await answersOf(north)) === String(before),
    );
  });

  test("answers SERVFAIL after a restart without its API server, and gives the same answers when that is back", async () => {
    const before = await answersOf(north);
    // A stored peer state applies until the peer connects. Wait until no cluster is stored as unreachable.
    await eventually("all ClusterSetMembers are connected", () =>
      north.api.storage.list(MEMBERS).every(({ status }) => status?.verdict === "connected"),
    );
    // After a restart, the daemon knows only what is in the API.
    const written = (service: string) =>
      north.api.storage
        .list(SLICES, { labelSelector: `multicluster.kubernetes.io/service-name=${service}` })
        .some(({ endpoints }) => (endpoints ?? []).length > 0);
    await eventually("the EndpointSlices have all endpoints", () => ["cart", "orders", "db"].every(written));
    await north.api.faults.down();
    await restarted(north);
    const heard = new Set<string>();
    await eventually("it reports that it is not ready", async () => {
      for (const answer of await answersOf(north)) heard.add(answer);
      return heard.size > 0;
    });
    await north.api.faults.up();
    await sampleUntil("it answers", async () => {
      const answers = await answersOf(north);
      for (const answer of answers) if (!before.includes(answer)) heard.add(answer);
      return answers.join() === before.join();
    });
    assert.deepEqual([...heard], [SERVFAIL]);
    await ready(north);
  });

  test("keeps the Lease for 3 s after SIGTERM, and gives the same answers until it closes its sockets", async () => {
    const lameduckSeconds = 3;
    const before = await answersOf(east);
    const settings = readFileSync(east.configFile, "utf8");
    writeFileSync(
      east.configFile,
      settings.replace(/lameduckSeconds: .*/, `lameduckSeconds: ${lameduckSeconds}`),
    );
    await restarted(east);
    await ready(east);
    await eventually(
      "it is connected to the others again",
      async () =>
        (await verdictOf(east, "west")) === "connected" && (await verdictOf(east, "north")) === "connected",
    );
    writeFileSync(east.configFile, settings);
    const { pid } = east.daemon;
    const stoppedMs = performance.now();
    let releasedAfterMs = Number.POSITIVE_INFINITY; // On a busy machine, the Lease can expire instead.
    using _subscription = east.api.storage.subscribe(undefined, ({ object }: ObjectEvent) => {
      const { spec } = object as { spec?: { holderIdentity?: string } };
      if (object.metadata.name === "causeway-sequencer" && !spec?.holderIdentity)
        releasedAfterMs = performance.now() - stoppedMs;
    });
    east.daemon.kill("SIGTERM");
    let count = 0;
    for (;;) {
      const answers = await answersOf(east).catch(() => undefined); // Its sockets are closed before the process ends.
      if (answers === undefined || !isAlive(pid)) break;
      assert.deepEqual(answers, before);
      count += 1;
    }
    assert.ok(count > 0);
    assert.ok(releasedAfterMs > 2_500, `released after ${releasedAfterMs} ms`);
    await replaced(east, pid);
    await ready(east);
  });

  test("writes nothing and reports the reason when its id is another cluster's", async () => {
    // On a busy machine, the restart in the previous test takes so long that east counts as unreachable.
    await eventually("north uses the pods of east again", async () => {
      const isConnected = (await verdictOf(north, "east")) === "connected";
      return isConnected && (await answersOf(north))[2]?.split(" ").length === 4;
    });
    const before = await answersOf(north);
    const settings = readFileSync(north.configFile, "utf8");
    const asWest = settings
      .replace("clusterId: north", "clusterId: west")
      .replaceAll("/north/tls.", "/west/tls.");
    const runAsWest = async () => {
      await restartedWith(north, asWest);
      await eventually("it refuses the id", async () =>
        (await status(north)).problems.some(
          ({ code, message }) => code === "NotNumbered" && /as "north"/.test(message),
        ),
      );
      await eventually("the others refuse it, too", async () =>
        (await status(east)).problems.some(
          ({ code, object }) => code === "DuplicateClusterId" && object === "west",
        ),
      );
      assert.deepEqual(await answersOf(north), before);
    };
    // The process with the right id may still record the restart of east in the previous test.
    const writes = await writesDuring(north, runAsWest, north.daemon.pid);
    await restartedWith(north, settings);
    assert.deepEqual(writes, []);
    await eventually(
      "north is connected with its own id",
      async () => (await verdictOf(east, "north")) === "connected",
    );
  });

  test("stops although its API server does not accept writes", async () => {
    await eventually("east is connected", async () => (await verdictOf(north, "east")) === "connected");
    const pid = north.daemon.pid;
    const stalled = north.api.faults.add({}, { kind: "stall" });
    unexportService(east, "orders");
    await eventually(
      "north has received the withdrawal",
      async () => (await dig(north, NAMES[1] ?? "")) === "rcode 3",
    );
    north.daemon.kill("SIGTERM");
    await eventually("its process has ended", () => !isAlive(pid)).finally(() => stalled.lift());
    await ready(north);
    exportService(east, "orders");
    await eventually("orders is back everywhere", async () =>
      (await Promise.all([east, west, north].map(answersOf))).every(([, orders]) =>
        orders?.startsWith("10."),
      ),
    );
  });

  test("becomes unreachable while it is paused, and no service loses its last endpoints", async () => {
    const before = await answersOf(east);
    const verdictIn = ({ api }: RunningCluster) =>
      api.storage.get(MEMBERS, { name: "west" })?.status?.verdict;
    west.daemon.kill("SIGSTOP");
    await eventually("east and north report it in their ClusterSetMember", () =>
      [east, north].every((cluster) => verdictIn(cluster) === "unreachable"),
    );
    await eventually("a headless name leaves out the unreachable cluster", async () => {
      const [, , db] = await answersOf(east);
      return db?.split(" ").length === 2;
    });
    const [cart, orders] = await answersOf(east);
    assert.deepEqual([cart, orders], before.slice(0, 2), "the ClusterSet IPs do not change");
    await eventually("its endpoints are demoted", () =>
      east.api.storage
        .list(SLICES, {
          labelSelector:
            "multicluster.kubernetes.io/service-name=cart,multicluster.kubernetes.io/source-cluster=west",
        })
        .every(({ endpoints }) =>
          (endpoints ?? []).every(({ conditions }) => conditions?.ready === false && conditions.serving),
        ),
    );
    west.daemon.kill("SIGCONT");
    await eventually("it is connected again", () =>
      [east, north].every((cluster) => verdictIn(cluster) === "connected"),
    );
    await eventually(
      "east gives the same answers as before",
      async () => String(await answersOf(east)) === String(before),
    );
  });

  test("keeps the names of another cluster's pods after their expiry and a restart", async (t) => {
    const pod = "db-0.west.db.shop.svc.clusterset.local";
    const address = await dig(north, pod);
    assert.match(address, /^10\.20\./);
    await restartedWith(
      north,
      `${readFileSync(north.configFile, "utf8")}\nfailover: {expireAfterSeconds: 1}\n`,
    );
    west.daemon.kill("SIGSTOP");
    t.after(() => west.daemon.kill("SIGCONT"));
    const labelSelector =
      "multicluster.kubernetes.io/service-name=db,multicluster.kubernetes.io/source-cluster=west";
    await eventually("the endpoints of west have expired", () =>
      north.api.storage
        .list(SLICES, { labelSelector })
        .every(({ endpoints }) => (endpoints ?? []).every(({ conditions }) => conditions?.ready === false)),
    );
    // Otherwise east would relay the records of west to the new process.
    east.daemon.kill("SIGSTOP");
    t.after(() => east.daemon.kill("SIGCONT"));
    await restarted(north);
    await ready(north);
    assert.equal(await dig(north, pod), address);
  });
});

function isAlive(pid: number | undefined): boolean {
  try {
    return pid !== undefined && process.kill(pid, 0);
  } catch {
    return false;
  }
}
