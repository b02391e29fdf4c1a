import assert from "node:assert/strict";
import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { after, before, test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { PROJECT } from "../../../deploy/release/project.ts";
import { createAuthority } from "../../../src/certificates/authority.ts";
import { commandsOf } from "../../clients/documents.ts";
import { REGISTRY } from "../harness/images.ts";
import { ManagedProcess } from "../harness/processes.ts";
import { API_PORT } from "../harness/site.ts";
import { log } from "../log.ts";
import { buildProgram, CLUSTER_API_MODULE, downloadModule } from "../programs/build.ts";
import { openClusters, type TestCluster } from "../support/test-cluster.ts";
import { waitFor } from "../wait.ts";
import { exportAndReachOrders, Shell, startShop, WAIT } from "./user.ts";

const PAGE = readFileSync(join(PROJECT, "deploy/with/cluster-api/README.md"), "utf8");

// The management cluster is also one of its own Clusters, which saves a third control plane.
const { clusters } = openClusters();
const [management, workload] = [clusters[0]!, clusters[1]!];
const shell = new Shell();
const parts = new AsyncDisposableStack();

async function startControllers(): Promise<AsyncDisposable> {
  const program = await buildProgram("cluster-api", undefined, log, new AbortController().signal);
  const source = await downloadModule("sigs.k8s.io/cluster-api", CLUSTER_API_MODULE);
  await shell.run(
    `kubectl create -f ${source}/core/config/crd/bases && kubectl wait --for=condition=Established crd --all --timeout=2m`,
    management,
  );
  // The controllers exit without a certificate, even if no webhook is configured.
  const certificates = join(shell.folder, "webhook");
  const pair = await (await createAuthority("Cluster API")).issueServer({ hosts: ["localhost"] });
  mkdirSync(certificates);
  writeFileSync(join(certificates, "tls.crt"), pair.certificatePem);
  writeFileSync(join(certificates, "tls.key"), pair.keyPem);
  return new ManagedProcess(
    {
      name: "Cluster API",
      program,
      args: [`--kubeconfig=${shell.writeKubeconfig(management)}`, `--webhook-cert-dir=${certificates}`],
      namespace: management.facts.nodes[0]!.namespace,
      logFile: join(management.facts.folder, "cluster-api.log"),
    },
    ({ text }) => assert.fail(text),
  );
}

/** Creates the Cluster, and the Secret that a control plane provider would write. */
async function createCluster(
  cluster: TestCluster,
  labels: Readonly<Record<string, string>> = {},
): Promise<void> {
  const { id, facts } = cluster;
  const items = [
    {
      apiVersion: "v1",
      kind: "Secret",
      type: "cluster.x-k8s.io/secret",
      metadata: { name: `${id}-kubeconfig`, labels: { "cluster.x-k8s.io/cluster-name": id } },
      stringData: { value: readFileSync(shell.writeKubeconfig(cluster), "utf8") },
    },
    {
      apiVersion: "cluster.x-k8s.io/v1beta2",
      kind: "Cluster",
      metadata: { name: id, labels },
      spec: { controlPlaneEndpoint: { host: new URL(facts.internalApiUrl).hostname, port: API_PORT } },
    },
  ];
  await management.kubectl.ok("apply -f -", [], {
    input: JSON.stringify({ apiVersion: "v1", kind: "List", items }),
  });
}

before(async () => {
  parts.use(await startControllers());
  await management.kubectl.ok("label namespace default pod-security.kubernetes.io/enforce=restricted");
  for (const cluster of [management, workload]) await createCluster(cluster);
  await startShop(shell, workload, management);
});
after(() => parts.disposeAsync());

test("after the commands of the page, a pod reaches a service of another Cluster", async () => {
  await shell.run(`REGISTRY=${REGISTRY}\n${commandsOf(PAGE, "## What you do")}`, management);
  await waitFor("the CRDs", () => workload.kubectl.ok("get serviceexports"), WAIT);
  await exportAndReachOrders(shell, workload, management);
  assert.match(
    await management.kubectl.ok(`describe cluster ${management.id}`),
    /MemberAccepted.*Accepted cluster/,
  );
});

test("a deleted Cluster leaves, and does not rejoin although its daemon still runs", async () => {
  // This finalizer takes the place of a provider that needs time to delete the machines.
  const patch = (operation: object) =>
    management.kubectl.ok(`patch cluster ${workload.id} --type=json -p ${JSON.stringify([operation])}`);
  await patch({ op: "add", path: "/metadata/finalizers/0", value: "causeway.dev/test" });
  await management.kubectl.ok(`delete cluster ${workload.id} --wait=false`);
  await shell.run(
    `kubectl wait csm ${workload.id} --for=jsonpath={.spec.drain.reason} --timeout=4m`,
    management,
  );
  await patch({ op: "remove", path: "/metadata/finalizers/0" });
  const isGone = async () => (await management.serviceImport("shop", "orders")) === undefined || undefined;
  await waitFor("the import to be deleted", isGone, WAIT);
  await sleep(15_000); // The other daemon tries to connect again in this time.
  assert.ok(await isGone());
  assert.equal(await management.kubectl.ok("get csm -o jsonpath={.items[*].metadata.name}"), management.id);
});

test("a new Cluster with the label joins without any command", async () => {
  await createCluster(workload, { "causeway.dev/clusterset": "default" });
  await exportAndReachOrders(shell, workload, management);
});
