import assert from "node:assert/strict";
import { cpSync, symlinkSync } from "node:fs";
import { dirname } from "node:path";
import { before, test } from "node:test";
import { setRegistry } from "../../../deploy/release/package.ts";
import { copyAssets, PROJECT } from "../../../deploy/release/project.ts";
import { findKubectl } from "../../clients/kubectl.ts";
import { loginByPlugin } from "../../support/login-plugin.ts";
import { REGISTRY } from "../harness/images.ts";
import { seconds } from "../log.ts";
import { openClusters } from "../support/test-cluster.ts";
import { waitFor } from "../wait.ts";
import { exportAndReachOrders, Shell, startShop, WAIT } from "./user.ts";

const COMMANDS = [
  "kubectl causeway install --context east",
  "kubectl causeway install --context west",
  "kubectl causeway join --contexts east,west",
];

const { clusters } = openClusters();
const [server, client] = [clusters[0]!, clusters[1]!];
const shell = new Shell();

before(async () => {
  // The command reads the image's name from its manifests, as it does in the npm package of a release.
  const copy = `${shell.folder}/causeway`;
  copyAssets(copy);
  setRegistry(`${copy}/deploy`, REGISTRY);
  for (const name of ["src", "package.json"]) cpSync(PROJECT + name, `${copy}/${name}`, { recursive: true });
  symlinkSync(`${PROJECT}node_modules`, `${copy}/node_modules`);
  symlinkSync(`${copy}/src/cli`, `${shell.folder}/bin`);
  await startShop(shell, server, client);
});

test("after install, install and join, a pod reaches a service of the other cluster by its name", async (t) => {
  const startedMs = performance.now();
  for (const command of COMMANDS) {
    const output = await shell.run(command);
    t.diagnostic(`${command}: done at ${seconds(startedMs)}\n${output}`);
  }
  await exportAndReachOrders(shell, server, client);
  t.diagnostic(`first response at ${seconds(startedMs)}`);
});

test("with two replicas, status logs in at most three times, and check four times", async (t) => {
  const login = loginByPlugin(server.facts.kubeconfig, shell.folder);
  // The kubectl in PATH may be the dispatcher of gcloud, which logs in by itself to find the version of the server.
  const path = `PATH=${dirname(await findKubectl())}:$PATH`;
  await shell.run("causeway check --wait", server);
  for (const [command, limit] of Object.entries({ status: 3, check: 4 })) {
    await shell.run(`${path} causeway ${command} --kubeconfig ${login.kubeconfig} --request-timeout 100s`);
    const count = login.takeCount();
    t.diagnostic(`${command}: ${count} logins`);
    assert.ok(count > 0 && count <= limit, `${command} logged in ${count} times`);
  }
});

test("a new installation enforces the admission policy, and an upgrade adds it only on request", async () => {
  const policy = "validatingadmissionpolicy,validatingadmissionpolicybinding causeway";
  const deleteAsDaemon = () =>
    client.kubectl.ok("-n kube-system delete service kube-dns --dry-run=server --wait=false", [
      "--as=system:serviceaccount:causeway-system:causeway",
    ]);
  const isRefused = () => assert.rejects(deleteAsDaemon(), /only its own objects/).then(() => true);
  await isRefused();
  await client.kubectl.ok(`delete ${policy}`);
  assert.match(await shell.run("kubectl causeway install --no-wait", client), /--admission-policy/);
  await waitFor("the daemon's token to have all its rights", deleteAsDaemon, WAIT);
  await shell.run("kubectl causeway install --no-wait --admission-policy", client);
  await waitFor("the policy to be enforced", isRefused, WAIT);
});

test("no container has crashed, and repeating the commands replaces no pod and no key", async () => {
  const list = (what: string) => client.kubectl.ok(`-n causeway-system get ${what}`);
  const uids = () => list("pods,secrets -o jsonpath={.items[*].metadata.uid}{.items[*].data.ca\\.crt}");
  const first = await uids();
  await shell.run(COMMANDS.join("\n"));
  assert.equal(await uids(), first);
  assert.equal(await list("pods -o jsonpath={..restartCount}"), "0 0 0");
});

test("a repeated install keeps the user's changes, also in objects without recorded defaults", async () => {
  const kubectl = (command: string) => client.kubectl.ok(`-n causeway-system ${command}`);
  const ports = '[{"name":"gossip","port":443,"targetPort":7300}]';
  await kubectl(
    `patch service causeway-gossip --type merge -p {"spec":{"externalTrafficPolicy":"Cluster","ports":${ports}}}`,
  );
  await kubectl('patch pdb causeway --type merge -p {"spec":{"minAvailable":null,"maxUnavailable":1}}');
  await kubectl(
    "annotate service/causeway-gossip pdb/causeway deployment/causeway install.causeway.dev/defaults-",
  );
  const read = () =>
    kubectl("get service/causeway-gossip pdb/causeway deployment/causeway -o jsonpath={.items[*].spec}");
  const changed = await read();
  for (let round = 0; round < 2; round += 1) {
    const output = await shell.run("kubectl causeway install --no-wait", client);
    assert.equal(output.match(/kept your change/g)?.length, 3, output);
    assert.equal(await read(), changed);
  }
});

test("uninstall withdraws the cluster's exports, and leaves no pod and no derived Service", async () => {
  await shell.run("kubectl causeway uninstall --yes --drain 1", server);
  const isGone = async () =>
    ((await client.serviceImport("shop", "orders")) === undefined &&
      (await server.pods("causeway-system", "")).length === 0) ||
    undefined;
  await waitFor("the import and the pods to be deleted", isGone, WAIT);
  assert.equal(await server.kubectl.ok("-n shop get services -o name"), "service/orders\n");
  assert.equal(
    await server.kubectl.ok("get validatingadmissionpolicies,validatingadmissionpolicybindings -o name"),
    "",
  );
});
