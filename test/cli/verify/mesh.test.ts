import assert from "node:assert/strict";
import { test } from "node:test";
import { expectCommand } from "../common/expect-command.ts";
import { readyPod } from "../common/fake-cluster.ts";
import { DEAD, serviceImport, shopWith, VERIFY } from "./fake-test-pods.ts";

const POD = readyPod("probe");
const TEST_POD = "/pods/causeway-verify-";

/** The pod in west is dead, and a proxy accepts all connections. */
function shopBehindProxy(): ReturnType<typeof shopWith> {
  return shopWith({ addresses: [DEAD] }, async () => "connected");
}

for (const [mesh, sign, path, object] of [
  [
    "Istio's ambient mode",
    "the namespace's label",
    "/namespaces/shop ",
    { metadata: { labels: { "istio.io/dataplane-mode": "ambient" } } },
  ],
  [
    "Istio's ambient mode",
    "the pod's annotation",
    TEST_POD,
    { ...POD, metadata: { ...POD.metadata, annotations: { "ambient.istio.io/redirection": "enabled" } } },
  ],
  [
    "Linkerd",
    "its container",
    TEST_POD,
    { ...POD, spec: { ...POD.spec, initContainers: [{ name: "linkerd-proxy" }] } },
  ],
] as const)
  test(`verify -n passes no connection in ${mesh}, which it finds by ${sign}`, async () => {
    await using cluster = await shopBehindProxy();
    cluster.answer(path, object);
    const output = await expectCommand(VERIFY, 1, /- east to shop\/cart +not tested/, /0 passed/);
    assert.ok(output.includes(`Namespace shop uses ${mesh} in east`), output);
  });

test("verify -n finds an unknown proxy by a closed port", async () => {
  await using _ = await shopBehindProxy();
  await expectCommand(
    VERIFY,
    1,
    /not tested: a proxy accepts every connection to east, west/,
    /only a request shows/,
  );
});

test("verify -n fails behind a proxy if the ServiceImport reports an outage", async () => {
  await using cluster = await shopBehindProxy();
  const conditions = [{ type: "EndpointsAvailable", status: "False", message: "No endpoint responds" }];
  cluster.answer("/serviceimports", { items: [{ ...serviceImport("cart"), status: { conditions } }] });
  await expectCommand(`${VERIFY} --timeout 2s`, 2, /✗ east to shop\/cart +No endpoint responds/);
});
