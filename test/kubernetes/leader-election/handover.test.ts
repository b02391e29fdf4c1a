import assert from "node:assert/strict";
import type { LeaderElector } from "../../../src/kubernetes/leader-election/leader-election.ts";
import { fields } from "../../../src/text/json.ts";
import { DelayedClient, electionTest, KEY, LEASES, type Scene, StagedContacts } from "./election-scene.ts";

interface Replica {
  readonly elector: LeaderElector;
  readonly client: DelayedClient;
  readonly contacts: StagedContacts;
}

/** Starts a replica that has peers, but no session with another replica. The first one is the leader. */
async function start(scene: Scene, name: string): Promise<Replica> {
  const [client, contacts] = [new DelayedClient(scene), new StagedContacts()];
  contacts.isReplicaMissing = true;
  const elector = scene.join(name, client, contacts);
  await scene.advance(12_000);
  return { elector, client, contacts };
}

function annotate({ api }: Scene, annotations: Readonly<Record<string, string>>): void {
  const lease = api.get(LEASES, KEY)!;
  api.put(LEASES, { ...lease, metadata: { ...fields(lease.metadata), annotations } });
}

electionTest("passes the Lease to the follower with peers, and can lead again later", async (scene) => {
  const [a, b, c] = [await start(scene, "a"), await start(scene, "b"), await start(scene, "c")];
  annotate(scene, { "example.com/team": "platform" });
  a.contacts.hasPeers = false;
  b.contacts.hasPeers = false;
  await scene.advance(4_000);
  assert.equal(c.elector.status.cause, "a reached no other cluster, and passed the Lease on");
  await scene.advance(30_000);
  assert.deepEqual(scene.changes, ["a true", "a false", "c true"]);
  assert.deepEqual(fields(scene.api.get(LEASES, KEY)?.metadata).annotations, {
    "example.com/team": "platform",
  });
  a.contacts.hasPeers = true;
  c.contacts.hasPeers = false;
  await scene.advance(9_000);
  assert.equal(c.elector.isLeader, true, "the successor has not had peers for 10 s");
  await scene.advance(7_000);
  assert.equal(a.elector.isLeader, true);
});

electionTest("does not yield to a follower that has not noticed an isolation yet", async (scene) => {
  const [a, b] = [await start(scene, "a"), await start(scene, "b")];
  a.contacts.hasPeers = false;
  b.contacts.lastHeardMs = scene.clock.now();
  await scene.advance(60_000);
  assert.deepEqual(scene.changes, ["a true"]);
});

for (const [leaderMs, followerMs] of [
  [1_300, 1_300],
  [3_000, 3_000],
  [0, 1_500],
] as const) {
  electionTest(
    `yields with round trips of ${leaderMs} ms for the leader and ${followerMs} ms for the follower`,
    async (scene) => {
      const [a, b] = [await start(scene, "a"), await start(scene, "b")];
      for (const [{ client }, rttMs] of [
        [a, leaderMs],
        [b, followerMs],
      ] as const) {
        client.delaysMs = () => ({ request: rttMs / 2, response: rttMs / 2 });
        client.watchDelayMs = rttMs / 2 + 10;
      }
      await scene.advance(20_000);
      assert.equal(a.elector.isLeader, true);
      a.contacts.hasPeers = false;
      await scene.advance(25_000);
      assert.equal(b.elector.isLeader, true);
    },
  );
}

electionTest("takes the Lease back from a successor that has died", async (scene) => {
  const a = await start(scene, "a");
  a.contacts.hasPeers = false;
  await scene.advance(2_000);
  annotate(scene, { "causeway.dev/no-peers": "a_process1", "causeway.dev/successor": "b_dead" });
  await scene.advance(11_000);
  assert.deepEqual(scene.changes, ["a true", "a false", "a true"]);
});

const MARK = { "causeway.dev/no-peers": "a_process1" };

for (const [name, hasPeers, annotations] of [
  ["it has reached a peer again since its mark", true, { ...MARK, "causeway.dev/successor": "b_1" }],
  ["the offer follows no mark of its own", false, { "causeway.dev/successor": "b_1" }],
  ["the offer names no pod", false, { ...MARK, "causeway.dev/successor": "nonsense" }],
] as const)
  electionTest(`keeps the Lease, and removes the offer of a successor, if ${name}`, async (scene) => {
    const a = await start(scene, "a");
    a.contacts.hasPeers = hasPeers;
    annotate(scene, annotations);
    await scene.advance(5_000);
    assert.deepEqual(scene.changes, ["a true"]);
    assert.deepEqual(fields(fields(scene.api.get(LEASES, KEY)?.metadata).annotations), hasPeers ? {} : MARK);
  });

electionTest("ignores the mark of a former leader, which an older version has copied", async (scene) => {
  const [a, b] = [await start(scene, "a"), await start(scene, "b")];
  a.client.isDisconnected = true;
  annotate(scene, { "causeway.dev/no-peers": "a_process1" });
  for (let second = 0; second < 5; second += 1) {
    const spec = { holderIdentity: "older_1", renewTime: new Date(scene.clock.wall()).toISOString() };
    scene.api.put(LEASES, { ...scene.api.get(LEASES, KEY)!, spec });
    await scene.advance(1_000);
  }
  assert.equal(b.elector.status.holder, "older");
  assert.deepEqual([...b.elector.writes], []);
});

electionTest("does not wait longer for a dead leader because an annotation changes", async (scene) => {
  const [a, b] = [await start(scene, "a"), await start(scene, "b")];
  a.client.isDisconnected = true;
  await scene.advance(5_000);
  annotate(scene, { "causeway.dev/successor": "c_1" });
  await scene.advance(1_500);
  assert.equal(b.elector.isLeader, true);
});

electionTest(
  "trusts another leader only while that leader renews the Lease and has a session",
  async (scene) => {
    const [a, b] = [await start(scene, "a"), await start(scene, "b")];
    assert.deepEqual([b.elector.hasReliableLeader, b.elector.disconnectedMs > 10_000], [false, true]);
    b.contacts.isReplicaMissing = false;
    await scene.advance(2_000);
    assert.deepEqual([b.elector.hasReliableLeader, b.elector.disconnectedMs], [true, 0]);
    assert.equal(a.elector.hasReliableLeader, false, "a leader has no other leader");
    a.client.isDisconnected = true;
    await scene.advance(3_500);
    assert.deepEqual([b.elector.hasReliableLeader, b.elector.isLeader], [false, false]);
  },
);

electionTest(
  "reports the version of the Lease that it has seen last, against which caches are confirmed",
  async (scene) => {
    const [a, b] = [await start(scene, "a"), await start(scene, "b")];
    const { resourceVersion } = fields(scene.api.get(LEASES, KEY)?.metadata);
    assert.deepEqual([a.elector.watch.version, b.elector.watch.version], [resourceVersion, resourceVersion]);
  },
);
