/** Runs the example of deploy/manual/topics/databases.md. It needs `--clusters 3`, and `apt-get install postgresql`. */
import assert from "node:assert/strict";
import { chmodSync, globSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { after, test } from "node:test";
import { parseAllDocuments } from "yaml";
import { STATUS_URLS_ANNOTATION } from "../../../src/demo/cli-annotations.ts";
import type { Explanation } from "../../../src/resolve/report/explain/explain.ts";
import { commandsOf } from "../../clients/documents.ts";
import { readManual } from "../../clients/install/manual.ts";
import { run } from "../commands.ts";
import { Shell, WAIT } from "../install/user.ts";
import { unplug } from "../support/packets.ts";
import { openClusters, resourcePath, type TestCluster } from "../support/test-cluster.ts";
import { isOf } from "../support/traffic.ts";
import { waitFor } from "../wait.ts";

const { clusters } = openClusters();
const [east, west, north] = [clusters[0]!, clusters[1]!, clusters[2]!];
const [server] = globSync("/usr/lib/postgresql/*/bin/postgres");
const skip =
  (clusters.length !== 3 && "needs --clusters 3") || (!server && "needs apt-get install postgresql");
const shell = new Shell();
const PAGE = readManual("topics/databases", "An example with PostgreSQL");
const PASSWORD = "for-this-test";
const SOON = { ...WAIT, timeoutMs: 90_000, everyMs: 200 };
const ENVIRONMENT = {
  PATH: `${dirname(server ?? "")}:/usr/sbin:/usr/bin:/sbin:/bin`,
  PGUSER: "postgres",
  PGPASSWORD: PASSWORD,
};
/**
 * Opens one connection after the other, and prints when it began and the address of the server that accepted a write. Without
 * the timeout, a connection that is open when the partition begins would wait for its end.
 */
const CLIENT = `while sleep 0.2; do
  echo $(date +%s%3N) $(timeout 3 psql -qAtc 'INSERT INTO visits VALUES (1) RETURNING inet_server_addr()' 2>/dev/null)
done`;

/** Replaces the volumes. The user postgres cannot enter the folder of the clusters. */
const data = mkdtempSync(join(tmpdir(), "causeway-postgresql-"));
chmodSync(data, 0o1777);
after(async () => {
  if (!skip)
    await shell.run(`for c in east west ${north.id}; do kubectl --context $c delete namespace shop; done`);
  rmSync(data, { recursive: true });
});

function variables(more: Readonly<Record<string, string>>): readonly object[] {
  return Object.entries({ ...ENVIRONMENT, ...more }).map(([name, value]) => ({ name, value }));
}

/** The example for pods of the test clusters. They run this machine's programs as root, and have no volumes and Secrets. */
function writeManifest(): void {
  const documents = parseAllDocuments(
    readFileSync("deploy/examples/postgresql/db.yaml", "utf8").replace(
      "exec postgres",
      "exec postgres -c dynamic_shared_memory_type=mmap",
    ),
  );
  const set = documents.at(-1)!;
  const container = ["spec", "template", "spec", "containers", 0];
  const { command } = set.toJS().spec.template.spec.containers[0];
  const asPostgres = "unshare --ipc --wd=/ setpriv --reuid=postgres --regid=postgres --clear-groups".split(
    " ",
  );
  set.setIn([...container, "command"], [...asPostgres, ...command]);
  set.setIn([...container, "env"], variables({ PGDATA: join(data, "FIRST_ROLE"), PGHOST: "127.0.0.1" }));
  set.deleteIn([...container, "volumeMounts"]);
  set.deleteIn(["spec", "volumeClaimTemplates"]);
  writeFileSync(join(shell.folder, "db.yaml"), documents.map(String).join(""));
}

function runPage(heading: string): Promise<string> {
  const commands = commandsOf(PAGE, heading).replaceAll("north", north.id);
  return shell.run(commands.replaceAll("deploy/examples/postgresql/db.yaml", "db.yaml"));
}

async function query(cluster: TestCluster, sql: string): Promise<string> {
  return (await cluster.exec("shop", "db-0", `psql -qAtc '${sql}'`)).trim();
}

async function startClient(cluster: TestCluster): Promise<void> {
  const env = variables({ PGHOST: "db.shop.svc.clusterset.local", PGCONNECT_TIMEOUT: "2" });
  await cluster.api.create("/api/v1/namespaces/shop/pods", {
    metadata: { name: "client" },
    spec: {
      terminationGracePeriodSeconds: 0,
      containers: [{ name: "client", image: "client", command: ["sh", "-c", CLIENT], env }],
    },
  });
}

/** For each connection of a cluster's client that began after `sinceMs`: the cluster that accepted the write, or `failed`. */
async function writesSince(cluster: TestCluster, sinceMs: number): Promise<readonly string[]> {
  const lines = (await shell.run("kubectl -n shop logs client", cluster)).trim().split("\n");
  return lines
    .map((line) => line.split(" "))
    .filter(([atMs]) => Number(atMs) >= sinceMs)
    .map(([, address]) => (address ? clusters.find((each) => isOf(each, address))!.id : "failed"));
}

/** Waits until the next connections of each client have this result. */
async function expectWrites(clients: readonly TestCluster[], result: string): Promise<void> {
  const sinceMs = Date.now();
  for (const client of clients) {
    const hasResult = async () =>
      (await writesSince(client, sinceMs)).slice(-5).filter((each) => each === result).length === 5 ||
      undefined;
    await waitFor(`writes from ${client.id}: ${result}`, hasResult, { ...SOON, everyMs: 1_000 });
  }
}

/** Waits until a cluster has confirmed term 2, and its kube-proxies have no rule for the former primary. @returns that time */
async function whenFollowed(cluster: TestCluster, formerPrimary: string): Promise<number> {
  const hasFollowed = async () => {
    const { terms } = (await (await fetch(`${cluster.facts.httpUrl}/explain/shop/db`)).json()) as Explanation;
    if (terms?.term !== 2 || !terms.stored || !terms.applied) return undefined;
    for (const { namespace } of cluster.facts.nodes) {
      const rules = await run("ip", ["netns", "exec", namespace, "iptables-save", "-t", "nat"]);
      const isImport = (line: string) =>
        line.includes("shop/derived-") && line.includes(`${formerPrimary}:5432`);
      if (rules.split("\n").some(isImport)) return undefined;
    }
    return Date.now();
  };
  return waitFor(`${cluster.id} to follow term 2`, hasFollowed, SOON);
}

test("PostgreSQL replicates from east to west by the commands of the page, and all clients write to east", {
  skip,
}, async () => {
  for (const { id, facts } of clusters) {
    const annotation = `${STATUS_URLS_ANNOTATION}=${id}=${facts.httpUrl}`;
    await shell.run(`kubectl --context ${id} annotate --overwrite namespace causeway-system ${annotation}`);
  }
  writeManifest();
  assert.match(await runPage("## Start the primary and the standby"), /north\S*: follows term 1/);
  const isStandby = async () =>
    /"reason":"Standby"/.test(JSON.stringify(await west.serviceExport("shop", "db"))) || undefined;
  await waitFor("the export of west to be a standby with its consent", isStandby, SOON);
  // The test clusters run no readiness probes, so the server may still be starting.
  const isCreated = async () => (await query(east, "CREATE TABLE visits (n int)")) === "" || undefined;
  await waitFor("a table in east", isCreated, SOON);
  for (const cluster of clusters) await startClient(cluster);
  await expectWrites(clusters, east.id);
  const isReplicated = async () => Number(await query(west, "SELECT count(*) FROM visits")) > 0 || undefined;
  await waitFor("the rows to reach the standby", isReplicated, SOON);
  assert.equal(await query(west, "SELECT pg_is_in_recovery()"), "t");
  // A connection to the standby would have failed, because it refuses writes.
  const sinceMs = Date.now();
  await expectWrites(clusters, east.id);
  for (const cluster of clusters)
    assert.deepEqual(new Set(await writesSince(cluster, sinceMs)), new Set([east.id]));
});

/** The objects in which a backup of a cluster has the primary. */
async function backUp(cluster: TestCluster) {
  const annotations = (await cluster.serviceExport("shop", "db"))?.metadata.annotations ?? {};
  const terms = await shell.run(`kubectl get csm ${cluster.id} -o jsonpath='{.status.terms}'`, cluster);
  return {
    term: annotations["causeway.dev/term"],
    terms,
    slices: await cluster.importedSlices("shop", "db"),
  };
}

/** Writes a backup while the daemon is paused, and then replaces the daemon, so that nothing else is left of its state. */
async function restore(cluster: TestCluster, backup: Awaited<ReturnType<typeof backUp>>): Promise<void> {
  process.kill(cluster.daemon.pid, "SIGSTOP");
  try {
    const annotations = { "causeway.dev/term": backup.term ?? null };
    await cluster.api.merge(resourcePath("serviceexports", "shop", "db"), { metadata: { annotations } });
    const patch = `{"status":{"terms":${backup.terms.trim()}}}`;
    await shell.run(
      `kubectl patch csm ${cluster.id} --subresource=status --type=merge -p '${patch}'`,
      cluster,
    );
    for (const { metadata } of await cluster.importedSlices("shop", "db"))
      await cluster.api.delete(resourcePath("endpointslices", "shop", metadata.name));
    for (const slice of backup.slices) {
      const metadata = { ...slice.metadata, resourceVersion: "" };
      await cluster.api.create(resourcePath("endpointslices", "shop"), { ...slice, metadata });
    }
    assert.partialDeepStrictEqual(await backUp(cluster), { term: backup.term, terms: backup.terms });
  } finally {
    await cluster.restart("SIGKILL");
  }
}

test("no client returns to east after its cluster has confirmed west, through restarts, a restore of west and the end of a partition", {
  skip,
}, async (t) => {
  const pods = await east.pods("shop", "app.kubernetes.io/name=db");
  const address = pods[0]!.status!.podIPs![0]!.ip;
  const scale = (count: number) =>
    shell.run(`kubectl -n shop scale statefulset db --replicas=${count}`, west);
  const followedMs = new Map<TestCluster, number>();
  const backup = await backUp(west);
  assert.match(backup.terms, /"term":1\b/);
  {
    await using _cut = await unplug(east.facts.nodes);
    const printed = await runPage("## Fail over");
    t.diagnostic(printed);
    assert.match(printed, /Not confirmed in east/);
    for (const cluster of [west, north]) followedMs.set(cluster, await whenFollowed(cluster, address));
    await expectWrites([west, north], west.id);
    await scale(0);
    await expectWrites([west, north], "failed");
    for (const cluster of clusters) await cluster.restart("SIGKILL");
    // Only north, which has no export, then knows of the promotion.
    await restore(west, backup);
    await whenFollowed(west, address);
    await expectWrites([west], "failed");
  }
  // East is reachable and ready now, and west has no endpoint.
  followedMs.set(east, await whenFollowed(east, address));
  await expectWrites(clusters, "failed");
  assert.equal(await query(east, "SELECT pg_is_in_recovery()"), "f");
  await assert.rejects(shell.run(`causeway status --context ${north.id}`), /NothingReady|No endpoints/);
  await scale(1);
  await expectWrites(clusters, west.id);
  for (const [cluster, sinceMs] of followedMs) {
    const counts = Map.groupBy(await writesSince(cluster, sinceMs), (result) => result);
    t.diagnostic(
      `${cluster.id}: ${Array.from(counts, ([result, all]) => `${all.length} ${result}`).join(", ")}`,
    );
    assert.deepEqual(new Set(counts.keys()), new Set(["failed", west.id]));
  }
});
