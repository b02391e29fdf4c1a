/** The tests follow two clusters from their installation to their removal, so each depends on the tests before it. */

import assert from "node:assert/strict";
import { X509Certificate } from "node:crypto";
import { writeFileSync } from "node:fs";
import { test } from "node:test";
import { parse, stringify } from "yaml";
import { openAuthority } from "../../../src/certificates/authority.ts";
import { Kubectl } from "../../../src/cli/kubectl.ts";
import { CA_OVERLAP_MS } from "../../../src/controllers/certificate/certificate-controller.ts";
import { seedExample } from "../../../src/demo/seed.ts";
import { readConditions, timestamp } from "../../../src/kubernetes/objects/conditions.ts";
import type { Condition } from "../../../src/kubernetes/objects/types.ts";
import { parseClusterId } from "../../../src/model/names.ts";
import { fingerprints } from "../../../src/setup/ca-fingerprints.ts";
import type { Member } from "../../../src/setup/members.ts";
import type { ConfigMap, KubeObject } from "../../../src/setup/object-types.ts";
import { readSecret } from "../../cli/install/empty-api.ts";
import type { ServiceExport } from "../../cluster/support/objects.ts";
import { eventually } from "../../support/eventually.ts";
import { causeway } from "../../support/run-command.ts";
import { CORE, COREDNS, COREFILE, DEPLOYMENT, MEMBERS, useEmptyClusters } from "./empty-clusters.ts";
import { ok, refused } from "./expect-task.ts";

const { east, west, folder } = await useEmptyClusters();
const IMAGE = "--image=registry.example/causeway:1";
const JOIN = "join --contexts=east,west";
const ORDERS_EXPORT = "/apis/multicluster.x-k8s.io/v1beta1/namespaces/shop/serviceexports/orders";
/** The first identity file and Secret of east. */
let first: { readonly identity: string; readonly files: Readonly<Record<string, string>> };

const trustedInWest = async () => fingerprints((await west.member("east"))?.spec?.trustBundle ?? "");
const westReports = (text: string) =>
  eventually(`west reports ${text}`, async () => (await west.http("/status")).includes(text));

/** Waits for a change of east to arrive in west, which shows that west accepts east's certificate and signatures. */
async function assertWestFollowsEast(): Promise<void> {
  const change = crypto.randomUUID();
  await east.api.patch(ORDERS_EXPORT, { spec: { exportedLabels: { change } } });
  await eventually(
    "west has the change",
    async () =>
      (await west.api.objects.list("ServiceImport", { labelSelector: `change=${change}` })).length === 1,
  );
}

/** Gives both clusters a node whose range contains the addresses of the daemon's pods. */
async function overlapPodRanges(): Promise<AsyncDisposable> {
  const ovn = { "k8s.ovn.org/node-subnets": '{"default":["10.0.0.0/8"]}' };
  const node = {
    apiVersion: "v1",
    kind: "Node",
    metadata: { name: "wide" },
    spec: { podCIDRs: ["10.0.0.0/8"] },
  };
  const kubectls = await Promise.all(["east", "west"].map((context) => Kubectl.open(context)));
  await kubectls[0]!.apply([node]);
  await kubectls[1]!.apply([{ ...node, metadata: { name: "wide", annotations: ovn }, spec: {} }]);
  return {
    async [Symbol.asyncDispose]() {
      for (const kubectl of kubectls) await kubectl.run(["delete", "node/wide"]);
    },
  };
}

test("install --dry-run prints the manifests and changes nothing", async () => {
  const printed = await ok(`install --context=east ${IMAGE} --dry-run`);
  assert.match(printed, /image: registry\.example\/causeway:1/);
  assert.doesNotMatch(printed, /CLUSTER_ID|REGISTRY|kind: Secret/);
  assert.deepEqual(await east.api.objects.list("CustomResourceDefinition"), []);
  await refused(JOIN, /run causeway install there first/);
});

test("install starts a daemon with its own CA, configures CoreDNS, and prints the next command", async () => {
  west.hasLoadBalancer = false;
  await ok(`install --context=west ${IMAGE} --no-wait`);
  const printed = await ok(`install --context=east ${IMAGE} --region=eu --service-annotation=internal=true`);
  assert.match(
    printed,
    new RegExp(`CA SHA256:.*✓ address ${east.host}:7300.*join --contexts east,OTHER\n$`, "s"),
  );
  assert.match((await east.api.get<ConfigMap>(COREDNS))?.data?.Corefile ?? "", /forward \. 10\.96\./);
});

