/**
 * Runs the recipes for MongoDB and Kafka of deploy/manual/topics/databases.md. It needs `--clusters 3`.
 * All databases go through each scene at the same time, with a subtest for each.
 */
import assert from "node:assert/strict";
import { describe, type TestContext, test } from "node:test";
import type { HistoryDocument } from "../../../src/history/report.ts";
import { GOSSIP_PORT } from "../harness/daemon.ts";
import { log } from "../log.ts";
import { installAndJoin } from "../recipes/clusterset.ts";
import { losePackets, unplug } from "../support/packets.ts";
import type { TestCluster } from "../support/test-cluster.ts";
import { statusOf } from "../with/pages.ts";
import { addKafkaImage, addMongoImage } from "./images.ts";
import { clusters, east, Members, north, shell, until, west } from "./members.ts";

const CONTEXTS = `--contexts ${clusters.map(({ id }) => id).join()}`;
const IN_PARALLEL = { concurrency: true };

const mongo = new Members({
  title: "MongoDB in three clusters",
  namespace: "db",
  name: "mongo",
  portName: "mongodb",
  address: /mongodb\+srv:\/\/admin[^"]+/,
  addImage: addMongoImage,
  assertInSync(output) {
    // East has the highest priority, so the loss of east is that of the primary.
    assert.deepEqual(output.match(/\S+$/gm), ["PRIMARY", "SECONDARY", "SECONDARY"], output);
  },
});

const kafka = new Members({
  title: "Kafka in three clusters",
  namespace: "kafka",
  name: "kafka",
  portName: "broker",
  address: /bootstrap\.[\w.]+:9092/,
  addImage: addKafkaImage,
  assertInSync(output) {
    assert.equal(output.match(/Topic: orders\t.*\tIsr: \d+,\d+,\d+\b/g)?.length, 3, output);
  },
});

const DATABASES = [mongo, kafka];
/** A database leaves this set at its first failure, because its later subtests would only wait for their time limits. */
const working = new Set(DATABASES);

async function subtest(
  t: TestContext,
  members: Members,
  name: string,
  perform: (members: Members) => Promise<void>,
): Promise<void> {
  const skip = !working.has(members) && "an earlier step has failed";
  await t.test(`${members.database.name}: ${name}`, { skip }, async (own) => {
    working.delete(members);
    await perform(members).catch((error: unknown) => {
      log(`${members.database.name}: ${String(error)}`); // The reporter prints errors only after the last scene.
      throw error;
    });
    working.add(members);
    own.diagnostic(`${members.acknowledgedKeys().length} acknowledged writes so far`);
  });
}

async function forEachDatabase(
  t: TestContext,
  name: string,
  perform: (members: Members) => Promise<void>,
): Promise<void> {
  await Promise.all(DATABASES.map((members) => subtest(t, members, name, perform)));
}

async function expectWorking(members: Members): Promise<void> {
  await members.untilInSync();
  await members.untilWriting();
  await members.assertNothingLost();
}

async function expectGoodStatus(): Promise<void> {
  if (working.size === DATABASES.length)
    await until("status to exit with 0", () => shell.run(`causeway status ${CONTEXTS}`));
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

describe("replicated databases", { skip: clusters.length < 3 && "needs --clusters 3" }, () => {
  test("the commands of the page start three members", IN_PARALLEL, async (t) => {
    await installAndJoin(shell, clusters);
    await forEachDatabase(t, "clients write and read", async (members) => {
      await members.start();
      await expectWorking(members);
    });
    await expectGoodStatus();
  });

  test("a rollout replaces one member at a time", IN_PARALLEL, async (t) => {
    await forEachDatabase(t, "no acknowledged write is lost", async (members) => {
      for (const cluster of clusters) {
        const before = await members.addressOf(cluster);
        await members.kubectl(cluster, "rollout restart");
        await members.kubectl(cluster, "rollout status");
        assert.notEqual(await members.addressOf(cluster), before);
        await members.untilInSync();
      }
      await members.untilWriting();
      await members.assertNothingLost();
    });
    await expectGoodStatus();
  });

  test("the start and the rollout leave no failure at the end of the history", async (t) => {
    if (working.size < DATABASES.length) return t.skip("an earlier step has failed");
    await until("a history without a failure at its end", async () => {
      const output = await shell.run(`causeway history ${CONTEXTS} -o json`);
      const histories = (JSON.parse(output) as { readonly clusters: readonly HistoryDocument[] }).clusters;
      assert.equal(histories.length, 3);
      for (const history of histories) assertSettled(history);
    });
    t.diagnostic(await shell.run(`causeway history ${CONTEXTS}`));
  });

  test("west's gossip is cut while its member starts", IN_PARALLEL, async (t) => {
    {
      const gossip = `PREROUTING -t raw -i eth0 -p tcp -m multiport --ports ${GOSSIP_PORT}`;
      await using _cut = await losePackets(west, [gossip]);
      await forEachDatabase(t, "a new client in west finds the other members", async (members) => {
        await members.crash(west);
        await untilProblems(west, "PeerSilent", [east.id, north.id]);
        await assertOthersListed(members);
        await members.untilWriting();
        await members.assertNothingLost();
        await members.kubectl(west, "rollout undo");
        await members.kubectl(west, "rollout status");
      });
    }
    await forEachDatabase(t, "no acknowledged write is lost after gossip returns", expectWorking);
    await expectGoodStatus();
  });

  test("east is lost, and returns", IN_PARALLEL, async (t) => {
    {
      await using _cut = await unplug(east.facts.nodes);
      await forEachDatabase(t, "west keeps writing, and reads every acknowledged write", async (members) => {
        await untilProblems(west, "PeerSilent", [east.id]);
        await members.untilWriting([west]);
        await members.assertNothingLost();
      });
    }
    await forEachDatabase(t, "east catches up, and no acknowledged write is lost", expectWorking);
    await expectGoodStatus();
  });

  test("all members crash", IN_PARALLEL, async (t) => {
    // MongoDB is first, because Kafka's Service `bootstrap` would make the status fail for both.
    for (const each of DATABASES) {
      await subtest(t, each, "status is not 0 in any cluster", async (members) => {
        const { namespace, name } = members.database;
        await Promise.all(clusters.map((cluster) => members.crash(cluster)));
        for (const cluster of clusters) {
          await untilProblems(cluster, "LastResort", [`${namespace}/${name}`]);
          assert.match(await shell.run("causeway status > /dev/null || echo $?", cluster), /^[12]$/m);
        }
        await Promise.all(clusters.map((cluster) => members.kubectl(cluster, "rollout undo")));
      });
    }
    await forEachDatabase(
      t,
      "no acknowledged write is lost after all members have new addresses",
      expectWorking,
    );
    await expectGoodStatus();
  });

  test("a cluster gets a second pod", (t) =>
    subtest(t, kafka, "it joins as a broker", async (members) => {
      await members.createVolume(west, 1);
      await members.kubectl(west, "scale", "--replicas=2");
      await members.kubectl(west, "rollout status");
      const server = "kafka-1.west.kafka.kafka.svc.clusterset.local:9092";
      const create = `/opt/kafka/bin/kafka-topics.sh --bootstrap-server ${server} --create --topic wide --replication-factor 4`;
      await until("a topic with four replicas", () => members.inClient(east, create));
    }));
});
