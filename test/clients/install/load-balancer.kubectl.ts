import assert from "node:assert/strict";
import { mkdtempDisposableSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname } from "node:path";
import { test } from "node:test";
import { mockHostLookups } from "../../cli/common/host-lookups.ts";
import { startEmptyApi } from "../../cli/install/empty-api.ts";
import { ShellCommand } from "../../support/shell.ts";
import { findKubectl } from "../kubectl.ts";
import { ok } from "./expect-task.ts";

const INSTALL = "install --image=registry.example/causeway:1 --no-dns --no-wait";
const SERVICE = "/api/v1/namespaces/causeway-system/services/causeway-gossip";

test("install says that a load balancer is public, and its step for AWS keeps the whole Service", async (t) => {
  mockHostLookups(t).set("a1.elb.amazonaws.com.example", ["8.8.8.8"]);
  await using parts = new AsyncDisposableStack();
  const folder = parts.use(mkdtempDisposableSync(`${tmpdir()}/causeway-install-`)).path;
  // No daemon runs, so the host name below is never dialed.
  const { api } = await startEmptyApi("east", folder, parts);
  const PATH = `${dirname(await findKubectl())}:${process.env.PATH}`;
  Object.assign(process.env, {
    PATH,
    KUBECONFIG: `${folder}/east.kubeconfig`,
    KUBECACHEDIR: `${folder}/cache`,
  });
  const setHost = (name: string) =>
    api.patch(`${SERVICE}/status`, {
      status: { loadBalancer: { ingress: [{ hostname: `${name}.elb.amazonaws.com.example` }] } },
    });

  await ok(`${INSTALL} --public --service-annotation=team=shop`);
  await api.patch(SERVICE, { spec: { loadBalancerSourceRanges: ["10.0.0.0/8"] } });
  await setHost("a1");
  assert.match(await ok(INSTALL), /^- Service causeway-gossip has the public address 8\.8\.8\.8$/m);
  assert.match(await ok(`${INSTALL} --internal`), /! AWS cannot change/);
  const [step] =
    /kubectl .* replace .*/.exec(await ok(INSTALL)) ?? assert.fail("the repeated command has no step");
  const before = await api.get(SERVICE);
  using shell = new ShellCommand(step);
  assert.equal(await shell.ended(), 0, shell.output);
  const after = await api.get(SERVICE);
  assert.deepEqual([after?.metadata.annotations, after?.spec], [before?.metadata.annotations, before?.spec]);
  assert.notDeepEqual(after?.status, before?.status);
  await setHost("internal-a2");
  assert.doesNotMatch(await ok(INSTALL), /public/);
});