test("gossip.advertise: [auto] publishes a late address without a restart", async () => {
  await eventually("/readyz reports it", async () =>
    (await west.http("/readyz")).includes("no load balancer address"),
  );
  west.hasLoadBalancer = true;
  await eventually(
    "the address",
    async () => (await west.member("west"))?.status?.addresses?.[0] === `${west.host}:7300`,
  );
});

test("install without options changes nothing the second time", async () => {
  const paths = [
    DEPLOYMENT,
    COREDNS,
    ...["configmaps/causeway", "secrets/causeway-tls", "services/causeway-gossip"].map(
      (path) => `${CORE}/${path}`,
    ),
  ];
  const read = async () =>
    (await Promise.all(paths.map((path) => east.api.get(path)))).map((each) => [
      each?.spec,
      each?.data,
      each?.metadata.annotations,
    ]);
  const before = await read();
  assert.match(JSON.stringify(before), /checksum\/config.*"internal":"true"/);
  await ok("install --context=east --no-wait");
  assert.deepEqual(await read(), before);
});

test("threat: a replaced identity file has another fingerprint, and additions are refused or shown", async () => {
  const { stdout, stderr } = await causeway("identity", "--context=east");
  first = { identity: stdout, files: await readSecret(east.api, "causeway-tls") };
  const [fingerprint = ""] = stderr.split("\n");
  assert.match(fingerprint, /^east {2}SHA256:\S{43}$/);
  const inspect = (text: string) => {
    writeFileSync(`${folder}/identity.yaml`, text);
    return `identity -f ${folder}/identity.yaml`;
  };
  assert.ok((await ok(inspect(stdout))).startsWith(`${fingerprint}\n`));
  const member = parse(stdout) as Member;
  const spec = {
    trustBundle: (await west.member("west"))?.status?.trustBundle,
    grants: { namespaces: ["kube-system"] },
  };
  const replaced = await ok(inspect(stringify({ ...member, spec })));
  assert.ok(!replaced.includes(fingerprint));
  assert.match(replaced, /does not cover.*kube-system/);
  await refused(inspect(stdout + stdout), /multiple documents/);
  await refused(inspect(stringify({ ...member, items: [] })), /one ClusterSetMember and nothing else/);
  await refused(inspect(`${stdout}# \u0085items: []\n`), /unusual line break/);
});

test("join --dry-run prints the members and changes nothing", async () => {
  assert.match(await ok(`${JOIN} --dry-run`), /context "west".*name: east.*BEGIN CERTIFICATE/s);
  assert.equal(await west.member("east"), undefined);
});

test("join refuses new clusters whose pod ranges overlap before it writes, and accepts the translation that it prints", async () => {
  await using _overlap = await overlapPodRanges();
  const printed = await refused(
    `${JOIN} --yes`,
    /^The pods of east and west both have addresses in 10\.0\.0\.0\/8, .*Nothing was changed\n.*--translate.*\n.*--network NAME.*\n.*podRanges/,
  );
  assert.deepEqual([await east.member("west"), await west.member("east")], [undefined, undefined]);
  const flags = /repeat the command with: (.*)/
    .exec(printed)![1]!
    .replaceAll("POD_RANGE", "10.0.0.0/8")
    .replace("UNIQUE_RANGE", "241.0.0.0/8")
    .replace("UNIQUE_RANGE", "242.0.0.0/8");
  assert.match(await ok(`${JOIN} ${flags} --dry-run`), /translatedRanges/);
});

test("threat: a member exports nothing into a namespace that is not granted", async () => {
  seedExample(west.server.storage, "namespace");
  for (const name of ["namespace", "orders", "orders-export"]) seedExample(east.server.storage, name);
  assert.match(
    await ok(`${JOIN} --namespaces=team-*`),
    /west accepts east, for these namespaces: team-\*\n✓ connected/,
  );
  await westReports("NamespaceNotGranted");
  assert.deepEqual(await west.api.objects.list("ServiceImport"), []);
  assert.equal(await west.resolves("orders.shop"), false);
  await ok(`${JOIN} --namespaces=shop`);
  await eventually("west resolves the service", () => west.resolves("orders.shop"));
});

test("a repeated join and a ClusterSetMember that is applied again change nothing", async () => {
  const read = async () => [
    (await west.api.objects.list("ClusterSetMember")).map(({ spec }) => spec),
    (await west.api.objects.list("Service")).map(({ spec }) => spec),
  ];
  const before = await read();
  assert.match(await ok(JOIN), /for these namespaces: shop/);
  await (await Kubectl.open("west")).run(["apply", "--filename=-"], await ok("identity --context=east"));
  await assertWestFollowsEast();
  assert.deepEqual(await read(), before);
});

