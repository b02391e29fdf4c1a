import assert from "node:assert/strict";
import { after, before, describe, test } from "node:test";
import type { RunningCluster } from "../../src/demo/demo.ts";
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
import { MEMBERS } from "./kinds.ts";

const NAMES = ["cart", "db"].map((name) => `${name}.shop.svc.clusterset.local`);
const ORDERS = "orders.shop.svc.clusterset.local";
const IDS = ["east", "west", "north"];

describe("two replicas of a daemon", () => {
  let clusters: DemoClusters;
  /** DNS answers of each replica, by cluster. */
  let answers: ReadonlyMap<string, string>;

  before(async () => {
    clusters = await openDemoClusters(["east"]);
    for (const id of ["east", "west"]) exportService(clusters.of(id), "db");
    await eventually("both replicas answer with the endpoints of all clusters", async () => {
      const all = await Promise.all(
        IDS.map(async (id) => [id, new Set(await Promise.all(replicasOf(id).map(answersOf)))] as const),
      );
      answers = new Map(all.map(([id, distinct]) => [id, [...distinct].join(" or ")]));
      return [...answers.values()].every((answer) => /^10\.10\S+, (\S+ ){3}\S+$/.test(answer));
    });
  });
  after(() => clusters[Symbol.asyncDispose]());

  function replicasOf(id: string): readonly RunningCluster[] {
    const cluster = clusters.of(id);
    return [cluster, ...cluster.others];
  }
  async function answersOf(cluster: RunningCluster): Promise<string> {
    return (await Promise.all(NAMES.map((name) => dig(cluster, name)))).join(", ");
  }
  /** Returns the leader, then the other replica. */
  async function inRoles(id: string): Promise<readonly [RunningCluster, RunningCluster]> {
    let found: readonly [RunningCluster, RunningCluster] | undefined;
    await eventually(`${id} has a leader`, async () => {
      const [a, b] = replicasOf(id) as [RunningCluster, RunningCluster];
      const isLeader = await Promise.all([a, b].map(async (each) => (await status(each)).self.sequencer));
      if (isLeader[0] !== isLeader[1]) found = isLeader[0] ? [a, b] : [b, a];
      return found !== undefined;
    });
    return found!;
  }
  /** Waits for a condition. During the wait, DNS answers must not change, and no cluster may become unreachable. */
  async function calmlyUntil(
    what: string,
    lost: RunningCluster,
    holds: () => Promise<boolean>,
  ): Promise<void> {
    const living = IDS.flatMap(replicasOf).filter(({ ports }) => ports.dns !== lost.ports.dns);
    const others = living.filter(({ id }) => id !== lost.id);
    const changed = new Set<string>();
    await sampleUntil(what, async () => {
      for (const replica of living) {
        const answer = await answersOf(replica);
        if (answer !== answers.get(replica.id)) changed.add(`${replica.id}: ${answer}`);
      }
      for (const replica of others) {
        const verdict = await verdictOf(replica, lost.id);
        if (verdict !== "connected") changed.add(`${replica.id} thinks ${lost.id} ${verdict}`);
      }
      return holds();
    });
    assert.deepEqual([...changed], []);
  }

  test("report an import that has ended, although clients look up its name at the other replica", async () => {
    const [leader, follower] = await inRoles("east");
    exportService(leader, "orders");
    await eventually("orders is imported", async () => (await dig(follower, ORDERS)).startsWith("10."));
    unexportService(leader, "orders");
    await eventually("the leader reports it", async () => {
      await dig(follower, ORDERS);
      return (await status(leader)).problems.some(({ code }) => code === "ImportWithdrawn");
    });
  });

  for (const [signal, role] of [
    ["SIGKILL", "sequencer"],
    ["SIGKILL", "follower"],
    ["SIGSTOP", "sequencer"],
  ] as const) {
    test(`continue to publish exports after ${signal} to the ${role}`, async () => {
      const [sequencer, follower] = await inRoles("east");
      const [lost, left] = role === "sequencer" ? [sequencer, follower] : [follower, sequencer];
      lost.daemon.kill(signal);
      exportService(left, "orders");
      await calmlyUntil("the other numbers", lost, async () => (await status(left)).self.sequencer);
      await calmlyUntil("orders is everywhere", lost, async () => {
        const found = await Promise.all(
          ["west", "north"].flatMap(replicasOf).map((each) => dig(each, ORDERS)),
        );
        return found.every((answer) => answer.startsWith("10."));
      });
      if (signal === "SIGSTOP") {
        lost.daemon.kill("SIGCONT");
      } else {
        await eventually("it has ended", () => !lost.daemon.isRunning);
        lost.daemon.startAgain();
      }
      await ready(lost);
      unexportService(left, "orders");
      await eventually("the restarted replica has caught up", async () => {
        const { self, peers } = await status(lost);
        assert.equal(self.head?.seq, (await status(left)).self.head?.seq, "the heads differ");
        for (const { cluster, verdict } of peers)
          assert.equal(verdict, "connected", `${cluster} is ${verdict}`);
        assert.equal(await dig(lost, ORDERS), "rcode 3", "the name of the deleted export still exists");
        assert.ok(!self.sequencer, "it has become the leader");
      });
      assert.equal(await answersOf(lost), answers.get("east"));
    });
  }

  test("withdraw the services of a cluster that leaves, until it returns", async () => {
    const { storage } = clusters.of("west").api;
    const verdicts = () =>
      Promise.all(["east", "north"].flatMap(replicasOf).map((each) => verdictOf(each, "west")));
    storage.patch(MEMBERS, { name: "west" }, { spec: { leave: { drainSeconds: 2 } } });
    await eventually("all clusters report that it has left", async () =>
      (await verdicts()).every((verdict) => verdict === "left"),
    );
    await eventually("headless names answer without it", async () => {
      const [, db] = (await answersOf(clusters.of("north"))).split(", ");
      return db?.split(" ").length === 2;
    });
    assert.equal(await answersOf(clusters.of("west")), answers.get("west"), "what it imports stays");
    await eventually(
      "its own ClusterSetMember shows that it has left",
      () => storage.get(MEMBERS, { name: "west" })?.status?.verdict === "left",
    );
    storage.patch(MEMBERS, { name: "west" }, { spec: { leave: null } });
    await eventually("it is a member again, and answers are as before", async () => {
      const found = await Promise.all(["east", "north"].flatMap(replicasOf).map(answersOf));
      return found.every((answer) => [...answers.values()].includes(answer));
    });
  });
});
