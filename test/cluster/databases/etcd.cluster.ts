/** Runs the examples for etcd and VMs of deploy/manual/topics/databases.md. The tests of etcd need `--clusters 3`. */
import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { parse, parseAllDocuments, stringify } from "yaml";
import { commandsOf } from "../../clients/documents.ts";
import { readManual } from "../../clients/install/manual.ts";
import { readFacts } from "../harness/facts.ts";
import { Shell, WAIT } from "../install/user.ts";
import { losePackets, unplug } from "../support/packets.ts";
import { Scene } from "../support/scene.ts";
import { openClusters, type TestCluster } from "../support/test-cluster.ts";
import { waitFor } from "../wait.ts";

const { clusters } = openClusters();
const [east, west] = [clusters[0]!, clusters[1]!];
const needsThree = { skip: clusters.length < 3 && "needs --clusters 3" };
const shell = new Shell();
const ZONE = "etcd.db.svc.clusterset.local";
const PAGE = readManual("topics/databases", "StatefulSets across clusters");

/**
 * The example for pods of the test clusters. They run this machine's programs, use its folders instead of volumes, and do not
 * expand variables in commands.
 */
function writeManifest(): void {
  const text = readFileSync("deploy/examples/etcd/member.yaml", "utf8")
    .replace("/usr/local/bin/etcd", readFacts().etcd)
    .replaceAll("$(HOST)", `$(POD).CLUSTER_ID.${ZONE}`)
    .replaceAll("$(POD)", "etcd-0")
    .replaceAll(/(?<==)\/(etc|var\/lib)\/etcd/g, join(shell.folder, "CLUSTER_ID"));
  const documents = parseAllDocuments(text);
  const pod = ["spec", "template", "spec"];
  for (const path of [
    ["spec", "volumeClaimTemplates"],
    [...pod, "volumes"],
    [...pod, "containers", 0, "volumeMounts"],
  ])
    documents.at(-1)!.deleteIn(path);
  writeFileSync(join(shell.folder, "etcd.yaml"), documents.map(String).join(""));
}

/** Sends a request to the member of a cluster, from its own pod. */
function request({ id }: TestCluster, path: string): string {
  const files = join(shell.folder, id);
  const host = `etcd-0.${id}.${ZONE}`;
  const tls = `--cacert ${files}/ca.crt --cert ${files}/tls.crt --key ${files}/tls.key`;
  return `curl -sS -m 5 ${tls} --resolve ${host}:2379:127.0.0.1 https://${host}:2379${path}`;
}

/** Waits until the member has a quorum, and connections with this many peers. */
async function expectHealthy(cluster: TestCluster, peerCount: number): Promise<void> {
  const check = async () => {
    assert.match(await cluster.exec("db", "etcd-0", request(cluster, "/health")), /"health":"true"/);
    const peers = await cluster.exec(
      "db",
      "etcd-0",
      `${request(cluster, "/metrics")} | grep ^etcd_network_active_peers`,
    );
    assert.equal(peers.match(/ 1$/gm)?.length, peerCount, peers);
    return true;
  };
  await waitFor(`etcd in ${cluster.id} to be healthy with ${peerCount} peers`, check, WAIT);
}

/** Restarts the daemon with other settings for failover. */
async function reconfigure(cluster: TestCluster, failover: object): Promise<void> {
  const file = join(cluster.facts.folder, `daemon-${cluster.facts.nodes[0]!.name}.yaml`);
  writeFileSync(file, stringify({ ...(parse(readFileSync(file, "utf8")) as object), failover }));
  await cluster.restart("SIGTERM");
}

test(
  "etcd with wildcard certificates forms one cluster by the commands of the page",
  needsThree,
  async () => {
    writeManifest();
    await shell.run(
      commandsOf(PAGE, "## An etcd in three clusters")
        .replace("east west north", clusters.map(({ id }) => id).join(" "))
        .replace("deploy/examples/etcd/member.yaml", "etcd.yaml"),
    );
    for (const cluster of clusters) await expectHealthy(cluster, 2);
  },
);

