import assert from "node:assert/strict";
import { test } from "node:test";
import { DaemonClient } from "../../../src/cli/common/daemon-client.ts";
import { Session } from "../../../src/cli/common/session.ts";
import { DEFAULT_RULES } from "../../../src/model/failover.ts";
import { serviceName } from "../../../src/model/names.ts";
import { TERM_ANNOTATION } from "../../../src/model/well-known-labels.ts";
import { ObjectApi } from "../../../src/setup/object-api.ts";
import { facts, member } from "../../http/facts.ts";
import { EXPORTS } from "../../kubernetes/world.ts";
import { CART, makeEndpoint, WEST } from "../../resolve/builders.ts";
import { expectCommand } from "../common/expect-command.ts";
import { FORBIDDEN } from "../common/fake-api.ts";
import { StandbyScene, type Workload } from "./standby-scene.ts";

const RECONNECT = "reconnect west --contexts east,west";
const SUCCESS = /^✓ No recorded failback remains/m;

test("reconnect restarts the Deployments of a failback, and a second run restarts nothing", async (t) => {
  const scene = await StandbyScene.open(t, ["cart", "orders", "steady"]);
  scene.workloads.get("orders")!.podSpec = { containers: [{}] };
  await scene.failOverAndBack(["cart", "orders"]);
  const rows =
    /^ +shop\/cart +cart +1 +east 1 +yes\n +shop\/orders +orders +1 +east 1 +! no\n! Without a preStop/m;
  await expectCommand(
    `${RECONNECT} --dry-run`,
    1,
    rows,
    /shop\/cart and shop\/orders may still be connected/,
  );
  assert.deepEqual(scene.restarted, []);

  await expectCommand(`${RECONNECT} --yes`, 0, /^✓ Restarted shop\/cart/m, SUCCESS);
  assert.match(
    scene.api.calls(),
    /deployments\/cart fieldManager=causeway-cli .*"kubectl.kubernetes.io\/restartedAt"/,
  );
  await expectCommand(`${RECONNECT} --yes`, 0, SUCCESS);
  await expectCommand(
    `${RECONNECT} --service shop/cart --yes`,
    0,
    SUCCESS,
    /restart its servers with kubectl/,
  );
  assert.deepEqual(scene.restarted, ["cart", "orders"]);
});

test("reconnect finds a failback that happens just before it reads the status", async (t) => {
  const scene = await StandbyScene.open(t);
  await scene.scaleEast(0);
  const detailedStatus = Reflect.get(DaemonClient.prototype, "detailedStatus");
  t.mock.method(DaemonClient.prototype, "detailedStatus", async function (this: DaemonClient) {
    if (this.context === "east") await scene.scaleEast(1);
    return detailedStatus.call(this);
  });
  await expectCommand(`${RECONNECT} --dry-run`, 1, /shop\/cart may still be connected/);
});

test("reconnect needs --yes without a terminal", { skip: process.stdin.isTTY }, async (t) => {
  const scene = await StandbyScene.open(t);
  await scene.failOverAndBack();
  t.mock.method(Session.prototype, "confirm", () => assert.fail("a question"));
  await expectCommand(RECONNECT, 3, /^ +shop\/cart /m, /Without a terminal, add --yes/);
  assert.deepEqual(scene.restarted, []);
});

test("reconnect waits until a new pod no longer counts as older than the failback", async (t) => {
  const scene = await StandbyScene.open(t);
  await scene.scaleEast(0);
  scene.setPods(1, ["cart"]);
  await scene.east.pass(7);
  await expectCommand(`${RECONNECT} --yes`, 0, /Restarted shop\/cart/, SUCCESS);
});

test("reconnect --service works without a recorded move, and leaves the other services alone", async (t) => {
  const scene = await StandbyScene.open(t, ["cart", "orders"]);
  await scene.failOverAndBack(["orders"]);
  await expectCommand(`${RECONNECT} --service cart -n shop --yes`, 0, SUCCESS);
  assert.deepEqual(scene.restarted, ["cart"]);
});

test("after a drain, reconnect also restarts a standby from which no traffic has moved", async (t) => {
  const scene = await StandbyScene.open(t);
  scene.east.cluster.setRules(CART, { ...DEFAULT_RULES, tiers: [{ kind: "ownCluster" }] });
  await scene.east.pass(60);
  await expectCommand(`${RECONNECT} --yes`, 0, SUCCESS);
  assert.deepEqual(scene.restarted, []);
  await scene.drainWest();
  for (const _run of [1, 2]) await expectCommand(`${RECONNECT} --yes`, 0, SUCCESS);
  assert.deepEqual(scene.restarted, ["cart"]);
});