test("join only warns of pod ranges that overlap if the clusters have joined before, and names both ways out", async () => {
  await using _overlap = await overlapPodRanges();
  assert.match(
    await ok(JOIN),
    /^! The pods of east and west both have addresses in 10\.0\.0\.0\/8, .*join --translate east:.*--network NAME/m,
  );
});

test("join --translate sets the ranges in the other clusters, and they stay until it names none", async () => {
  const translations = async () => [
    (await west.member("east"))?.spec?.translatedRanges,
    (await east.member("west"))?.spec?.translatedRanges,
  ];
  await refused(`${JOIN} --translate=east:10.42.0.0/16=10.201.0.0/24`, /the same size\. Nothing was changed/);
  assert.match(
    await ok(`${JOIN} --translate=east:10.42.0.0/16=10.201.0.0/16`),
    /west accepts east, with 10\.42\.0\.0\/16 at 10\.201\.0\.0\/16, for/,
  );
  await ok(JOIN);
  assert.deepEqual(await translations(), [[{ from: "10.42.0.0/16", to: "10.201.0.0/16" }], undefined]);
  await ok(`${JOIN} --translate=east:none --translate=west:none`);
  assert.deepEqual(await translations(), [[], undefined]);
});

test("threat: a stolen certificate is refused after certificate --renew and the printed patch", async () => {
  const stolen = await readSecret(east.api, "causeway-tls");
  assert.match(await ok("certificate --context=east --renew --dry-run"), /^Would annotate/);
  assert.deepEqual(await readSecret(east.api, "causeway-tls"), stolen);
  east.replacedFiles = stolen;
  const [, patch = ""] =
    /patch clustersetmembers.causeway.dev east .* -p '(.*)'/.exec(
      await ok("certificate --context=east --renew"),
    ) ?? [];
  await west.api.patch(`${MEMBERS}/east`, JSON.parse(patch) as object);
  await westReports("CertificateTooOld");
  east.replacedFiles = {};
  await assertWestFollowsEast();
});

test("rotate-ca replaces the CA, and switches only when the other clusters trust the new one", async () => {
  const [old] = await trustedInWest();
  assert.match(await ok("rotate-ca --context=east --dry-run"), /^Would annotate/);
  const published = await ok("rotate-ca --context=east");
  assert.ok(published.endsWith(await ok("rotate-ca --context=east")), "a repeated command keeps the new CA");
  await refused("rotate-ca --context=east --finish", /must trust the new CA first: west/);
  await refused("rotate-ca --context=east --finish --peers=west", /does not trust the new CA yet/);
  await ok(JOIN);
  const [kept, next] = await trustedInWest();
  assert.equal(kept, old);
  const finished = ok("rotate-ca --context=east --finish --peers=west");
  await eventually(
    "the CA is switched",
    async () => "previous.crt" in (await readSecret(east.api, "causeway-ca")),
  );
  east.clockOffsetMs += CA_OVERLAP_MS;
  await finished;
  await ok(JOIN);
  assert.deepEqual(await trustedInWest(), [next]);
  await assertWestFollowsEast();
});

test("threat: a stolen CA is no longer trusted after rotate-ca --compromised and join --replace", async () => {
  const [stolen] = await trustedInWest();
  const advice = await refused(
    "rotate-ca --context=east --compromised",
    /Repeat the command with --fingerprint/,
  );
  const command = `rotate-ca --context=east --compromised ${advice.slice(advice.indexOf("--fingerprint")).trim()}`;
  assert.match(await ok(command), /join --contexts east,OTHERS --replace\n$/);
  assert.match(await ok(command), /was discarded already/);
  await refused(`${command}x`, /not replaced yet/);
  await refused(JOIN, /trusts another CA for cluster "east".*--replace/);
  assert.ok(await west.resolves("orders.shop"), "the import stays in the meantime");
  await ok(`${JOIN} --replace`);
  assert.ok(!(await trustedInWest()).includes(stolen!));
  await assertWestFollowsEast();
});

test("threat: an old identity file that is applied again does not admit the old certificate", async () => {
  const notBefore = (await west.member("east"))?.spec?.certificatesNotBefore;
  east.replacedFiles = first.files;
  await (await Kubectl.open("west")).run(["apply", "--filename=-"], first.identity);
  const issued = timestamp(new X509Certificate(first.files["tls.crt"] ?? "").validFromDate.getTime());
  await westReports(
    `issued at ${issued}: spec.certificatesNotBefore of its ClusterSetMember is ${notBefore}`,
  );
});

