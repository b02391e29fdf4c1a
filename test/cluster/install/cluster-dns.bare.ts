import assert from "node:assert/strict";
import { before, test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import {
  SERVICE_NAME_LABEL,
  SLICE_MANAGED_BY,
  SLICE_MANAGED_BY_LABEL,
  SOURCE_CLUSTER_LABEL,
  SOURCE_SERVICE_LABEL,
} from "../../../src/model/well-known-labels.ts";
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
const SLICES = "/apis/discovery.k8s.io/v1/namespaces/default/endpointslices";
const RANGES = "10.20.0.0/17,fd00:20::/48";
/** Addresses of imported endpoints, inside and outside the ranges. */
const IMPORTED = { inside: "10.20.0.7", outside: "10.20.128.7" };
const IMPORTED_SLICE = {
  apiVersion: "discovery.k8s.io/v1",
  kind: "EndpointSlice",
  metadata: {
    name: "db-west",
    labels: {
      [SLICE_MANAGED_BY_LABEL]: SLICE_MANAGED_BY,
      [SOURCE_CLUSTER_LABEL]: "west",
      [SOURCE_SERVICE_LABEL]: "db",
      [SERVICE_NAME_LABEL]: "derived-db",
    },
    // No cluster exports this service, so the daemon may delete the slice.
    finalizers: ["example.com/keep"],
  },
  addressType: "IPv4",
  endpoints: Object.entries(IMPORTED).map(([hostname, address]) => ({ hostname, addresses: [address] })),
  ports: [{ port: 80 }],
};
let original: string;

before(async () => {
  original = await readCorefile();
  await waitFor(
    "the service account",
    () => cluster.api.find("/api/v1/namespaces/default/serviceaccounts/default"),
    WAIT,
  );
  await cluster.kubectl.ok("run client --image=client --port=80 --expose");
  await cluster.api.create(SLICES, IMPORTED_SLICE);
});

test("install reports success when pods resolve the zone", async () => {
  const output = await run(`causeway install --image ${IMAGE} --reverse-ranges ${RANGES}`);
  assert.doesNotMatch(output, /are not forwarded/);
  assert.match(output, /✓ the cluster's DNS server forwards clusterset\.local: a query through \S+ reached/);
  assert.match(await dig("TXT dns-version.clusterset.local"), /"1\.\d\.0"/);
});

test("only reverse lookups in the ranges reach the daemon, and own pods keep their names", async () => {
  const address = await cluster.kubectl.ok("get pod client -o jsonpath={.status.podIP}");
  assert.match(await dig(`-x ${address}`), /PTR\s+\S+\.client\.default\.svc\.cluster\.local\./);
  // Only the daemon has a denial for these names: this CoreDNS has no upstream server.
  for (const inside of ["10.20.127.1", "fd00:20:0:ffff::1"])
    assert.match(await dig(`-x ${inside}`), /\bSOA\b/);
  for (const outside of ["10.20.128.1", "fd00:20:1::1"])
    assert.doesNotMatch(await dig(`-x ${outside}`), /\bSOA\b/);
});

test("the reverse lookup of an imported endpoint reaches the daemon, although CoreDNS knows its slice", async (t) => {
  t.after(() => cluster.api.merge(`${SLICES}/db-west`, { metadata: { finalizers: null } }));
  // The daemon has no such import, so it sends its denial.
  assert.match(await dig(`-x ${IMPORTED.inside}`), /\bSOA\b/);
  assert.match(await dig(`-x ${IMPORTED.outside}`), /PTR\s+\S+\.derived-db\.default\.svc\.cluster\.local\./);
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
