/** All commands reach a cluster through the user's kubectl, with its wrappers and logins. */

import assert from "node:assert/strict";
import { mkdirSync, mkdtempDisposableSync, readFileSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { after, test } from "node:test";
import { Kubectl } from "../../../src/cli/kubectl.ts";
import { MANAGED_BY, MANAGED_BY_LABEL } from "../../../src/model/well-known-labels.ts";
import { NAMESPACE, readManifests } from "../../../src/setup/deploy-files.ts";
import { expectCommand } from "../../cli/common/expect-command.ts";
import { startEmptyApi } from "../../cli/install/empty-api.ts";
import type { PathApi } from "../../cli/install/path-api.ts";
import { eventually } from "../../support/eventually.ts";
import { KUBERC_HOME } from "../../support/kuberc.ts";
import { ShellCommand } from "../../support/shell.ts";
import { findKubectl } from "../kubectl.ts";
import { findProxies, refuseProxy, wrapKubectl } from "../wrappers.ts";
import { ok } from "./expect-task.ts";

const IMPORTED = "/api/v1/namespaces/default/services/derived";
const INSTALL = "install --image=registry.example/causeway:1 --no-wait --no-dns";
const parts = new AsyncDisposableStack();
after(() => parts.disposeAsync());
const folder = parts.use(mkdtempDisposableSync(`${tmpdir()}/causeway-kubectl-`)).path;
for (const name of ["own", "other", "bin", "home/.kube"]) mkdirSync(`${folder}/${name}`, { recursive: true });
const own = await startEmptyApi("default", `${folder}/own`, parts);
const other = await startEmptyApi("default", `${folder}/other`, parts);
const OWN_CONFIG = `${folder}/own/default.kubeconfig`;
const OTHER_CONFIG = `${folder}/other/default.kubeconfig`;
writeFileSync(`${folder}/home/.kube/config`, readFileSync(OTHER_CONFIG));
writeFileSync(`${folder}/home/.kube/kuberc`, readFileSync(`${KUBERC_HOME}/.kube/kuberc`));
// Like the kubectl of k3s, this one has a kubeconfig of its own. It does not use `exec`, so the real kubectl is its child.
writeFileSync(
  `${folder}/bin/kubectl`,
  `#!/bin/sh\nPATH='${process.env.PATH}' KUBECONFIG=${OWN_CONFIG} '${await findKubectl()}' "$@"\n`,
  { mode: 0o755 },
);
delete process.env.KUBECONFIG;
Object.assign(process.env, {
  TMPDIR: folder,
  HOME: `${folder}/home`,
  PATH: `${folder}/bin:${process.env.PATH}`,
});

function createImport(api: PathApi): Promise<void> {
  const metadata = { name: "derived", labels: { [MANAGED_BY_LABEL]: MANAGED_BY } };
  return api.save(IMPORTED, { apiVersion: "v1", kind: "Service", metadata, spec: { ports: [{ port: 80 }] } });
}

test("uninstall acts on the cluster of a kubectl that has its own kubeconfig, and leaves no process", async () => {
  for (const { api } of [own, other]) await createImport(api);
  await ok("uninstall --yes");
  assert.equal(await own.api.get(IMPORTED), undefined);
  assert.ok(await other.api.get(IMPORTED));
  await eventually(async () => assert.deepEqual(findProxies(folder), []));
});

test("--kubeconfig has precedence over the wrapper's own, also before the name of the command", async () => {
  await ok(`--kubeconfig ${OTHER_CONFIG} uninstall --yes=true`);
  assert.equal(await other.api.get(IMPORTED), undefined);
});

test("a command uses the context that a wrapper passes to kubectl, and not the current one of the kubeconfig", async () => {
  const contexts = ["current", "wrapped"].map((name) => ({ name, context: {} }));
  mkdirSync(`${folder}/wrapper`);
  const config = `${folder}/wrapper/config`;
  writeFileSync(config, JSON.stringify({ contexts, "current-context": "current" }));
  const script = `#!/bin/sh\nPATH='${process.env.PATH}' exec kubectl --kubeconfig=${config} --context=wrapped "$@"\n`;
  writeFileSync(`${folder}/wrapper/kubectl`, script, { mode: 0o755 });
  const env = { ...process.env, PATH: `${folder}/wrapper:${process.env.PATH}` };
  // Without --yes, the command names the context and contacts no server.
  using uninstall = new ShellCommand("src/cli/causeway uninstall", { env });
  assert.equal(await uninstall.ended(), 2);
  assert.match(uninstall.output, /from wrapped\./);
});

test("a command says so if the kubeconfig has no current context", async () => {
  await expectCommand("uninstall --kubeconfig=/dev/null", 1, /no current context: name one with --context/);
});

test("a script that runs on a terminal and captures the output does not wait at a hidden question", async () => {
  const line = `src/cli/causeway uninstall 2> ${folder}/captured`;
  using uninstall = new ShellCommand(line, { hasTerminal: true });
  await uninstall.answer(/^/, "n\n");
  assert.equal(await uninstall.ended(), 2);
  assert.match(readFileSync(`${folder}/captured`, "utf8"), /Repeat the command with --yes/);
});

test("install warns if the name of the context is a poor cluster id, and prefers the id that Helm has kept", async () => {
  await expectCommand(`${INSTALL} --dry-run`, 0, /! The cluster id will be "default"/);
  await using kubectl = await Kubectl.open("default");
  const metadata = { name: "causeway-cluster-id", namespace: NAMESPACE };
  await kubectl.apply(readManifests("rbac.yaml").filter(({ kind }) => kind === "Namespace"));
  await kubectl.apply([{ apiVersion: "v1", kind: "ConfigMap", metadata, data: { clusterId: "east" } }]);
  assert.match(await ok(`${INSTALL} --dry-run=client`), /clusterId: "east"/);
  await expectCommand(
    `${INSTALL} --cluster-id=west`,
    2,
    /has the id "east"/,
    /delete namespace causeway-system/,
  );
});

test("the commands find an installation in another namespace", async () => {
  assert.partialDeepStrictEqual(JSON.parse(await ok(`${INSTALL} -n=platform -o=json --cluster-id=east`)), {
    namespace: "platform",
    cluster: "east",
  });
  const annotations = { "causeway.dev/cluster": "east", "causeway.dev/not-after": "2030-01-01T00:00:00Z" };
  for (const name of ["causeway-tls", "causeway-ca"])
    await own.api.save(`/api/v1/namespaces/platform/secrets/${name}`, {
      apiVersion: "v1",
      kind: "Secret",
      metadata: { name, annotations },
    });
  assert.partialDeepStrictEqual(JSON.parse(await ok("certificate -ojson")), {
    notAfter: "2030-01-01T00:00:00Z",
  });
  assert.match(await ok("rotate-ca --dry-run"), /Secret platform\/causeway-ca/);
  await expectCommand(
    "certificate --renew --timeout=4s",
    1,
    /Waiting for the certificate controller|still pending/,
    /-n platform logs/,
  );
  await expectCommand("status", 3, /namespace platform/);
  // This server has no garbage collector, so the Deployment never ends.
  await expectCommand(
    "uninstall --yes --timeout=0",
    1,
    /partly removed.*\n.* install --image registry\.example/,
  );
  await own.api.patch("/apis/apps/v1/namespaces/platform/deployments/causeway", {
    metadata: { finalizers: null },
  });
  assert.match(await ok("uninstall --yes"), /delete namespace platform/);
  assert.equal(await own.api.get("/api/v1/namespaces/platform/services/causeway-dns"), undefined);
});

test("a login that asks for a code works on a terminal, also for calls with input", async () => {
  const credential = {
    apiVersion: "client.authentication.k8s.io/v1",
    kind: "ExecCredential",
    status: { token: "tests" },
  };
  writeFileSync(
    `${folder}/login`,
    `#!/bin/sh
[ -f ${folder}/session ] || { printf 'Code: ' >&2; read -r code; [ "$code" = 1234 ] && touch ${folder}/session; } || exit 1
echo '${JSON.stringify(credential)}'`,
    { mode: 0o755 },
  );
  const config = JSON.parse(readFileSync(OTHER_CONFIG, "utf8")) as { users: { user: object }[] };
  config.users[0]!.user = {
    exec: { apiVersion: credential.apiVersion, command: `${folder}/login`, interactiveMode: "Always" },
  };
  writeFileSync(`${folder}/login.kubeconfig`, JSON.stringify(config));
  const line = `src/cli/causeway ${INSTALL} --cluster-id=west --kubeconfig=${folder}/login.kubeconfig`;
  using install = new ShellCommand(line, { hasTerminal: true });
  await install.answer(/Code: /, "1234\n");
  assert.equal(await install.ended(), 0, install.output);
  await other.api.delete(`/apis/apps/v1/namespaces/${NAMESPACE}/deployments/causeway`);
  using uninstall = new ShellCommand(
    `src/cli/causeway uninstall --yes --kubeconfig=${folder}/login.kubeconfig`,
    { hasTerminal: true },
  );
  assert.equal(await uninstall.ended(), 0, uninstall.output);
});

test("without the proxy, install and uninstall work, and no command requests the keys of a Secret", async (t) => {
  refuseProxy(t);
  wrapKubectl(t, `echo "$*" >> ${folder}/calls`);
  await expectCommand(
    `${INSTALL} -n=platform --pull-secret=causeway-ca`,
    2,
    /must have the type .*: got Opaque/,
  );
  await ok(`${INSTALL} -n=platform`);
  await expectCommand(
    "certificate",
    1,
    /only kubectl proxy can leave its keys in the cluster.*not allowed here/,
  );
  await own.api.delete("/apis/apps/v1/namespaces/platform/deployments/causeway");
  await ok("uninstall --yes");
  assert.equal(await own.api.get("/api/v1/namespaces/platform/services/causeway-dns"), undefined);
  for (const call of readFileSync(`${folder}/calls`, "utf8").match(/.*[ /]secrets[ /].*/g)!)
    assert.match(call, / get secrets \S+ --namespace=platform --no-headers$/);
});
