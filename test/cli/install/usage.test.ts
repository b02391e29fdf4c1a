import assert from "node:assert/strict";
import { test } from "node:test";
import { causeway } from "../../support/run-command.ts";

test("the installation commands refuse wrong options before they contact a cluster", async () => {
  for (const [command, message] of [
    ["instal", /did you mean install/],
    ["--context status", /No command follows the options/],
    ["install --context=none --nothing", /Option --nothing is unknown/],
    ["install --context=none --cluster-id=East", /--cluster-id must be one or two DNS labels/],
    ["install --context=none --advertise=host:99999", /--advertise must be/],
    ["install --context=none --service-type=Ingress", /must be one of LoadBalancer/],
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
