/**
 * A database of deploy/manual/topics/databases.md with one member in each of three clusters, and its clients.
 *
 * Its image has the command `client`. `client ADDRESS write WRITER` writes keys of the form `WRITER-TIME`, and prints each one that the
 * database has acknowledged. `client ADDRESS read` connects as a new client, and prints all stored keys.
 */
import assert from "node:assert/strict";
import { chmodSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { allCommandsOf, partOf } from "../../clients/documents.ts";
import { readManual } from "../../clients/install/manual.ts";
import { isReady, startPods } from "../failures/staged/pods.ts";
import { readFacts } from "../harness/facts.ts";
import { Shell } from "../install/user.ts";
import { log } from "../log.ts";
import type { PodObject } from "../support/objects.ts";
import { openClusters, type TestCluster } from "../support/test-cluster.ts";
import { waitFor } from "../wait.ts";

export interface Database {
  /** The title of its recipe in the manual. */
  readonly title: string;
  readonly namespace: string;
  /** The name of its image, StatefulSet and headless Service. */
  readonly name: string;
  readonly portName: string;
  /** Finds the address for clients in the recipe. */
  readonly address: RegExp;
  addImage(folder: string): Promise<void>;
  /** Asserts that the output of the recipe's check shows three working members. */
  assertInSync(output: string): void;
}

const PAGE = readManual("topics/databases", "StatefulSets across clusters");
const PASSWORD = "secret";
/** Most checks start a program that needs a second of CPU time. The limit only ends a test that hangs. */
const SLOW_POLL = { timeoutMs: 300_000, everyMs: 2_000 };
const CRASH = [
  { op: "replace", path: "/spec/template/spec/containers/0/command", value: ["sh", "-c", "exit 1"] },
];

export const { clusters } = openClusters();
export const [east, west, north] = [clusters[0]!, clusters[1]!, clusters.at(-1)!];
export const shell = new Shell();
/** East is the cluster that gets lost, and west the one that loses its gossip. */
const WRITERS = [east, west];

/** Waits until `check` neither throws nor returns `false`. */
export async function until(what: string, check: () => unknown): Promise<void> {
  log(`Waiting for ${what}.`);
  await waitFor(what, async () => (await check()) !== false, SLOW_POLL);
}

export class Members {
  readonly database: Database;
  readonly #recipe: string;
  readonly #address: string;
  /** The name of the client's pod in each cluster that has one. */
  readonly #clients = new Map<TestCluster, string>();

  constructor(database: Database) {
    this.database = database;
    this.#recipe = partOf(PAGE, `## ${database.title}`)
      .replace(/^PASSWORD=.*\n/m, "")
      .replaceAll("$PASSWORD", PASSWORD)
      .replaceAll("north", north.id);
    this.#address = database.address.exec(this.#recipe)![0];
  }

  /** Runs the recipe's commands, and starts the clients. */
  async start(): Promise<void> {
    await this.database.addImage(readFacts().images);
    for (const cluster of clusters) await this.createVolume(cluster, 0);
    await shell.run(allCommandsOf(this.#recipe));
    await Promise.all(WRITERS.map((cluster) => this.#startWriter(cluster)));
  }

  /** The nodes have no provisioner, so each claim gets a folder of this machine. */
  async createVolume(cluster: TestCluster, ordinal: number): Promise<void> {
    const name = `data-${this.database.name}-${ordinal}`;
    const path = join(shell.folder, cluster.id, name);
    mkdirSync(path, { recursive: true });
    chmodSync(path, 0o777); // A kubelet does not apply fsGroup to a hostPath.
    const spec = {
      capacity: { storage: "10Gi" },
      accessModes: ["ReadWriteOnce"],
      claimRef: { namespace: this.database.namespace, name },
      hostPath: { path },
    };
    await cluster.create("/api/v1/persistentvolumes", { metadata: { name }, spec });
  }

  /** Runs a verb of kubectl, such as `rollout restart`, on a cluster's StatefulSet. */
  async kubectl(cluster: TestCluster, verb: string, flags = ""): Promise<void> {
    const { namespace, name } = this.database;
    await shell.run(`kubectl -n ${namespace} ${verb} statefulset ${name} ${flags}`, cluster);
  }

  /** Replaces a member with one that has an address, but never becomes ready. `rollout undo` ends that. */
  async crash(cluster: TestCluster): Promise<void> {
    const before = (await this.#podOf(cluster)).metadata.uid;
    await this.kubectl(cluster, "patch", `--type=json -p '${JSON.stringify(CRASH)}'`);
    await until(`a crashing member in ${cluster.id}`, async () => {
      const pod = await this.#podOf(cluster);
      return pod.metadata.uid !== before && pod.status?.podIPs !== undefined && !isReady(pod);
    });
  }

  async addressOf(cluster: TestCluster): Promise<string> {
    return (await this.#podOf(cluster)).status!.podIPs![0]!.ip;
  }

  /** Returns for each existing member whether it is ready. */
  async readiness(): Promise<readonly boolean[]> {
    const pods = await Promise.all(clusters.map((cluster) => this.#podsOf(cluster)));
    return pods.flat().map(isReady);
  }

  /** Runs a command in the client's pod, and fails if the command does. */
  inClient(cluster: TestCluster, command: string): Promise<string> {
    const pod = this.#clients.get(cluster);
    return shell.run(`kubectl -n ${this.database.namespace} exec ${pod} -- timeout 180 ${command}`, cluster);
  }

  /** Repeats the recipe's check. */
  untilInSync(): Promise<void> {
    const check = /^\$ (.*)/m.exec(this.#recipe)![1]!;
    return until("three members in sync", async () => this.database.assertInSync(await shell.run(check)));
  }

  /** Waits until ten new writes of each of these clusters are acknowledged. */
  async untilWriting(writers = WRITERS): Promise<void> {
    const sinceMs = Date.now();
    const isNew = (key: string) => Number(key.split("-")[1]) >= sinceMs;
    for (const writer of writers)
      await until(
        `writes in ${writer.id}`,
        () => this.#acknowledgedKeys([writer]).filter(isNew).length >= 10,
      );
  }

  /** Asserts that a new client in west finds every key that has been acknowledged. @returns a summary */
  async assertNothingLost(): Promise<string> {
    const acknowledged = this.#acknowledgedKeys();
    const stored = new Set((await this.inClient(west, `client '${this.#address}' read`)).split("\n"));
    assert.ok(acknowledged.length > 0);
    assert.deepEqual(
      acknowledged.filter((key) => !stored.has(key)),
      [],
    );
    return `all ${acknowledged.length} acknowledged writes are stored`;
  }

  #acknowledgedKeys(writers = WRITERS): readonly string[] {
    return writers.flatMap((writer) =>
      readFileSync(this.#keysFileOf(writer), "utf8").split("\n").slice(0, -1),
    );
  }

  async #startWriter(cluster: TestCluster): Promise<void> {
    const path = this.#keysFileOf(cluster);
    writeFileSync(path, "");
    chmodSync(path, 0o666);
    const container = {
      name: "client",
      image: this.database.name,
      command: ["sh", "-c", `exec client '${this.#address}' write ${cluster.id} >> /keys`],
      volumeMounts: [{ name: "keys", mountPath: "/keys" }],
    };
    const spec = { containers: [container], volumes: [{ name: "keys", hostPath: { path } }] };
    const nodes = cluster.facts.nodes.slice(0, 1);
    const [pod] = await startPods(cluster, this.database.namespace, "client", nodes, spec);
    this.#clients.set(cluster, pod!.name);
  }

  #keysFileOf({ id }: TestCluster): string {
    return join(shell.folder, `keys-${this.database.name}-${id}`);
  }

  async #podOf(cluster: TestCluster): Promise<PodObject> {
    const [pod] = await this.#podsOf(cluster);
    return pod ?? assert.fail(`${cluster.id} has no member`);
  }

  #podsOf(cluster: TestCluster): Promise<readonly PodObject[]> {
    return cluster.pods(this.database.namespace, `app.kubernetes.io/name=${this.database.name}`);
  }
}
