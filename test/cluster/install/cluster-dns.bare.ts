import assert from "node:assert/strict";
import { before, test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { IMAGE } from "../harness/images.ts";
import { openClusters } from "../support/test-cluster.ts";
import { waitFor } from "../wait.ts";
import { Shell, WAIT } from "./user.ts";

const cluster = openClusters().clusters[0]!;
const shell = new Shell();
const run = (command: string) => shell.run(command, cluster);
/** Returns the exit status of a command, a space, and its output. */
const attempt = (command: string) => run(`out=$(${command} 2>&1) && echo "0 $out" || echo "$? $out"`);
const dig = (query: string) => cluster.exec("default", "client", `dig +noall +answer +authority ${query}`);
const readCorefile = () =>
  cluster.kubectl.ok("-n kube-system get configmap coredns -o jsonpath={.data.Corefile}");
const writeCorefile = (Corefile: string) =>
  cluster.api.merge("/api/v1/namespaces/kube-system/configmaps/coredns", { data: { Corefile } });
let original: string;

before(async () => {
  original = await readCorefile();
  await waitFor(
    "the service account",
    () => cluster.api.find("/api/v1/namespaces/default/serviceaccounts/default"),
    WAIT,
  );
  await cluster.kubectl.ok("run client --image=client --port=80 --expose");
});

test("install reports success when pods resolve the zone", async () => {
  const output = await run(`causeway install --image ${IMAGE} --reverse-ranges 10.0.0.0/9,fd00::/16`);
  assert.match(output, /✓ the cluster's DNS server forwards clusterset\.local: a query through \S+ reached/);
  assert.match(await dig("TXT dns-version.clusterset.local"), /"1\.\d\.0"/);
});

test("only reverse lookups in the ranges reach the daemon, and own pods keep their names", async () => {
  const address = await cluster.kubectl.ok("get pod client -o jsonpath={.status.podIP}");
  assert.match(await dig(`-x ${address}`), /PTR\s+\S+\.client\.default\.svc\.cluster\.local\./);
  // Only the daemon has a denial for these names: this CoreDNS has no upstream server.
  for (const inside of ["10.127.0.1", "fd00:ffff::1"]) assert.match(await dig(`-x ${inside}`), /\bSOA\b/);
  for (const outside of ["10.128.0.1", "fd01::1"]) assert.doesNotMatch(await dig(`-x ${outside}`), /\bSOA\b/);
});

test("a rollout of the daemon is never reported as lost forwarding", async () => {
  await cluster.kubectl.ok("-n causeway-system rollout restart deployment causeway");
  await cluster.kubectl.ok("-n causeway-system rollout status deployment causeway");
  await run("causeway check --only dns --wait");
  const logs = await cluster.kubectl.ok("-n causeway-system logs deployment/causeway");
  assert.doesNotMatch(logs, /"level":"error".*cluster DNS does not forward/);
});

test("status is critical when a rewritten block has a dead address, and check --fix dns corrects it", async () => {
  const working = (await readCorefile()).replaceAll(/^#.*\n/gm, "");
  const address = await cluster.kubectl.ok(
    "-n causeway-system get service causeway-dns -o jsonpath={.spec.clusterIP}",
  );
  // Forwarding counts as having worked after three rounds of queries.
  await sleep(10_000);
  await writeCorefile(working.replaceAll(address, "127.0.0.2:1"));
  const isCritical = async () =>
    /^2 .*✗ ClusterDnsNotForwarding/s.test(await attempt("causeway status")) || undefined;
  await waitFor("a critical status", isCritical, WAIT);
  assert.match(
    await run("causeway check --only dns --fix dns --yes --wait --timeout 4m"),
    /reached the daemon/,
  );
  assert.equal(await readCorefile(), working);
});

test("uninstall restores the Corefile", async () => {
  await run("causeway uninstall --yes --drain 0");
  assert.equal(await readCorefile(), original);
});
