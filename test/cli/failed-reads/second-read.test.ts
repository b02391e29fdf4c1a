/** If the short form of the status arrives and a later read fails, the commands keep what they have found. */
import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { DaemonClient } from "../../../src/cli/common/daemon-client.ts";
import { EAST, WEST } from "../../resolve/builders.ts";
import { expectCommand } from "../common/expect-command.ts";
import { SceneClusters } from "../common/scene-clusters.ts";

const BOTH = "--contexts=east,west";
const PODS = { east: "RR", west: "RR" };
const CART = { name: "shop/cart", scene: { pods: PODS }, traits: ["outsideName"] } as const;
const NOT_COMPARED = /its imports were not compared with other clusters: .*connection reset/;

function failInEast(t: TestContext, pattern: RegExp): void {
  const get = Reflect.get(DaemonClient.prototype, "get");
  t.mock.method(
    DaemonClient.prototype,
    "get",
    function (this: DaemonClient, ...args: Parameters<typeof get>) {
      const fails = this.context === EAST && pattern.test(args[0]);
      return fails ? Promise.reject(new Error("connection reset")) : get.apply(this, args);
    },
  );
}

test("status and check keep the problems of a cluster whose groups cannot be read", async (t) => {
  const clusters = await SceneClusters.open(t);
  const broken = { name: "shop/orders", scene: { pods: { east: "UU", west: "UU" } } };
  clusters.setServices(EAST, [CART, broken]);
  clusters.setServices(WEST, [{ ...CART, scene: { pods: PODS, policy: "westFirst" } }]);
  failInEast(t, /summary=groups/);
  await expectCommand(`status ${BOTH}`, 2, /shop\/orders/, NOT_COMPARED);
  const output = await expectCommand(`check --only=services,dns ${BOTH}`, 2, /shop\/orders/, NOT_COMPARED);
  assert.doesNotMatch(output, /OutsideAnswers/);

  clusters.setServices(EAST, [CART]);
  await expectCommand(`status -o json ${BOTH}`, 3, /"notCompared": "connection reset"/);
  await expectCommand(`check --only=services ${BOTH}`, 3, NOT_COMPARED);
});

test("check keeps a critical finding of the cluster's DNS if the services cannot be read", async (t) => {
  const clusters = await SceneClusters.open(t);
  clusters.setServices(EAST, [CART]);
  const Corefile =
    ".:53 {\n kubernetes cluster.local\n reload\n}\ncart.shop.svc.clusterset.local:53 {\n forward . 192.0.2.7\n}\n";
  clusters.api.answer("/configmaps/coredns ", {
    metadata: { namespace: "kube-system", name: "coredns" },
    data: { Corefile },
  });
  failInEast(t, /detailsFor=$/);
  await expectCommand(
    "check --only=dns --context=east",
    2,
    /CoreDNS does not forward/,
    /NotChecked: the DNS settings were not compared with the services: connection reset/,
  );
});