test(
  "a pod of another cluster has its name in clusterset.local, and an own pod in cluster.local",
  needsThree,
  async () => {
    const reverseNames = async ({ id }: TestCluster) => {
      const names = await east.exec("db", "etcd-0", `dig +short -x $(dig +short etcd-0.${id}.${ZONE})`);
      return names.trim().split("\n").toSorted();
    };
    assert.deepEqual(await reverseNames(west), [`etcd-0.${west.id}.${ZONE}.`]);
    assert.deepEqual(await reverseNames(east), [
      "etcd-0.ETCD.db.svc.cluster.local.",
      "etcd-0.etcd.db.svc.cluster.local.",
    ]);
  },
);

test("etcd keeps its quorum while one cluster is cut off, and heals", needsThree, async () => {
  {
    await using _cut = await unplug(west.facts.nodes);
    await expectHealthy(east, 1);
  }
  for (const cluster of clusters) await expectHealthy(cluster, 2);
});

test(
  "a member that restarts joins a cluster whose daemon has been silent past the expiry",
  needsThree,
  async (t) => {
    await reconfigure(east, { expireAfterSeconds: 1 });
    t.after(() => reconfigure(east, {}));
    const rules = ["INPUT", "OUTPUT"].flatMap((chain) =>
      ["dport", "sport"].map((side) => `${chain} -p tcp --${side} 7300`),
    );
    await using _silence = await losePackets(west, rules);
    const hasExpired = async () => {
      const slices = await east.importedSlices("db", "etcd", west.id);
      return (
        slices.every(({ endpoints }) =>
          (endpoints ?? []).every(({ conditions }) => conditions?.ready === false),
        ) || undefined
      );
    };
    await waitFor(`the endpoints of ${west.id} to expire`, hasExpired, WAIT);
    await east.restart("SIGKILL");
    const startOf = () =>
      east.exec("db", "etcd-0", `${request(east, "/metrics")} | grep ^process_start_time`);
    const before = await startOf();
    await east.exec("db", "etcd-0", `kill $(ss -Hltnp sport = :2380 | grep -oP 'pid=\\K\\d+')`);
    await waitFor(
      "another etcd process",
      async () => ![before, ""].includes(await startOf()) || undefined,
      WAIT,
    );
    await expectHealthy(east, 2);
    assert.match(await east.exec("db", "etcd-0", `dig +short etcd-0.${west.id}.${ZONE}`), /^10\./);
  },
);

test("a Service for one pod leads to that member", needsThree, async () => {
  await shell.run(
    commandsOf(PAGE, "## Across networks").replaceAll("--context east", `--context ${east.id}`),
  );
  const certificate =
    "openssl s_client -connect etcd-0-east.db.svc.clusterset.local:2380 < /dev/null | openssl x509 -noout -text";
  const reachesEast = async () =>
    (await west.exec("db", "etcd-0", `(${certificate})`)).includes(`*.${east.id}.${ZONE}`) || undefined;
  await waitFor(`the certificate of ${east.id}`, reachesEast, WAIT);
  for (const cluster of clusters) await cluster.api.delete("/api/v1/namespaces/db");
});

test("a pod reaches a machine outside Kubernetes that another cluster exports", async (t) => {
  await using scene = await Scene.open(clusters);
  // A process on a node stands in for the machine.
  const machine = spawn("ip", [
    "netns",
    "exec",
    east.facts.nodes[0]!.namespace,
    "socat",
    "TCP-LISTEN:5432,fork,reuseaddr",
    "SYSTEM:echo database",
  ]);
  t.after(() => machine.kill());
  await shell.run(
    commandsOf(readManual("topics/databases"), "## VMs and managed databases")
      .replace("--context east -n shop", `--context ${east.id} -n ${scene.namespace}`)
      .replace("192.0.2.10", east.facts.coreDns),
  );
  await scene.connected(west, "database", `pg.${scene.namespace}.svc.clusterset.local`, 5432);
});