test("reconnect restarts all 60 services of a failback, although the history names only 50", async (t) => {
  const names = ["cart", ...Array.from({ length: 59 }, (_, at) => `service-${at}`)];
  const scene = await StandbyScene.open(t, names);
  await scene.failOverAndBack();
  const { entries } = await scene.east.leader.recorder.report({});
  assert.deepEqual([entries.at(-1)!.count, entries.at(-1)!.services.length], [60, 50]);
  await expectCommand(`${RECONNECT} --yes`, 0, SUCCESS);
  assert.deepEqual(scene.restarted.toSorted(), names.toSorted());
});

const REFUSALS: readonly (readonly [string, Workload, RegExp])[] = [
  [
    "stateful-set",
    { pod: { ownerReferences: [{ kind: "StatefulSet", controller: true }] } },
    /no Deployment runs the pods. Restart its clients/,
  ],
  ["no-selector", { selector: {} }, /no Deployment runs/],
  [
    "operator",
    { metadata: { ownerReferences: [{ kind: "Shop", name: "main", controller: true }] } },
    /Shop main controls the Deployment.* through their operator/,
  ],
  [
    "recreate",
    { spec: { strategy: { type: "Recreate" } } },
    /would stop all pods at once. Restart its clients/,
  ],
  [
    "one-unavailable",
    { spec: { strategy: { rollingUpdate: { maxUnavailable: 1 } } } },
    /would stop all pods/,
  ],
  [
    "no-surge",
    { spec: { strategy: { rollingUpdate: { maxSurge: 0, maxUnavailable: "25%" } } } },
    /would stop all pods/,
  ],
  ["no-ready-pod", { status: { readyReplicas: 0 } }, /has no ready pod. Repair/],
  ["paused", { spec: { paused: true } }, /is paused. Resume/],
  ["rolling-out", { status: { replicas: 2 } }, /a rollout is running. Repeat/],
  ["change-not-observed", { metadata: { generation: 2 } }, /a rollout is running/],
  ["terminating", { pod: { deletionTimestamp: "2026-01-01T00:00:00Z" } }, /a rollout is running/],
  ["no-grace-period", { podSpec: { terminationGracePeriodSeconds: 0 } }, /no time to shut down. Restart/],
];

test("reconnect refuses each Deployment whose restart is not safe, and restarts the others", async (t) => {
  const scene = await StandbyScene.open(t, ["cart", ...REFUSALS.map(([name]) => name)]);
  for (const [name, workload] of REFUSALS) Object.assign(scene.workloads.get(name)!, workload);
  await scene.failOverAndBack();
  const lines = REFUSALS.map(
    ([name, , reason]) => new RegExp(`^! No restart for .*shop/${name}[,:].*${reason.source}`, "m"),
  );
  await expectCommand(`${RECONNECT} --yes`, 1, ...lines, /may still be connected/);
  assert.deepEqual(scene.restarted, ["cart"]);
});

test("reconnect refuses the failover of an attached Service, and a service that shares its pods", async (t) => {
  const scene = await StandbyScene.open(t, ["cart", "admin"]);
  scene.workloads.get("admin")!.selector = { app: "cart" };
  await scene.failOverAndBack(["cart"]);
  await scene.scaleEast(0, ["admin"]);
  const shared = /No restart for shop\/cart: its pods also serve shop\/admin/;
  await expectCommand(
    `${RECONNECT} --yes`,
    1,
    /shop\/admin: a failover or a gradual return in east still uses west/,
    shared,
  );
  await expectCommand(`${RECONNECT} --service shop/cart --yes`, 1, shared);
  assert.deepEqual(scene.restarted, []);
});

test("reconnect refuses the failover of an attached Service whose failed pods are still listed", async (t) => {
  const scene = await StandbyScene.open(t, ["cart", "admin"]);
  const { east } = scene;
  scene.workloads.get("admin")!.selector = { app: "cart" };
  await scene.failOverAndBack(["cart"]);
  east.cluster.setPods(serviceName("shop", "admin"), [makeEndpoint("10.1.1.10", { node: "east-1" })]);
  const { attached, exports } = east.leader.daemon.kubernetes.controllers!;
  exports.nodes.setDown(new Set(["east-1"]));
  await east.pass(60);
  const ofRelease14 = attached.reports().map((report) => ({ ...report }));
  for (const report of ofRelease14) delete report.hasMoved;
  for (const changes of [{}, { attached: ofRelease14 }]) {
    scene.changes = changes;
    await expectCommand(`${RECONNECT} --yes`, 1, /shop\/admin: a failover .* in east still uses west/);
  }
  assert.deepEqual(scene.restarted, []);
});

