/** The steps of deploy/manual/topics/move.md, and a client in each cluster that writes to the etcd that they move. */
import assert from "node:assert/strict";
import { existsSync, mkdirSync, readFileSync, realpathSync, renameSync } from "node:fs";
import { join } from "node:path";
import type { TestContext } from "node:test";
import { PROJECT } from "../../../deploy/release/project.ts";
import { blocksOf, partOf } from "../../clients/documents.ts";
import { followSection } from "../../support/samples.ts";
import { startPods, until } from "../failures/staged/pods.ts";
import { IMAGE } from "../harness/images.ts";
import { WAIT } from "../install/user.ts";
import type { TestCluster } from "../support/test-cluster.ts";
import type { Write } from "./etcd-client-process.ts";
import { east, shell, west } from "./shop.ts";

export const CHECK = "## Check before a member stops";
const MOVE = "## Move one pod at a time";
const PAGE = "deploy/manual/topics/move.md";
export const ORDINALS = [2, 1, 0];
const CLIENT = [
  process.execPath,
  join(import.meta.dirname, "etcd-client-process.ts"),
  join(shell.folder, "tls"),
];
/** The name of the client's pod in each cluster that has one. */
export const clients = new Map<TestCluster, string>();

export function follow(heading: string): Promise<void> {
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

export async function startClient(cluster: TestCluster): Promise<void> {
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
export async function stopClient(cluster: TestCluster): Promise<void> {
  const pod = clients.get(cluster);
  clients.delete(cluster);
  if (pod !== undefined) await cluster.kubectl.ok(`-n db delete pod ${pod} --now --wait=false`);
}

export function read(cluster: TestCluster, what: "keys" | "members"): Promise<string> {
  return cluster.exec("db", clients.get(cluster)!, [...CLIENT, what].join(" "));
}

export function writesOf(cluster: TestCluster, sinceMs = 0): readonly Write[] {
  const lines = existsSync(logOf(cluster))
    ? readFileSync(logOf(cluster), "utf8").split("\n").slice(0, -1)
    : [];
  return lines.map((line) => JSON.parse(line) as Write).filter(({ startedMs }) => startedMs >= sinceMs);
}

/** Waits until each client writes through all three members. */
export async function untilAllMembersWork(): Promise<void> {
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

export async function withoutFailedWrites(t: TestContext, change: () => Promise<unknown>): Promise<void> {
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

export function blockOf(heading: string, language: string, at = 0): string {
  const block = blocksOf(partOf(readFileSync(PAGE, "utf8"), heading), language)[at];
  return block ?? assert.fail(`${heading} has too few blocks of ${language}`);
}

/** Installs Causeway, and starts the example with a client in east. */
export async function startExample(): Promise<void> {
  assert.ok(
    existsSync("/usr/bin/etcdctl"),
    "/usr/bin/etcdctl is missing: install it (Debian: apt-get install etcd-client)",
  );
  await Promise.all([east, west].map((each) => shell.run(`causeway install --image ${IMAGE}`, each)));
  await shell.run("causeway join --contexts east,west --timeout 3m");
  for (const cluster of [east, west]) await createVolumes(cluster);
  await follow("## The example");
  await startClient(east);
  await untilAllMembersWork();
}

/** Runs the page's check until its output allows the move, and removes the stand-in. */
export async function passCheck(): Promise<void> {
  const check = async () => {
    const output = await shell.run(blockOf(CHECK, "sh"));
    assert.doesNotMatch(output, /^ *[!✗]/m);
    assert.equal(
      output.match(/✓ (east to db\/stand-in in west|west to db\/etcd in east)/g)?.length,
      4,
      output,
    );
  };
  await until("the page's check to pass", check, WAIT.timeoutMs);
  await shell.run(blockOf(CHECK, "sh", 1));
}

/** Stops a member in east, and moves its data. */
export async function stopMember(ordinal: number): Promise<void> {
  await shell.run(blockOf(MOVE, "sh").replace("N=2", `N=${ordinal}`));
  const data = `etcd-${ordinal}`;
  renameSync(join(volumeOf(east, ordinal), data), join(volumeOf(west, ordinal), data));
}

export async function startMember(ordinal: number): Promise<void> {
  await shell.run(`N=${ordinal}\n${blockOf(MOVE, "sh", 1)}`);
}

/** Repeats the page's command for the health of etcd. Some versions of etcdctl print to standard error. */
export function untilEtcdIsHealthy(ordinal: number): Promise<void> {
  const check = async () => {
    const output = await shell.run(`exec 2>&1; N=${ordinal}\n${blockOf(MOVE, "sh", 2)}`);
    assert.equal(output.match(/ is healthy/g)?.length, 3, output);
  };
  return until("three healthy members", check, WAIT.timeoutMs);
}

export async function assertConfirmedWritesStored(): Promise<void> {
  const confirmed = [east, west].flatMap((cluster) => writesOf(cluster)).filter(({ address }) => address);
  const stored = new Set(JSON.parse(await read(west, "keys")) as string[]);
  assert.deepEqual(
    confirmed.filter(({ key }) => !stored.has(key)),
    [],
  );
}
