import assert from "node:assert/strict";
import { test } from "node:test";
import { Kubectl } from "../../../src/cli/kubectl.ts";
import { kubectlError } from "../../../src/cli/transport/kubectl-errors.ts";
import { expectCommand } from "../common/expect-command.ts";
import { Refusal } from "../common/fake-api.ts";
import { fakeCluster } from "../common/fake-cluster.ts";

test("a gateway's 403 is shown with its message, and not as a missing permission", async () => {
  await using cluster = await fakeCluster({});
  cluster.answer("GET", new Refusal(403, "connect to the VPN"));
  for (const line of ["status", "services"])
    assert.doesNotMatch(await expectCommand(line, 3, /\? east: .*connect to the VPN/), /may not| -n /);
});

test("export advises a role after a refusal by RBAC, but not by admission", async (t) => {
  await using cluster = await fakeCluster({});
  cluster.answer("/shop/services ", { items: [{ metadata: { namespace: "shop", name: "cart" } }] });
  const apply = t.mock.method(Kubectl.prototype, "apply");
  const refuse = (why: string, expected: RegExp) => {
    const error = kubectlError("kubectl apply", `Error from server (Forbidden): "cart" is forbidden: ${why}`);
    apply.mock.mockImplementation(() => Promise.reject(error));
    return expectCommand("export shop/cart", 1, expected);
  };
  await refuse('User "developer" cannot create it', /Let a team export/);
  await refuse("ValidatingAdmissionPolicy denied request", /denied request\s*$/);
});
