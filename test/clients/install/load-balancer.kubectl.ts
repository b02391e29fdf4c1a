import assert from "node:assert/strict";
import { mkdtempDisposableSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname } from "node:path";
import { test } from "node:test";
import { mockHostLookups } from "../../cli/common/host-lookups.ts";
import { startEmptyApi } from "../../cli/install/empty-api.ts";
import { ShellCommand } from "../../support/shell.ts";
import { findKubectl, Kubectl } from "../kubectl.ts";
import { ok } from "./expect-task.ts";

const INSTALL = "install --image=registry.example/causeway:1 --no-dns --no-wait";
const SERVICE = "/api/v1/namespaces/causeway-system/services/causeway-gossip";

/** Starts an API server, and lets the commands of this process use it. */
async function startCluster(parts: AsyncDisposableStack) {
  const folder = parts.use(mkdtempDisposableSync(`${tmpdir()}/causeway-install-`)).path;
  // No daemon runs, so no address of a load balancer is dialed.
  const { api } = await startEmptyApi("east", folder, parts);
  const program = await findKubectl();
  const PATH = `${dirname(program)}:${process.env.PATH}`;
  Object.assign(process.env, {
    PATH,
    KUBECONFIG: `${folder}/east.kubeconfig`,
    KUBECACHEDIR: `${folder}/cache`,
  });
  return { api, kubectl: new Kubectl(program, `${folder}/east.kubeconfig`, folder) };
}

test("install says that a load balancer is public, and its step for AWS keeps the whole Service", async (t) => {
  mockHostLookups(t).set("a1.elb.amazonaws.com.example", ["8.8.8.8"]);
  await using parts = new AsyncDisposableStack();
  const { api } = await startCluster(parts);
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

test("OpenStack gets a health monitor from install, and after uninstall not the id of the deleted load balancer", async () => {
  await using parts = new AsyncDisposableStack();
  const { api, kubectl } = await startCluster(parts);
  const prefix = "loadbalancer.openstack.org/";
  const readAnnotations = async () => {
    const all = Object.entries((await api.get(SERVICE))?.metadata.annotations ?? {});
    return all
      .filter(([key]) => key.startsWith(prefix))
      .map(([key, value]) => `${key.slice(prefix.length)}=${value}`)
      .sort();
  };
  const service = "-n causeway-system service/causeway-gossip";
  const asController = `${service} --field-manager=openstack-cloud-controller-manager`;

  await ok(INSTALL);
  assert.deepEqual(await readAnnotations(), ["enable-health-monitor=true"]);
  await kubectl.ok(`annotate ${service} ${prefix}subnet-id=mine`);
  await kubectl.ok(
    `annotate ${asController} ${prefix}load-balancer-id=a1 ${prefix}load-balancer-address=10.0.0.7`,
  );
  const status = JSON.stringify({ status: { loadBalancer: { ingress: [{ ip: "10.0.0.7" }] } } });
  await kubectl.ok(`patch ${asController} --subresource=status --type=merge -p ${status}`);
  // An upgrade applies the existing annotations too.
  await ok(INSTALL);
  assert.equal((await readAnnotations()).length, 4);

  // This server has no garbage collector, for which `uninstall` would wait.
  await kubectl.ok("-n causeway-system delete deployments --all --wait=false");
  await ok("uninstall --yes --timeout=0");
  assert.equal(await api.get(SERVICE), undefined);
  await ok(INSTALL);
  assert.deepEqual(await readAnnotations(), ["enable-health-monitor=true", "subnet-id=mine"]);
});
