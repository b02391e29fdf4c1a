import assert from "node:assert/strict";
import { test } from "node:test";
import type { Command } from "../../../src/cli/common/command.ts";
import { causeway } from "../../support/run-command.ts";
import { MemoryCluster } from "./memory-cluster.ts";

test("the installation commands refuse wrong options before they contact a cluster", async () => {
  for (const [command, message] of [
    ["instal", /did you mean install/],
    ["--context status", /No command follows the options/],
    ["install --context=none --nothing", /Option --nothing is unknown/],
    ["install --context=none --cluster-id=East", /--cluster-id must be one or two DNS labels/],
    ["install --context=none --advertise=host:99999", /--advertise must be/],
    ["install --context=none --service-type=Ingress", /--service-type must be one of LoadBalancer/],
    ["install --context=none --clusterset=A_", /--clusterset must be/],
    ["install --context=none --region=a\nb", /--region must be/],
    ["install --context=none --network=a\nb", /--network must be/],
    ["install --context=none --reverse-ranges=all", /--reverse-ranges must be/],
    ["install --context=none --service-annotation=a:b=c", /must be KEY=VALUE/],
    ["install --context=none --issuer=Other/vault", /--issuer must be/],
    ["install --context=none --issuer=vault!", /--issuer must be/],
    ["install --context=none --pull-secret=a --pull-secret=b", /--pull-secret/],
    ["join --contexts=none,none", /at least two contexts/],
    ["join --contexts=none,other --namespaces=", /--namespaces must be/],
    ["rotate-ca --context=none --finish --compromised", /cannot be combined/],
    ["certificate --config=none.yaml --dry-run", /cannot be combined/],
    ["uninstall --context=none --drain=soon", /--drain must be a duration/],
    ["uninstall --context=\u001b[2J", /from \\u001b\[2J\. Repeat the command with --yes/],
    ["identity --filename=none.yaml", /none\.yaml/],
    ["manifests --image=a\nb", /--image must be a name/],
  ] as const) {
    const { code, stderr } = await causeway(...command.split(" "));
    assert.match(stderr, message);
    assert.equal(code, 2, command);
  }
});

test("manifests --image leaves no placeholder, and --only divides the output", async () => {
  const print = async (...args: readonly string[]) =>
    (await causeway("manifests", "--image=causeway:1", ...args)).stdout;
  const all = await print();
  assert.doesNotMatch(all, /^[^#\n]*(REGISTRY|CLUSTER_ID)/m);
  assert.equal(`${await print("--only=crds")}---\n${await print("--only=daemon")}`, all);
});

const FOLDERS: Readonly<Record<string, string>> = {
  certificate: "certificates",
  "rotate-ca": "certificates",
  identity: "identity",
  uninstall: "uninstall",
};

for (const name of ["certificate", "identity", "install", "manifests", "rotate-ca", "uninstall"])
  test(`the help of ${name} shows each option, with a value if it takes one`, async () => {
    const { help, options }: Command = (
      await import(`../../../src/cli/install/${FOLDERS[name] ?? "."}/${name}.ts`)
    ).command;
    for (const [option, { type, completion }] of Object.entries(options)) {
      const [line, value] = new RegExp(`^  (?:-\\w, )?--${option} (\\S*)`, "m").exec(help) ?? [];
      assert.ok(line, option);
      assert.match(type, value === "" ? /^boolean$/ : /^(strings?|list)$/, option);
      assert.equal(completion === "files", value === "FILE", option);
    }
  });

test("an interrupted command says what happens to its changes", async (t) => {
  const east = new MemoryCluster(t);
  t.mock.method(east, "read", () => {
    process.emit("SIGHUP", "SIGHUP");
    throw new Error("kubectl has ended");
  });
  await east.expect("install", 129, "Interrupted. Changes that were applied stay…");
  for (const name of ["certificate", "rotate-ca"])
    await east.expect(name, 129, "Interrupted. … still carried out…");
});
