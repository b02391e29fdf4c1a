import { existsSync, mkdirSync, writeFileSync } from "node:fs";
import { join, resolve } from "node:path";
import { parseArgs } from "node:util";
import type { ApiFacts } from "../../test/cluster/harness/facts.ts";
import { ManagedProcess } from "../../test/cluster/harness/processes.ts";
import type { TestCluster } from "../../test/cluster/support/test-cluster.ts";
import { auditedAccount, ClusterPair, type Measurement } from "./cluster-pair.ts";
import { measureCauseway, printComparison, serviceNames } from "./comparison.ts";

// Compares the import of many services with the agent of Submariner Lighthouse, by the method of floor.ts. The broker is in the
// importing cluster. The figures are for the agent alone: an installation also has a DNS server, an operator and gateways. For a
// ClusterIP Service, Lighthouse exports one address and creates no derived Service, so it does less for each import.

const NEEDS = `  Skipped: this comparison needs the agent of Submariner Lighthouse (pkg/agent in github.com/submariner-io/lighthouse).
  npm run bench -- lighthouse --agent FILE [--crds DIR] [--services 500]
    --agent     the program. It inherits the environment, so set its rate limit there if its version allows that
    --crds      the ServiceExport and ServiceImport CRDs of its version (config/crd in sigs.k8s.io/mcs-api). Default: Causeway's
    --services  at the default limit of 5 requests per second, the agent needs about 4 s for each`;
const OWN_NAMESPACE = "submariner-operator";
const BROKER_NAMESPACE = "submariner-k8s-broker";
/** The agent rejects its own flag `--kubeconfig`. This script gives it the files of a ServiceAccount in its own mount namespace. */
const AS_IN_A_POD = `mount -t tmpfs tmpfs /var/run
mkdir -p /var/run/secrets/kubernetes.io
ln -s "$0" /var/run/secrets/kubernetes.io/serviceaccount
exec "$1"`;

const { values } = parseArgs({
  options: {
    agent: { type: "string" },
    crds: { type: "string" },
    services: { type: "string", default: "500" },
  },
});
const names = serviceNames(values.services);

/** Resolves a path from the folder in which `npm run` was typed. The process ends if the path does not exist. */
function existingPath(option: string, path: string): string {
  const absolute = resolve(process.env.INIT_CWD ?? "", path);
  if (existsSync(absolute)) return absolute;
  console.error(`${option} must be an existing path: got "${path}"`);
  return process.exit(2);
}

async function prepare({ kubectl }: TestCluster, crds: string | undefined): Promise<void> {
  for (const namespace of [OWN_NAMESPACE, BROKER_NAMESPACE])
    await kubectl.ok(`create namespace ${namespace}`);
  await kubectl.ok(
    "create clusterrolebinding lighthouse --clusterrole=cluster-admin --serviceaccount=causeway-system:causeway",
  );
  // The agent uses the daemon's ServiceAccount, which this policy limits to Causeway's own objects.
  await kubectl.ok("delete validatingadmissionpolicybinding causeway");
  if (crds === undefined) return;
  await kubectl.ok("delete crd serviceexports.multicluster.x-k8s.io serviceimports.multicluster.x-k8s.io");
  await kubectl.ok("apply --server-side -f", [crds]);
  await kubectl.ok("wait --for=condition=Established crd --all");
}

async function startAgent(
  pair: ClusterPair,
  cluster: TestCluster,
  program: string,
  broker: ApiFacts,
): Promise<ManagedProcess> {
  const { id, folder, nodes } = cluster.facts;
  const { url, caPem, token } = await auditedAccount(cluster);
  const account = join(folder, "serviceaccount");
  mkdirSync(account);
  writeFileSync(join(account, "token"), token);
  writeFileSync(join(account, "ca.crt"), caPem);
  const { hostname, port } = new URL(url);
  const spec = {
    name: `Lighthouse of ${id}`,
    program: "unshare",
    args: ["--mount", "sh", "-ec", AS_IN_A_POD, account, program],
    namespace: nodes[0]!.namespace,
    logFile: join(folder, "lighthouse.log"),
    environment: {
      ...process.env,
      KUBERNETES_SERVICE_HOST: hostname,
      KUBERNETES_SERVICE_PORT: port,
      SUBMARINER_CLUSTERID: id,
      SUBMARINER_NAMESPACE: OWN_NAMESPACE,
      BROKER_K8S_APISERVER: new URL(broker.url).host,
      BROKER_K8S_APISERVERTOKEN: broker.token,
      BROKER_K8S_CA: Buffer.from(broker.caPem).toString("base64"),
      BROKER_K8S_REMOTENAMESPACE: BROKER_NAMESPACE,
    },
  };
  return new ManagedProcess(spec, ({ text }) => pair.fail(text));
}

async function measureLighthouse(program: string, crds: string | undefined): Promise<Measurement> {
  await using pair = await ClusterPair.start({ withDaemons: false });
  await Promise.all(pair.both.map((cluster) => prepare(cluster, crds)));
  const broker = await auditedAccount(pair.importer);
  await using exporter = await startAgent(pair, pair.exporter, program, broker);
  await using importer = await startAgent(pair, pair.importer, program, broker);
  return await pair.measure({ names, version: "v1alpha1" }, [exporter.pid, importer.pid]);
}

if (values.agent === undefined) console.log(NEEDS);
else {
  const program = existingPath("--agent", values.agent);
  const lighthouse = await measureLighthouse(program, values.crds && existingPath("--crds", values.crds));
  const causeway = await measureCauseway(names);
  printComparison({ Causeway: causeway, Lighthouse: lighthouse });
  console.log(`  ${names.length} imports: ${(causeway.allMs / lighthouse.allMs).toFixed(2)} × Lighthouse`);
}