test("reconnect refuses a service during its gradual return", async (t) => {
  const scene = await StandbyScene.open(t);
  scene.east.cluster.setRules(CART, { ...DEFAULT_RULES, tiers: [{ kind: "ownCluster" }] });
  for (const count of [6, 6, 0, 1]) await scene.scaleEast(count);
  await expectCommand(`${RECONNECT} --service shop/cart --yes`, 1, /gradual return in east still uses west/);
  await scene.scaleEast(6);
  await expectCommand(`${RECONNECT} --yes`, 0, SUCCESS);
  assert.deepEqual(scene.restarted, ["cart"]);
});

test("reconnect refuses a service whose new connections still go to the cluster", async (t) => {
  const scene = await StandbyScene.open(t);
  scene.changes = { attached: [] };
  await expectCommand(
    `${RECONNECT} --service shop/cart --yes`,
    1,
    /still go to west. Drain it in west first/,
  );
  await scene.scaleEast(0);
  await scene.drainWest();
  await expectCommand(`${RECONNECT} --yes`, 1, /west is the last resort of the clients in east/);
  assert.deepEqual(scene.restarted, []);
});

test("reconnect refuses a service with a primary", async (t) => {
  const scene = await StandbyScene.open(t);
  const annotations = { [TERM_ANNOTATION]: "1" };
  scene.east.api.edit(EXPORTS, CART, ({ metadata }) => Object.assign(metadata!, { annotations }));
  await scene.east.pass(60);
  await expectCommand(`${RECONNECT} --service shop/cart --yes`, 1, /it has a primary. .*promote a standby/);
  assert.deepEqual(scene.restarted, []);
});

test("reconnect refuses a failback that may not be written", async (t) => {
  const scene = await StandbyScene.open(t);
  await scene.failOverAndBack();
  scene.changes = {
    imports: [{ imported: scene.east.leader.daemon.table.get(CART)!, refusal: "a webhook" }],
  };
  await expectCommand(`${RECONNECT} --yes`, 1, /endpoints in east may be outdated/);
  assert.deepEqual(scene.restarted, []);
});

for (const [stuck, missing] of [
  ["oldPod", "the end of 1 old pod"],
  ["newPod", "the new pods"],
] as const)
  test(`reconnect stops if it waits too long for ${missing}, and a second run continues`, async (t) => {
    const scene = await StandbyScene.open(t, ["cart", "orders"]);
    scene.workloads.get("cart")!.stuck = stuck;
    await scene.failOverAndBack();
    const stopped = new RegExp(
      `^Stopped: --timeout has passed while waiting for ${missing} of shop/cart`,
      "m",
    );
    await expectCommand(`${RECONNECT} --yes --timeout 1s`, 1, stopped);
    assert.deepEqual(scene.restarted, ["cart"]);
    scene.workloads.get("cart")!.stuck = undefined;
    await expectCommand(`${RECONNECT} --yes`, 0, SUCCESS);
    assert.deepEqual(scene.restarted, ["cart", "orders"]);
  });

test("reconnect reports no success if the new pods of its last Deployment are not available", async (t) => {
  const scene = await StandbyScene.open(t, ["cart", "orders"]);
  scene.workloads.get("orders")!.stuck = "newPod";
  await scene.failOverAndBack();
  // Each wait times out after its first read.
  t.mock.method(Session.prototype, "poll", (read: () => Promise<unknown>) => read());
  const output = await expectCommand(`${RECONNECT} --yes`, 1, /^Stopped: .* the new pods of shop\/orders/m);
  assert.doesNotMatch(output, SUCCESS);
  assert.deepEqual(scene.restarted, ["cart", "orders"]);
});

test("reconnect lists a Deployment as restarted although its rollout has timed out", async (t) => {
  const scene = await StandbyScene.open(t, ["cart", "orders"]);
  scene.workloads.get("cart")!.stuck = "newPod";
  await scene.failOverAndBack();
  t.mock.method(Session.prototype, "poll", (read: () => Promise<unknown>) => read());
  await expectCommand(
    `${RECONNECT} --yes -o json`,
    1,
    /"restarted":\s*\[\s*"shop\/cart"\s*\]/,
    /"remaining":\s*\[\s*"shop\/orders"\s*\]/,
  );
});

