import assert from "node:assert/strict";
import { X509Certificate } from "node:crypto";
import { join } from "node:path";
import { after, before, test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { findHelm } from "../../clients/charts/helm.ts";
import { IMAGE, REGISTRY } from "../harness/images.ts";
import { ManagedProcess } from "../harness/processes.ts";
import { log } from "../log.ts";
import { buildProgram, CERT_MANAGER_MODULE, downloadModule } from "../programs/build.ts";
import { openClusters, type TestCluster } from "../support/test-cluster.ts";
import {
  changeCa,
  DELETE_SECRETS,
  JOIN,
  RESTART_ORDERS,
  untilAllAnswered,
  untilStatus,
} from "./ca-changes.ts";
import { expectPropagation } from "./upgrade-checks.ts";
import { exportAndReachOrders, Shell, startShop } from "./user.ts";

const program = await buildProgram("cert-manager", undefined, log, new AbortController().signal);
const source = await downloadModule("github.com/cert-manager/cert-manager", CERT_MANAGER_MODULE);
const { clusters } = openClusters();
const [east, west] = [clusters[0]!, clusters[1]!];
const shell = new Shell();
const parts = new AsyncDisposableStack();

const KUBECTL = "kubectl -n causeway-system";
const HELM = `${await findHelm(4)} -n causeway-system`;
const CHART = `causeway deploy/charts/causeway --set clusterId=east,image.repository=${REGISTRY}/causeway`;
const WITH_CERT_MANAGER = `${CHART},certificate.mode=certManager`;
const DELETE_CONTROLLER = `${KUBECTL} delete deployment causeway-certificate --cascade=foreground`;
const CHECK = "causeway check --contexts east,west --only daemon,peers --wait --timeout 4m";

async function startCertManager(cluster: TestCluster): Promise<void> {
  const { nodes, folder } = cluster.facts;
  await shell.run(`kubectl create -f ${source}/deploy/crds`, cluster);
  await shell.run("kubectl wait --for=condition=Established crd --all --timeout=2m", cluster);
  const options = {
    name: `cert-manager of ${cluster.id}`,
    program: "env",
    args: [`KUBECONFIG=${shell.writeKubeconfig(cluster)}`, program],
    namespace: nodes[0]!.namespace,
    logFile: join(folder, "cert-manager.log"),
  };
  parts.use(new ManagedProcess(options, ({ text }) => assert.fail(text)));
}

function patchCertificate(name: string, spec: object): string {
  return `${KUBECTL} patch certificate ${name} --type merge -p '${JSON.stringify({ spec })}'`;
}

async function changeIssuer(label: string, ...commands: readonly string[]): Promise<void> {
  await changeCa(shell, east, commands.join("\n"));
  await shell.run(`${JOIN} --replace`);
  await expectPropagation(shell, east, west, label);
}

/** Returns the lines of the daemons' logs that match. */
async function logged(cluster: TestCluster, since: Date, pattern: RegExp): Promise<readonly string[]> {
  const lines = await shell.run(`${KUBECTL} logs -l app.kubernetes.io/name=causeway --tail=-1`, cluster);
  const isNew = (line: string) => new Date((JSON.parse(line) as { readonly time: string }).time) >= since;
  return lines.split("\n").filter((line) => pattern.test(line) && isNew(line));
}

before(() => Promise.all([east, west].map(startCertManager)));
after(() => parts.disposeAsync());

test("a cluster that is installed with --cert-manager joins one with the certificate controller", async () => {
  await Promise.all([
    shell.run(`causeway install --context west --image ${IMAGE} --cert-manager`),
    shell.run(
      `${HELM} install causeway-crds deploy/charts/causeway-crds --create-namespace --wait
      ${HELM} install ${CHART} --wait`,
      east,
    ),
  ]);
  await shell.run("causeway check --context east --only dns --fix dns --yes --fail-on critical");
  await shell.run(JOIN);
  await startShop(shell, east, west);
  await exportAndReachOrders(shell, east, west);
});

test("helm upgrade refuses the change to cert-manager, and join --replace mends it after helm template", async () => {
  await assert.rejects(shell.run(`${HELM} upgrade ${WITH_CERT_MANAGER}`, east), /Change the issuer/);
  const apply = `${HELM} template ${WITH_CERT_MANAGER} --show-only templates/cert-manager.yaml | ${KUBECTL} apply -f -`;
  await changeIssuer("taken-over", DELETE_CONTROLLER, apply);
  await assert.rejects(shell.run("causeway rotate-ca", east), /is from another issuer/);
});

test("the steps of the manual change the issuer, in both directions", async () => {
  const deleteCertificates = `${KUBECTL} delete certificates,issuers --all`;
  await changeIssuer("controller", deleteCertificates, DELETE_SECRETS, `${HELM} upgrade ${CHART}`);
  await changeIssuer(
    "cert-manager",
    DELETE_CONTROLLER,
    DELETE_SECRETS,
    `${HELM} upgrade ${WITH_CERT_MANAGER}`,
  );
  await shell.run(CHECK);
});

test("rollouts reach the client while both certificates are renewed every 5 s, and nothing is refused", async () => {
  const since = new Date();
  for (const cluster of [east, west])
    await shell.run(patchCertificate("causeway", { renewBefore: "719h59m55s" }), cluster);
  // A real kubelet delivers only some of the certificates.
  const countRenewals = async () => (await logged(east, since, /"isNewPair":true/)).length;
  for (let round = 0; round < 3 || (await countRenewals()) < 6; round += 1) {
    assert.ok(round < 100, "the daemons load the renewed certificates");
    await shell.run(RESTART_ORDERS, east);
    await untilAllAnswered(east, west);
  }
  await shell.run(
    `${KUBECTL} rollout restart deployment/causeway && ${KUBECTL} rollout status deployment/causeway`,
    east,
  );
  await expectPropagation(shell, east, west, "renewed");
  assert.deepEqual(
    await logged(west, since, /"reason":"(Certificate\w+|UntrustedAuthority|RefusedByPeer)"/),
    [],
  );
});

test("a peer warns before its copy of a renewed CA expires, and join keeps the clusters connected", async () => {
  const short = await changeCa(shell, east, patchCertificate("causeway-ca", { duration: "5m" }));
  await shell.run(JOIN);
  await changeCa(shell, east, patchCertificate("causeway-ca", { duration: "2160h" }));
  await untilStatus(shell, west, /TrustBundleExpires east: .* expires .*causeway join/);
  await shell.run(JOIN);
  await sleep(Math.max(new X509Certificate(short).validToDate.getTime() + 1_000 - Date.now(), 0));
  await expectPropagation(shell, east, west, "renewed-ca");
  await shell.run(CHECK);
});
