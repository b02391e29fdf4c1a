import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { test } from "node:test";
import { setVariable } from "../../clients/wrappers.ts";
import { causeway } from "../../support/run-command.ts";
import { expectCommand } from "./expect-command.ts";
import { fakeCluster } from "./fake-cluster.ts";

test("a command names exactly the given options that have no effect", async () => {
  await using cluster = await fakeCluster({});
  cluster.answer("", "The connection to the server was refused");
  for (const [line, ...unused] of [
    ["check --yes --http-port=1", "yes", "http-port"],
    ["check --fix=dns --yes"],
    ["check --in-cluster --fix=dns --http-port=1 --context=east", "context"],
    ["export shop/cart --daemon-namespace=mcs --timeout=1s", "daemon-namespace", "timeout"],
    ["game-day east --only=drain --zone=a --peer=west --faults=none", "zone", "peer", "faults"],
    ["game-day east --zone=a --peer=west --faults=none"],
    ["install --cert-manager --issuer=vault", "cert-manager"],
    ["install --issuer=vault"],
    ["joiner --interval=0 --daemon-namespace=mcs -o json", "daemon-namespace", "output"],
    ["manifests --only=crds --admission-policy --context=east", "admission-policy", "context"],
    ["manifests --only=crds --image=causeway:1 -n mcs", "image", "namespace"],
    ["manifests --only=network-policies --admission-policy --image=causeway:1", "image"],
    ["certificate --renew --status-port=1", "status-port"],
    ["certificate --timeout=1s", "timeout"],
    ["certificate --renew --timeout=1s"],
    ["rotate-ca --compromised --yes", "yes"],
    ["rotate-ca --finish --yes"],
    ["uninstall --drain=soon --hook --force", "force"],
    ["uninstall --drain=soon --hook"],
  ] as const) {
    const { stderr } = await causeway(...line.split(" "));
    const named = Array.from(stderr.matchAll(/^! --(\S+) has no effect/gm), ([, name]) => name);
    assert.deepEqual(named, unused, line);
  }
});

test("manifests says that -o has no effect with a folder", async () => {
  await using cluster = await fakeCluster({});
  await expectCommand(`manifests -o json ${cluster.folder}/out`, 0, /--output has no effect with a folder/);
});

test("uninstall --hook names the one context that it uses", async () => {
  await using _ = await fakeCluster({});
  await expectCommand("uninstall --hook --contexts=east,west", 2, /uses only the first context, east$/m);
});

test("join refuses a --namespace in which ConfigMap causeway is missing", async () => {
  await using _ = await fakeCluster({});
  await expectCommand("join --contexts=east,west -n shop", 2, /has no ConfigMap causeway in namespace shop/);
});

test("with an empty --kubeconfig, a command that changes something names the file that it uses", async (t) => {
  await using cluster = await fakeCluster({ leader: {} });
  const file = `${cluster.folder}/production`;
  writeFileSync(file, "{}");
  setVariable(t, "KUBECONFIG", file);
  const { stderr } = await causeway("resume", "--kubeconfig", "");
  assert.equal(stderr.split("\n")[0], `! --kubeconfig is empty, so this command uses ${file}`);
  assert.match(cluster.calls(), /PATCH/);
  for (const args of [["resume"], ["peers", "--kubeconfig", ""]])
    assert.doesNotMatch((await causeway(...args)).stderr, /kubeconfig is empty/);
});

test("a refused combination of options gets the one reason that applies", async () => {
  await expectCommand("check --in-cluster --fix=dns", 3, /^--in-cluster cannot be combined with --fix$/m);
  await expectCommand("export -A --all", 2, /^--all-namespaces needs --selector$/m);
  await expectCommand(
    "export -A -l a=b -n shop",
    2,
    /^--all-namespaces cannot be combined with --namespace$/m,
  );
});
