/** Follows deploy/manual/topics/move.md, while a client in each cluster writes to the etcd that it moves. */
import assert from "node:assert/strict";
import { existsSync, mkdirSync, readFileSync, realpathSync, renameSync } from "node:fs";
import { join } from "node:path";
import { before, describe, type TestContext, test } from "node:test";
import { PROJECT } from "../../../deploy/release/project.ts";
import { blocksOf, partOf } from "../../clients/documents.ts";
import { followSection } from "../../support/samples.ts";
import { startPods, until } from "../failures/staged/pods.ts";
import { IMAGE } from "../harness/images.ts";
import { WAIT } from "../install/user.ts";
import { unplug } from "../support/packets.ts";
import type { TestCluster } from "../support/test-cluster.ts";
import { isOf } from "../support/traffic.ts";
import { restartCoreDns } from "../truth/faults.ts";
import type { Write } from "./etcd-client-process.ts";
import { east, ON_REAL_NODES, shell, untilHealthy, west } from "./shop.ts";

const PAGE = "deploy/manual/topics/move.md";
const ORDINALS = [2, 1, 0];
const CLIENT = [
  process.execPath,
  join(import.meta.dirname, "etcd-client-process.ts"),
  join(shell.folder, "tls"),
];
/** The name of the client's pod in each cluster that has one. */
const clients = new Map<TestCluster, string>();
let members: string;

function follow(heading: string): Promise<void> {
  return followSection(PAGE, heading, (commands) => shell.run(commands));
}

/** The nodes have no provisioner, so each claim gets a folder of this machine. */
function volumeOf({ id }: TestCluster, ordinal: number): string {
  return join(shell.folder, "volumes", id, String(ordinal));
}

async function createVolumes(cluster: TestCluster): Promise<void> {
  for (const ordinal of ORDINALS) {
    const [name, path] = [`data-etcd-${ordinal}`, volumeOf(cluster, ordinal)];
    mkdirSync(path, { recursive: true });
    const spec = {
      capacity: { storage: "1Gi" },
      accessModes: ["ReadWriteOnce"],
      claimRef: { namespace: "db", name },
      hostPath: { path },
    };
    await cluster.create("/api/v1/persistentvolumes", { metadata: { name }, spec });
  }
}

function logOf({ id }: TestCluster): string {
  return join(shell.folder, `writes-${id}.jsonl`);
}

async function startClient(cluster: TestCluster): Promise<void> {
  const paths = [PROJECT, process.execPath, shell.folder].map((path, at) => ({ name: `host-${at}`, path }));
  const container = {
    name: "client",
    image: "client",
    command: [...CLIENT, "write", cluster.id, logOf(cluster)],
    // A pod without a request gets almost no CPU time while others start.
    resources: { requests: { cpu: "100m" } },
    volumeMounts: paths.map(({ name, path }) => ({ name, mountPath: path, readOnly: path !== shell.folder })),
  };
  const [pod] = await startPods(cluster, "db", "client", cluster.facts.nodes.slice(0, 1), {
    containers: [container],
    volumes: paths.map(({ name, path }) => ({ name, hostPath: { path: realpathSync(path) } })),
  });
  clients.set(cluster, pod!.name);
}

/** Does nothing if the cluster has no client. */
async function stopClient(cluster: TestCluster): Promise<void> {
  const pod = clients.get(cluster);
  clients.delete(cluster);
  if (pod !== undefined) await cluster.kubectl.ok(`-n db delete pod ${pod} --now --wait=false`);
}

function read(cluster: TestCluster, what: "keys" | "members"): Promise<string> {
  return cluster.exec("db", clients.get(cluster)!, [...CLIENT, what].join(" "));
}

function writesOf(cluster: TestCluster, sinceMs = 0): readonly Write[] {
  const lines = existsSync(logOf(cluster))
    ? readFileSync(logOf(cluster), "utf8").split("\n").slice(0, -1)
    : [];
  return lines.map((line) => JSON.parse(line) as Write).filter(({ startedMs }) => startedMs >= sinceMs);
}

/** The page's check that the database is healthy: each client writes through all three members. */
async function untilAllMembersWork(): Promise<void> {
  const sinceMs = Date.now();
  for (const cluster of clients.keys()) {
    const check = () => {
      const latest = writesOf(cluster, sinceMs).slice(-12);
      assert.deepEqual(
        latest.flatMap(({ errors }) => errors),
        [],
      );
      assert.deepEqual([latest.length, new Set(latest.map(({ address }) => address)).size], [12, 3]);
    };
    await until(`writes of ${cluster.id} through all members`, check, WAIT.timeoutMs);
  }
}

async function withoutFailedWrites(t: TestContext, change: () => Promise<unknown>): Promise<void> {
  const sinceMs = Date.now();
  await change();
  await untilAllMembersWork();
  for (const cluster of clients.keys()) {
    const writes = writesOf(cluster, sinceMs);
    const repeated = writes.filter(({ errors }) => errors.length > 0);
    t.diagnostic(`${cluster.id}: ${writes.length} writes, of which ${repeated.length} needed another member`);
    assert.deepEqual(
      writes.filter(({ address }) => address === undefined),
      [],
    );
  }
}

function nameOf(ordinal: number): string {
  return `etcd-${ordinal}.etcd.db.svc.cluster.local.`;
}

function dig(cluster: TestCluster, query: string): Promise<string> {
  return cluster.exec("db", clients.get(cluster)!, `dig ${query}`);
}

