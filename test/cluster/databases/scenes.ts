/** The life of a replicated database of deploy/manual/topics/databases.md, from its recipe to the crash of all members. */
import assert from "node:assert/strict";
import { after } from "node:test";
import type { HistoryDocument } from "../../../src/history/report.ts";
import { GOSSIP_PORT } from "../harness/daemon.ts";
import { installAndJoin } from "../recipes/clusterset.ts";
import { losePackets, unplug } from "../support/packets.ts";
import type { TestCluster } from "../support/test-cluster.ts";
import { statusOf, step } from "../with/pages.ts";
import { clusters, east, type Members, north, shell, until, west } from "./members.ts";
import { StatusSampler } from "./status-sampler.ts";

const CONTEXTS = `--contexts ${clusters.map(({ id }) => id).join()}`;
export const THREE_CLUSTERS = { skip: clusters.length < 3 && "needs --clusters 3" };

/** Defines the tests. Each continues with the state of the one before, and clients write all the time. */
export function testScenes(members: Members): void {
  const { namespace, name } = members.database;
  const sampler = new StatusSampler(members);
  after(() => sampler.stop());

  step("the commands of the page start three members", async (t) => {
    await installAndJoin(shell, clusters);
    sampler.start();
    await members.start();
    t.diagnostic(await expectHealthy(members));
  });

  step("a rollout loses no acknowledged write", async (t) => {
    for (const cluster of clusters) {
      const before = await members.addressOf(cluster);
      await members.kubectl(cluster, "rollout restart");
      await members.kubectl(cluster, "rollout status");
      assert.notEqual(await members.addressOf(cluster), before);
      await members.untilInSync();
      await members.untilWriting();
    }
    t.diagnostic(await members.assertNothingLost());
    await untilGoodStatus();
  });

  step("the start and the rollout leave no failure at the end of the history", async (t) => {
    await until("a history without a failure at its end", async () => {
      const output = await shell.run(`causeway history ${CONTEXTS} -o json`);
      const histories = (JSON.parse(output) as { readonly clusters: readonly HistoryDocument[] }).clusters;
      assert.equal(histories.length, 3);
      for (const history of histories) assertSettled(history);
    });
    t.diagnostic(await shell.run(`causeway history ${CONTEXTS}`));
  });

  step("while west's gossip is cut and its member starts, a new client there finds the others", async (t) => {
    {
      const gossip = `PREROUTING -t raw -i eth0 -p tcp -m multiport --ports ${GOSSIP_PORT}`;
      await using _cut = await losePackets(west, [gossip]);
      await members.crash(west);
      await untilProblems(west, "PeerSilent", [east.id, north.id]);
      await assertOthersListed(members);
      await members.untilWriting();
      t.diagnostic(await members.assertNothingLost());
      await members.kubectl(west, "rollout undo");
      await members.kubectl(west, "rollout status");
    }
    t.diagnostic(await expectHealthy(members));
  });

  step("west keeps writing while east is lost, and east catches up after its return", async (t) => {
    {
      await using _cut = await unplug(east.facts.nodes);
      await untilProblems(west, "PeerSilent", [east.id]);
      await members.untilWriting([west]);
      t.diagnostic(await members.assertNothingLost());
    }
    t.diagnostic(await expectHealthy(members));
  });

  step("every cluster reports the crash of all members, which return with new addresses", async (t) => {
    await Promise.all(clusters.map((cluster) => members.crash(cluster)));
    for (const cluster of clusters) await untilProblems(cluster, "LastResort", [`${namespace}/${name}`]);
    await sampler.untilOutageSampled();
    await Promise.all(clusters.map((cluster) => members.kubectl(cluster, "rollout undo")));
    await Promise.all(clusters.map((cluster) => members.kubectl(cluster, "rollout status")));
    t.diagnostic(await expectHealthy(members));
  });

  step("in all scenes, status exits with 0 only while a member is ready", async (t) => {
    await sampler.stop();
    t.diagnostic(sampler.assertTruthful());
  });
}

/** @returns a summary of the writes */
async function expectHealthy(members: Members): Promise<string> {
  await Promise.all([members.untilInSync(), members.untilWriting(), untilGoodStatus()]);
  return members.assertNothingLost();
}

function untilGoodStatus(): Promise<void> {
  return until("status to exit with 0", () => shell.run(`causeway status ${CONTEXTS}`));
}

function untilProblems(cluster: TestCluster, code: string, objects: readonly string[]): Promise<void> {
  return until(`${code} for ${objects.join(", ")} in ${cluster.id}`, async () => {
    const { problems } = await statusOf(shell, cluster);
    for (const object of objects)
      assert.ok(
        problems.some((each) => each.code === code && each.object === object),
        JSON.stringify(problems),
      );
  });
}

/** Asserts that a history has no ongoing failure, and that the last entry of no service describes a failure. */
function assertSettled({ entries }: HistoryDocument): void {
  const services = new Set(entries.flatMap((entry) => entry.services));
  const last = [...services].map((service) => entries.findLast((entry) => entry.services.includes(service))!);
  const failures = last.filter(
    ({ level, message }) => ["warning", "critical"].includes(level) || /\b0 of /.test(message),
  );
  assert.deepEqual([...entries.filter(({ lasting }) => lasting), ...failures], []);
}

/** Asserts that the A and SRV records of the headless service, as west sees them, have the members of the other clusters. */
async function assertOthersListed(members: Members): Promise<void> {
  const { name, namespace, portName } = members.database;
  const zone = `${name}.${namespace}.svc.clusterset.local`;
  const addresses = (await members.inClient(west, `dig +short ${zone}`)).split("\n");
  const targets = await members.inClient(west, `dig +short SRV _${portName}._tcp.${zone}`);
  for (const peer of [east, north]) {
    assert.ok(addresses.includes(await members.addressOf(peer)), addresses.join());
    assert.ok(targets.includes(`.${peer.id}.${zone}.`), targets);
  }
}
