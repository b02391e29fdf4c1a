import assert from "node:assert/strict";
import { test } from "node:test";
import { Kubectl } from "../../../src/cli/kubectl.ts";
import { findRestarts } from "../../../src/cli/move-traffic/restartable-deployments.ts";
import { serviceName } from "../../../src/model/names.ts";
import { fakeCluster } from "../common/fake-cluster.ts";

function service(name: string, selector: object = { app: name }): object {
  return { metadata: { namespace: "shop", name }, spec: { selector } };
}

function deployment(name: string, spec: object = {}, ofPod: object = {}): object {
  const template = { metadata: { labels: { app: name } }, spec: ofPod };
  return { metadata: { namespace: "shop", name }, spec: { ...spec, template } };
}

test("findRestarts names only the Deployments whose restart interrupts no service", async () => {
  await using cluster = await fakeCluster({});
  await using kubectl = new Kubectl("east");
  const names = ["cart", "single", "abrupt", "paused", "reader", "stateful"];
  const services = [
    ...names.map((name) => service(name)),
    service("manual", {}),
    service("writer", { app: "reader" }),
  ];
  cluster.answer("/namespaces/shop/services", { items: services });
  cluster.answer("/namespaces/shop/deployments", {
    items: [
      deployment("cart", { replicas: 2, strategy: { rollingUpdate: { maxUnavailable: "25%" } } }),
      deployment("single", { strategy: { rollingUpdate: { maxUnavailable: 1 } } }),
      deployment("abrupt", {}, { terminationGracePeriodSeconds: 0 }),
      deployment("paused", { paused: true }),
      deployment("reader"),
      deployment("private"),
    ],
  });
  const moved = [...names, "manual"].map((name) => serviceName("shop", name));
  const { deployments, others } = await findRestarts(kubectl, moved, async (sharing) =>
    sharing.filter((each) => each === serviceName("shop", "writer")),
  );
  assert.deepEqual(deployments, ["shop/cart"]);
  assert.deepEqual(
    others.map((each) => each.service),
    moved.slice(1),
  );
});
