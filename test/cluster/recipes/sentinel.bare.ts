/** Runs the configuration for Redis with Sentinel of deploy/manual/topics/databases.md. It needs `--clusters 3`. */
import assert from "node:assert/strict";
import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { describe } from "node:test";
import { blocksOf } from "../../clients/documents.ts";
import { readManual } from "../../clients/install/manual.ts";
import { createNamespace, until } from "../failures/staged/pods.ts";
import { Shell } from "../install/user.ts";
import { log } from "../log.ts";
import { unpackDebian, variablesFor } from "../programs/debian.ts";
import { unplug } from "../support/packets.ts";
import { openClusters, resourcePath, type TestCluster } from "../support/test-cluster.ts";
import { step } from "../with/pages.ts";
import { installAndJoin } from "./clusterset.ts";

const { clusters } = openClusters();
const shell = new Shell();
const PAGE = readManual("topics/databases", "StatefulSets across clusters");
const ENV = ["env", ...variablesFor(await unpackDebian("redis", ["redis-server", "redis-tools"], log))];
const CLI = "redis-cli --no-auth-warning -a PASSWORD";
const POD = "redis-0";
const ASK_FOR_MASTER = /^\$ (redis-cli .*)/m.exec(PAGE)![1]!;

function hostOf({ id }: TestCluster): string {
  return `${POD}.${id}.redis.db.svc.clusterset.local`;
}

/** A folder of this machine replaces the volume. */
async function startMember(cluster: TestCluster): Promise<void> {
  const volume = join(shell.folder, cluster.id);
  mkdirSync(volume);
  const containerFor = (name: string, ...flags: readonly string[]) => {
    const text = blocksOf(PAGE, "text").find((each) => each.startsWith(`# ${name}.conf\n`))!;
    const file = join(volume, `${name}.conf`);
    const own = cluster.id === "east" ? text.replace(/^replicaof .*/m, "") : text;
    writeFileSync(file, own.replaceAll("CLUSTER_ID", cluster.id));
    return { name, image: "redis", command: [...ENV, "redis-server", file, ...flags, "--dir", volume] };
  };
  const labels = { app: "redis" };
  const metadata = { name: "redis" };
  await createNamespace(cluster, "db");
  await cluster.create(resourcePath("services", "db"), {
    metadata,
    spec: { clusterIP: "None", publishNotReadyAddresses: true, selector: labels },
  });
  await cluster.export("db", "redis");
  const containers = [containerFor("redis"), containerFor("sentinel", "--sentinel")];
  await cluster.create(resourcePath("statefulsets", "db"), {
    metadata,
    spec: {
      serviceName: "redis",
      selector: { matchLabels: labels },
      template: { metadata: { labels }, spec: { containers } },
    },
  });
}

async function runIn(cluster: TestCluster, command: string): Promise<string> {
  return (await cluster.exec("db", POD, `${ENV.join(" ")} timeout 5 ${command}`)).trim();
}

/** Asks a Sentinel as the page does. */
async function findMaster(from: TestCluster): Promise<TestCluster> {
  const answer = await runIn(from, ASK_FOR_MASTER);
  return clusters.find((each) => answer.startsWith(`${hostOf(each)}\n`)) ?? assert.fail(answer);
}

/** Waits until these members agree on a master among them, know each other, and have its writes. @returns the master */
async function expectWorking(members: readonly TestCluster[], key: string): Promise<TestCluster> {
  let master!: TestCluster;
  await until(`the key "${key}" in ${members.map(({ id }) => id).join(", ")}`, async () => {
    master = await findMaster(members[0]!);
    assert.ok(members.includes(master), `the master is in ${master.id}`);
    assert.equal(await runIn(members[0]!, `${CLI} -h ${hostOf(master)} set ${key} written`), "OK");
    for (const member of members) {
      const ask = (command: string) => runIn(member, `${CLI} -p 26379 ${command}`);
      assert.equal(await runIn(member, `${CLI} mget first ${key}`), "written\nwritten", member.id);
      assert.match(await ask("sentinel ckquorum main"), new RegExp(`^OK ${members.length} usable`));
      // A member that Sentinel knows by an old address would count twice.
      assert.match(
        await ask("info sentinel"),
        new RegExp(`status=ok,address=${hostOf(master)}:6379,slaves=2,sentinels=3`),
      );
    }
  });
  return master;
}

describe("Redis with Sentinel", { skip: clusters.length < 3 && "needs --clusters 3" }, () => {
  let master: TestCluster;

  step("three members replicate from east", async () => {
    await installAndJoin(shell, clusters);
    await Promise.all(clusters.map(startMember));
    master = await expectWorking(clusters, "first");
    assert.equal(master.id, "east");
  });

  step("all members work again after the master's pod is replaced by one with another address", async () => {
    const readAddress = async () => (await master.pods("db", "app=redis"))[0]?.status?.podIPs?.[0]?.ip;
    const before = await readAddress();
    await master.api.delete(resourcePath("pods", "db", POD));
    await until("another address", async () => assert.notEqual((await readAddress()) ?? before, before));
    master = await expectWorking(clusters, "after-lost-pod");
  });

  step("another member takes over from a lost cluster, which returns as a replica", async () => {
    const lost = master;
    {
      await using _cut = await unplug(lost.facts.nodes);
      await expectWorking(
        clusters.filter((each) => each !== lost),
        "during-lost-cluster",
      );
    }
    assert.notEqual(await expectWorking(clusters, "after-lost-cluster"), lost);
    assert.equal(await runIn(lost, `${CLI} get during-lost-cluster`), "written");
  });
});