test("threat: a certificate for east from the CA of west is refused", async () => {
  const { "ca.crt": certificatePem = "", "ca.key": keyPem = "" } = await readSecret(west.api, "causeway-ca");
  const authority = await openAuthority({ certificatePem, keyPem });
  const pair = await authority.issueCluster({
    trustDomain: "causeway.dev",
    clusterset: "default",
    cluster: parseClusterId("east"),
  });
  east.replacedFiles = { "ca.crt": certificatePem, "tls.crt": pair.certificatePem, "tls.key": pair.keyPem };
  await westReports("trusted for other clusters only");
  east.replacedFiles = {};
  await west.api.patch(`${MEMBERS}/east`, {
    spec: { trustBundle: (await readSecret(east.api, "causeway-ca"))["ca.crt"] },
  });
  await assertWestFollowsEast();
});

const POLICY = "/apis/causeway.dev/v1alpha1/namespaces/shop/failoverpolicies/orders";

async function readInEffect(): Promise<Condition | undefined> {
  return readConditions(await east.api.get(POLICY)).find(({ type }) => type === "InEffect");
}

test("uninstall withdraws the exports, leaves nothing that routes, and can be repeated", async () => {
  await refused("uninstall --context=east", /--yes/);
  assert.match(await ok("uninstall --context=east --dry-run"), /^1\. Leave the clusterset/m);
  assert.equal((await east.api.objects.list("ServiceImport")).length, 1);
  await east.api.save(POLICY, {
    apiVersion: "causeway.dev/v1alpha1",
    kind: "FailoverPolicy",
    metadata: { name: "orders" },
    spec: { targetRef: { name: "orders" } },
  });
  await eventually("the policy is in effect", async () => (await readInEffect())?.status === "True");
  assert.doesNotMatch(await ok("uninstall --context=east --yes --drain=0"), /^! (?!Clients)/m);
  assert.partialDeepStrictEqual(await readInEffect(), { status: "False", reason: "Uninstalled" });
  const { verdict, cause, head } = (await east.member("west"))!.status!;
  assert.deepEqual([verdict, cause], ["unreachable", "Causeway was uninstalled in this cluster"]);
  assert.ok(head);
  await eventually("east has left", async () => (await west.member("east"))?.status?.verdict === "left");
  await eventually("the name is gone", async () => !(await west.resolves("orders.shop")));
  assert.deepEqual(
    (await east.api.objects.list("Service")).map(({ metadata }) => metadata.name),
    ["kubernetes", "orders"],
  );
  assert.deepEqual(await east.api.objects.list("ServiceImport"), []);
  assert.deepEqual(
    await east.api.objects.list("EndpointSlice", {
      labelSelector: "multicluster.kubernetes.io/service-name",
    }),
    [],
  );
  assert.equal((await east.api.get<ConfigMap>(COREDNS))?.data?.Corefile, COREFILE);
  const left = await (await Kubectl.open("east")).run(
    ["get", "--filename=-", "--ignore-not-found", "--output=name"],
    await ok("manifests --only=daemon"),
  );
  assert.equal(left, "namespace/causeway-system\nconfigmap/causeway\n");
  await ok("uninstall --context=east --yes --hook");
});

test("install after uninstall connects again with the same keys", async () => {
  await ok(`install --context=east ${IMAGE} --no-wait`);
  await assertWestFollowsEast();
  await eventually("the policy is in effect", async () => (await readInEffect())?.status === "True");
  await eventually(
    "west is connected",
    async () => (await east.member("west"))?.status?.verdict === "connected",
  );
});

test("uninstall --crds keeps the CRDs that other projects share", async () => {
  await west.api.delete(DEPLOYMENT);
  await eventually("the daemon has ended", async () => (await west.api.get(DEPLOYMENT)) === undefined);
  await ok("uninstall --context=west --yes --crds");
  await eventually(
    "three CRDs are left",
    async () => (await west.api.objects.list("CustomResourceDefinition")).length === 3,
  );
  await ok("uninstall --context=west --yes --crds");
});

test("after uninstall --crds, the condition of an export advises to install again, and that works", async () => {
  const readReady = async () =>
    (await east.api.get<KubeObject & ServiceExport>(ORDERS_EXPORT))?.status?.conditions?.find(
      ({ type }) => type === "Ready",
    );
  await ok("uninstall --context=east --yes --crds --drain=0");
  assert.match((await readReady())?.message ?? "", /If Causeway was uninstalled, install it again/);
  await ok(`install --context=east ${IMAGE} --no-wait`);
  await eventually("the export is ready", async () => (await readReady())?.status === "True");
});
