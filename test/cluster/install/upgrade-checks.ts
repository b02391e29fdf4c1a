/** Checks that an upgrade has no effect on clients, or on the history. */
import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { createInterface } from "node:readline";
import type { TestContext } from "node:test";
import type { TestCluster } from "../support/test-cluster.ts";
import { waitFor } from "../wait.ts";
import { exportAndReachOrders, ORDERS, type Shell, WAIT } from "./user.ts";

export async function dnsAddress(cluster: TestCluster): Promise<string> {
  return (await cluster.service("causeway-system", "causeway-dns"))!.spec.clusterIP!;
}

/** Queries the daemons every 50 ms until the test ends. The cache of CoreDNS would hide wrong answers. @returns the growing list of answers */
export async function recordAnswers(t: TestContext, cluster: TestCluster): Promise<readonly string[]> {
  return record(
    t,
    cluster,
    `const resolver = new dns.promises.Resolver({ timeout: 2000, tries: 3 });
    resolver.setServers(["${await dnsAddress(cluster)}"]);
    setInterval(() => resolver.resolve4("${ORDERS}").then(String, (error) => error.code).then(console.log), 50);`,
  );
}

/**
 * Sends a request to `orders` every 50 ms until the test ends. Each one looks up the name with the resolver of the C library,
 * and opens one connection, without a retry.
 * @returns the growing list of results: `answered`, or an error
 */
export async function recordRequests(t: TestContext, cluster: TestCluster): Promise<readonly string[]> {
  // After an installation, the pods of CoreDNS load the new Corefile up to a minute apart.
  const lookups = `for i in $(seq 30); do getent ahostsv4 ${ORDERS}.; done`;
  await waitFor("every pod of CoreDNS to forward", () => cluster.inside(["sh", "-ec", lookups]), WAIT);
  return record(
    t,
    cluster,
    `const request = async () => {
      const socket = net.connect({ host: "${ORDERS}.", port: 80, family: 4, signal: AbortSignal.timeout(20_000) });
      return (await socket.toArray()).join("").includes("pod ip") ? "answered" : "no response";
    };
    setInterval(() => request().catch((error) => error.code).then(console.log), 50);`,
  );
}

/** Runs a script on the first node of a cluster. @returns its lines */
async function record(t: TestContext, cluster: TestCluster, script: string): Promise<readonly string[]> {
  const child = spawn("ip", [
    "netns",
    "exec",
    cluster.facts.nodes[0]!.namespace,
    process.execPath,
    "--eval",
    script,
  ]);
  t.after(() => child.kill());
  const lines: string[] = [];
  createInterface({ input: child.stdout }).on("line", (line) => lines.push(line));
  child.on("exit", () => lines.push("the client has ended"));
  await waitFor("the first result", async () => lines[0], WAIT);
  return lines;
}

/** Returns the uids and addresses of the Services and ServiceImports of the clusters. */
export function listAddresses(clusters: readonly TestCluster[]): Promise<readonly string[]> {
  const columns = "UID:.metadata.uid,IP:.spec.clusterIP,IPS:.spec.ips";
  return Promise.all(
    clusters.map(({ kubectl }) => kubectl.ok(`-n shop get svc,svcim -o custom-columns=${columns}`)),
  );
}

/** Checks that changes still arrive. Unchanged answers alone prove nothing, because disconnected daemons keep their answers. */
export async function expectPropagation(
  shell: Shell,
  server: TestCluster,
  client: TestCluster,
  label: string,
): Promise<void> {
  const patch = JSON.stringify({ spec: { exportedLabels: { step: label } } });
  await server.kubectl.ok(`-n shop patch serviceexport orders --type=merge --patch=${patch}`);
  const hasLabel = async () =>
    (await client.serviceImport("shop", "orders"))?.metadata.labels?.step === label || undefined;
  await waitFor(`the label ${label}`, hasLabel, WAIT);
  await exportAndReachOrders(shell, server, client);
}

/** Checks that an entry of the history stays. It reads the Lease too, because a daemon also has the entries in its memory. */
export async function expectHistoryKept(
  shell: Shell,
  cluster: TestCluster,
  message: string,
  change: () => Promise<unknown>,
): Promise<void> {
  const readUidWithEntry = async (): Promise<string | undefined> => {
    const lease = await cluster.kubectl.ok("-n causeway-system get lease causeway-history -o json");
    return lease.includes(message)
      ? (JSON.parse(lease) as { metadata: { uid: string } }).metadata.uid
      : undefined;
  };
  const uid = await waitFor(`the stored entry "${message}"`, readUidWithEntry, WAIT);
  await change();
  assert.equal(await readUidWithEntry(), uid);
  const printed = await shell.run(`kubectl causeway history --context ${cluster.id}`);
  assert.ok(printed.includes(message), printed);
}
