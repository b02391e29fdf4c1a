import assert from "node:assert/strict";
import { before, test } from "node:test";
import { commandsOf } from "../../clients/documents.ts";
import { readManual } from "../../clients/install/manual.ts";
import { IMAGE } from "../harness/images.ts";
import { openClusters } from "../support/test-cluster.ts";
import { exportAndReachOrders, Shell, startShop } from "./user.ts";

const { clusters } = openClusters();
const [east, west] = ["east", "west"].map((name) => clusters.find(({ id }) => id === name));
assert.ok(east && west);
const shell = new Shell();
const ACCOUNT = "system:serviceaccount:causeway-system";

/** Returns the requests that the API server permits for the user. */
const permitted = async (user: string, requests: readonly string[]): Promise<readonly string[]> => {
  const answers = await Promise.all(
    requests.map((request) => east.kubectl.run(`auth can-i -n causeway-system --as=${user} ${request}`)),
  );
  return requests.filter((_, at) => !answers[at]!.stdout.startsWith("no"));
};

before(async () => {
  await Promise.all(
    ["east", "west"].map((id) => shell.run(`causeway install --context ${id} --image ${IMAGE}`)),
  );
  await shell.run("causeway join --contexts east,west --timeout 3m");
  await startShop(shell, east, west);
});

test("threat: a compromised daemon can neither get the CA's key nor change a member", async () => {
  const requests = [
    "get secret/causeway-ca",
    "list secrets",
    "create pods",
    "update csm",
    "patch csm",
    "delete csm",
    "create csm",
  ];
  assert.deepEqual(await permitted(`${ACCOUNT}:causeway`, requests), ["create csm"]);
});

test("the certificate controller can read only its own Secrets", async () => {
  const requests = [
    "get secret/causeway-ca",
    "get secret/other",
    "list secrets",
    "create secrets -n default",
    "create csm",
  ];
  assert.deepEqual(await permitted(`${ACCOUNT}:causeway-certificate`, requests), ["get secret/causeway-ca"]);
});

test("threat: the roles for users permit neither admitting a cluster nor getting the CA's key", async () => {
  await east.kubectl.ok("create clusterrolebinding operator --clusterrole=admin --user=operator");
  assert.deepEqual(
    await permitted("operator", ["create csm", "update csm", "patch csm", "delete csm", "list svcim"]),
    ["list svcim"],
  );
  await east.kubectl.ok("create clusterrolebinding team --clusterrole=view --user=team");
  await east.kubectl.ok("-n shop create rolebinding team --clusterrole=admin --user=team");
  assert.deepEqual(
    await permitted("team", ["create pods", "get secret/causeway-ca", "create pods -n shop"]),
    ["create pods -n shop"],
  );
});

test("the commands of the manual renew the certificate and replace the CA, without a restart", async (t) => {
  const trusted = () => west.kubectl.ok("get csm east -o jsonpath={.spec.trustBundle}");
  const pods = () =>
    east.kubectl.ok("-n causeway-system get pods -o jsonpath={.items[*].metadata.uid}{..restartCount}");
  const [oldBundle, oldPods] = [await trusted(), await pods()];
  for (const heading of ["## The controller", "## Replace the CA"])
    for (const command of commandsOf(readManual("topics/certificates"), heading).trim().split("\n"))
      t.diagnostic(await shell.run(command));
  assert.ok(!(await trusted()).includes(oldBundle));
  await exportAndReachOrders(shell, east, west);
  assert.equal(await pods(), oldPods);
});

test("install and join --replace bring back a cluster whose namespace causeway-system was deleted", async () => {
  await shell.run("kubectl delete namespace causeway-system", east);
  await shell.run(`causeway install --context east --image ${IMAGE}`);
  await shell.run("causeway join --contexts east,west --replace --timeout 3m");
  await exportAndReachOrders(shell, east, west);
  await shell.run("causeway check --contexts east,west --wait --timeout 4m");
});