function addressInWest(ordinal: number): Promise<string> {
  return west.kubectl.ok(`-n db get pod etcd-${ordinal} -o jsonpath={.status.podIP}`);
}

/**
 * Lets CoreDNS cache `cluster.local` for 30 s, which kubeadm turns off. Also scales it to one replica, because the page's
 * loop ends as soon as one replica has the new address.
 */
async function enableDnsCache(cluster: TestCluster): Promise<void> {
  const { kubectl } = cluster;
  const original = await kubectl.ok("-n kube-system get configmap coredns -o jsonpath={.data.Corefile}");
  const Corefile = original.replaceAll(/^ *disable (success|denial) cluster\.local\n/gm, "");
  await kubectl.ok("-n kube-system patch configmap coredns -p", [JSON.stringify({ data: { Corefile } })]);
  await kubectl.ok("-n kube-system scale deployment coredns --replicas=1");
  await restartCoreDns(cluster);
}

/** Waits until both clusters deny the name of a pod that runs nowhere, and east has just cached that answer. */
async function untilDenied(ordinal: number): Promise<void> {
  for (const cluster of [west, east]) {
    const check = async () => {
      const response = await dig(cluster, nameOf(ordinal));
      assert.match(response, /status: NXDOMAIN/);
      // Only a cache counts the TTL down from 30.
      if (cluster === east) assert.match(response, /\s2\d\s+IN\s+SOA\s/);
    };
    await until(`${cluster.id} to deny ${nameOf(ordinal)}`, check, WAIT.timeoutMs);
  }
}

async function untilOrdersAnswers(client: TestCluster, server: TestCluster): Promise<void> {
  const check = async () => {
    const response = await client.exec("db", clients.get(client)!, "nc -w 2 orders.shop 80 < /dev/null");
    assert.ok(isOf(server, /pod ip (\S+)/.exec(response)?.[1] ?? assert.fail(response)), response);
  };
  await until(`a response of orders in ${server.id}`, check, WAIT.timeoutMs);
}

describe("an application moves from east to west", ON_REAL_NODES, () => {
  before(async () => {
    await Promise.all([east, west].map((each) => shell.run(`causeway install --image ${IMAGE}`, each)));
    await shell.run("causeway join --contexts east,west --timeout 3m");
    for (const cluster of [east, west]) await createVolumes(cluster);
    await follow("## The example");
    await startClient(east);
    await untilAllMembersWork();
    members = await read(east, "members");
    assert.match(members, /https:\/\/etcd-2\.etcd\.db\.svc\.cluster\.local:2380/);
  });

  test("as a control, no write fails during a rolling restart", (t) =>
    withoutFailedWrites(t, () =>
      shell.run(
        "kubectl -n db rollout restart statefulset etcd; kubectl -n db rollout status statefulset etcd",
        east,
      ),
    ));

  test("the name of the Deployment leads to west afterwards", async () => {
    await untilOrdersAnswers(east, east);
    await follow("## Move a Deployment");
    await untilOrdersAnswers(east, west);
  });

  test("no write fails in either cluster while the members of etcd move, although east caches NXDOMAIN", async (t) => {
    await enableDnsCache(east);
    await follow("## Prepare a StatefulSet");
    await startClient(west);
    await untilAllMembersWork();
    const [stop = "", start = ""] = blocksOf(
      partOf(readFileSync(PAGE, "utf8"), "## Move one pod at a time"),
      "sh",
    );
    await withoutFailedWrites(t, async () => {
      for (const ordinal of ORDINALS) {
        await shell.run(stop.replace("N=2", `N=${ordinal}`));
        const data = `etcd-${ordinal}`;
        renameSync(join(volumeOf(east, ordinal), data), join(volumeOf(west, ordinal), data));
        await untilDenied(ordinal);
        await shell.run(`N=${ordinal}\n${start}`);
        // The page's loop has waited for the name in each cluster, so the first lookup has the new address.
        for (const cluster of [east, west])
          assert.equal(
            (await dig(cluster, `+short ${nameOf(ordinal)}`)).trim(),
            await addressInWest(ordinal),
          );
        await untilAllMembersWork();
      }
    });
    for (const cluster of [east, west]) assert.ok(isOf(west, writesOf(cluster).at(-1)!.address!));
    assert.equal(await read(west, "members"), members);
  });

  test("without forwarded reverse ranges, a moved member keeps the reverse name that etcd checks", async () => {
    const names = await dig(east, `+short -x ${await addressInWest(0)}`);
    assert.ok(names.split("\n").includes(nameOf(0)), names);
  });

  test("west works while east is cut off, and has every confirmed write", async (t) => {
    await stopClient(east);
    await using _cut = await unplug(east.facts.nodes);
    await withoutFailedWrites(t, async () => {
      await west.kubectl.ok(
        "wait clustersetmember east --for=jsonpath={.status.verdict}=unreachable --timeout=4m",
      );
      await untilOrdersAnswers(west, west);
    });
    const confirmed = [east, west].flatMap((cluster) => writesOf(cluster)).filter(({ address }) => address);
    const stored = new Set(JSON.parse(await read(west, "keys")) as string[]);
    assert.deepEqual(
      confirmed.filter(({ key }) => !stored.has(key)),
      [],
    );
  });

  test("no write fails while east is removed", async (t) => {
    await untilHealthy();
    await stopClient(east);
    await withoutFailedWrites(t, () => follow("## Remove the old cluster"));
  });
});
