import assert from "node:assert/strict";
import { before, describe, test } from "node:test";
import { apply } from "../gitops/cluster-steps.ts";
import { IMAGE } from "../harness/images.ts";
import { east, ON_REAL_NODES, shell, west } from "./shop.ts";

const worker = east.facts.nodes[1]!.name;

/** Denies the pods of `verify` for which an expression is false, until the result is disposed of. */
async function denyUnless(expression: string): Promise<AsyncDisposable> {
  const [apiVersion, metadata] = ["admissionregistration.k8s.io/v1", { name: "safeguard" }];
  const matchConstraints = {
    resourceRules: [{ apiGroups: [""], apiVersions: ["v1"], operations: ["CREATE"], resources: ["pods"] }],
    objectSelector: { matchExpressions: [{ key: "causeway.dev/verify", operator: "Exists" }] },
  };
  const binding = { policyName: metadata.name, validationActions: ["Deny"] };
  await apply(east, [
    {
      apiVersion,
      kind: "ValidatingAdmissionPolicy",
      metadata,
      spec: { matchConstraints, validations: [{ expression }] },
    },
    { apiVersion, kind: "ValidatingAdmissionPolicyBinding", metadata, spec: binding },
  ]);
  return {
    [Symbol.asyncDispose]: async () => {
      await east.kubectl.ok("delete validatingadmissionpolicybinding safeguard");
    },
  };
}

function verify(flags: string): Promise<string> {
  return shell.run(`causeway verify --contexts east,west --only dns ${flags} 2>&1 || echo "exit status $?"`);
}

describe("verify on nodes and under policies that refuse its pods", ON_REAL_NODES, () => {
  before(async () => {
    await Promise.all([east, west].map((each) => shell.run(`causeway install --image ${IMAGE}`, each)));
    await shell.run("causeway join --contexts east,west --timeout 3m");
  });

  test("verify proposes -n if a policy denies its pod in the temporary namespace, and passes in an exempt one", async () => {
    await using _ = await denyUnless("object.metadata.namespace == 'default'");
    assert.doesNotMatch(await verify("-n default"), /exit status/);
    assert.match(await verify(""), /denied request.*with -n, name one that is exempt/s);
  });

  test("verify --all-nodes tests a tainted node, although a policy denies tolerations of all taints", async (t) => {
    await using _ = await denyUnless("object.spec.tolerations.all(each, has(each.key))");
    await east.kubectl.ok(`taint node ${worker} reserved=true:NoExecute`);
    t.after(() => east.kubectl.ok(`taint node ${worker} reserved-`));
    assert.match(await verify("--all-nodes"), /✓ east +2 of 2 nodes passed/);
  });

  test("verify --all-nodes skips a node whose kubelet has no room for its pod", async () => {
    await east.kubectl.ok(`cordon ${worker}`);
    const millicores = (text: string) => (text.endsWith("m") ? 1 : 1_000) * Number.parseFloat(text);
    const total = await east.kubectl.ok(`get node ${worker} -o jsonpath={.status.allocatable.cpu}`);
    const [, requested = ""] =
      /^ +cpu +(\S+) \(/m.exec(await east.kubectl.ok(`describe node ${worker}`)) ?? [];
    const resources = { requests: { cpu: `${millicores(total) - millicores(requested)}m` } };
    const spec = { nodeName: worker, containers: [{ name: "filler", image: "client", resources }] };
    await apply(east, [
      { apiVersion: "v1", kind: "Pod", metadata: { name: "filler", namespace: "default" }, spec },
    ]);
    const output = await verify("--all-nodes");
    assert.match(output, new RegExp(`- east, node ${worker} +the node has no room`));
    assert.doesNotMatch(output, /exit status/);
  });
});