test("reconnect stops at a failover that begins during a restart", async (t) => {
  const scene = await StandbyScene.open(t, ["cart", "orders"]);
  await scene.failOverAndBack();
  await scene.scaleEast(0, ["orders"]);
  const failedOver = scene.east.leader.daemon.kubernetes.controllers!.attached.reports();
  await scene.scaleEast(1, ["orders"]);
  scene.onStatus = () => {
    if (scene.restarted.length > 0) scene.changes = { attached: failedOver };
  };
  await expectCommand(
    `${RECONNECT} --yes`,
    1,
    /^Stopped: the traffic of shop\/orders has changed: a failover/m,
  );
  assert.deepEqual(scene.restarted, ["cart"]);
});

test("reconnect also stops at a new failover of a service that it would not restart", async (t) => {
  const scene = await StandbyScene.open(t, ["cart", "orders", "search"]);
  await scene.failOverAndBack(["cart", "orders"]);
  const patch = Reflect.get(ObjectApi.prototype, "patch");
  t.mock.method(
    ObjectApi.prototype,
    "patch",
    async function (this: ObjectApi, ...args: Parameters<typeof patch>) {
      await scene.scaleEast(0, ["search"]);
      return patch.apply(this, args);
    },
  );
  await expectCommand(
    `${RECONNECT} --yes`,
    1,
    /^Stopped: the traffic of shop\/search has changed: a failover/m,
  );
  assert.deepEqual(scene.restarted, ["cart"]);
});

test("reconnect stops at a failover to the next pods that it would restart, before the history has it", async (t) => {
  const scene = await StandbyScene.open(t, ["cart", "orders", "search"]);
  scene.workloads.get("search")!.selector = { app: "orders" };
  const { attached } = scene.east.leader.daemon.kubernetes.controllers!;
  await scene.failOverAndBack(["cart", "orders"]);
  const failedOver = attached.reports().map((each) => ({
    ...each,
    ...(each.service === "shop/search" && { hasMoved: true, shares: [{ cluster: WEST, percent: 100 }] }),
  }));
  scene.onStatus = () => {
    if (scene.restarted.length > 0) scene.changes = { attached: failedOver };
  };
  await expectCommand(
    `${RECONNECT} --yes`,
    1,
    /^Stopped: the traffic of shop\/search has changed: a failover/m,
  );
  assert.deepEqual(scene.restarted, ["cart"]);
});

test("reconnect continues after a Deployment that the user may not change", async (t) => {
  const scene = await StandbyScene.open(t, ["cart", "orders"]);
  await scene.failOverAndBack();
  scene.workloads.get("cart")!.stuck = "oldPod";
  scene.api.answer(/PATCH \S+\/deployments\/cart /, FORBIDDEN);
  await expectCommand(
    `${RECONNECT} --yes`,
    1,
    /No restart for Deployment shop\/cart: .*403/,
    /Restarted shop\/orders/,
  );
});

test("reconnect names the members that it has not asked", async (t) => {
  const scene = await StandbyScene.open(t);
  scene.changes = {
    members: [...facts().members.filter(({ self }) => self), member("west"), member("north")],
  };
  await expectCommand(RECONNECT, 0, SUCCESS, /^Not confirmed in north/m);
});

test("reconnect refuses wrong names, and gives a user without access to the daemon the steps for kubectl", async (t) => {
  const { api } = await StandbyScene.open(t);
  await expectCommand("reconnect west --context east", 3, /Add the context of west/, /--contexts east,west/);
  await expectCommand("reconnect wset --contexts east,west", 3, /wset.*west/);
  await expectCommand(`${RECONNECT} --service shop/crat`, 3, /west does not export shop\/crat/);
  await expectCommand(`${RECONNECT} -n bank`, 3, /exports no service of namespace bank/);
  await expectCommand(`${RECONNECT} -n bank --service shop/cart`, 3, /is not in --namespace bank/);
  api.answer("/causeway-system/pods ", FORBIDDEN);
  await expectCommand(
    `${RECONNECT} --service shop/cart`,
    3,
    /^ +OLD_PODS=\$\(kubectl --context west -n shop get pods -l app=cart -o name\)$/m,
    /^ +kubectl --context west -n shop rollout restart deployment cart$/m,
  );
});
