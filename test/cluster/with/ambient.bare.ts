/**
 * The tests run in order, with a real istiod in east. Both clusters export `orders` with `publishNotReadyAddresses`. Only west has
 * its port 5672, for TCP and UDP. In east, `orders` and `basket`, which has no selector, are attached to the import.
 */
import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import type { Explanation } from "../../../src/resolve/report/explain/explain.ts";
import { Shell } from "../install/user.ts";
import { log } from "../log.ts";
import { buildProgram } from "../programs/build.ts";
import { openClusters, type TestCluster } from "../support/test-cluster.ts";
import { installBesideIstio, startIstiod } from "./istiod.ts";
import { statusOf, untilPasses } from "./pages.ts";
import { ztunnelEndpoints } from "./ztunnel.ts";

const HTTP = { name: "http", port: 80, targetPort: "http" };
const QUEUE = { name: "tcp-queue", port: 5672, targetPort: 8080 };
const ATTACH = { "causeway.dev/attach": "orders", "causeway.dev/attach-mode": "local-first" };

const { clusters } = openClusters();
const [east, west] = [clusters[0]!, clusters[1]!];
const shell = new Shell();
const program = await buildProgram("istiod", undefined, log, new AbortController().signal);
let istiod: AsyncDisposable | undefined;

before(async () => {
  await installBesideIstio(shell, east, west);
  await shell.run("kubectl apply -f deploy/examples/orders.yaml", east);
  await east.kubectl.ok("label namespace default istio.io/dataplane-mode=ambient");
  const spec = { publishNotReadyAddresses: true, ports: [HTTP] };
  await patchOrders(west, {
    spec: { ...spec, ports: [HTTP, QUEUE, { ...QUEUE, name: "udp-queue", protocol: "UDP" }] },
  });
  await patchOrders(east, { metadata: { annotations: ATTACH }, spec });
  const basket = {
    apiVersion: "v1",
    kind: "Service",
    metadata: { name: "basket", annotations: ATTACH },
    spec,
  };
  await east.create("/api/v1/namespaces/shop/services", basket);
  for (const each of [west, east]) await each.export("shop", "orders");
  istiod = await startIstiod(program, east, { PILOT_ENABLE_AMBIENT: "true" });
});
after(() => istiod?.[Symbol.asyncDispose]());

async function patchOrders({ kubectl }: TestCluster, patch: object): Promise<void> {
  await kubectl.ok("-n shop patch service orders --type merge -p", [JSON.stringify(patch)]);
}

/** Waits until `explain` names the pods of these clusters for a port, and ztunnel would use exactly those. */
function expectExplained(
  name: string,
  port: typeof HTTP | typeof QUEUE,
  ...owners: readonly TestCluster[]
): Promise<void> {
  return untilPasses(`ztunnel to agree with explain at port ${port.port} of ${name}`, async () => {
    const output = await shell.run(`causeway explain shop/${name} -o json || [ $? -lt 3 ]`, east);
    const [{ explanation }] = (JSON.parse(output) as { clusters: [{ explanation: Explanation }] }).clusters;
    const shares = explanation.places.find(({ ports }) => ports.includes(port.name))?.shares ?? [];
    const used = shares.flatMap(({ cluster, reachedPercent }) => (reachedPercent > 0 ? cluster : []));
    const named = explanation.clusters
      .flatMap(({ cluster, endpoints }) => (used.includes(cluster) ? endpoints : []))
      .flatMap(({ address, decision }) => (decision === "chosen" ? `${address}:8080` : []))
      .sort();
    assert.deepEqual(named, await podsOf(...owners));
    assert.deepEqual(await ztunnelEndpoints(east, explanation.ips[0]!, port.port), named);
  });
}

async function podsOf(...owners: readonly TestCluster[]): Promise<readonly string[]> {
  const pods = await Promise.all(owners.map((each) => each.pods("shop", "app.kubernetes.io/name=orders")));
  return pods
    .flat()
    .map(({ status }) => `${status?.podIPs?.[0]?.ip}:8080`)
    .sort();
}

async function expectHttpAt(owner: TestCluster): Promise<void> {
  for (const name of ["orders", "basket"]) await expectExplained(name, HTTP, owner);
}

test("at rest, ztunnel sends each port only to the clusters that export it", async () => {
  await expectExplained("orders", HTTP, east, west);
  await expectExplained("orders", QUEUE, west);
  assert.match(await shell.run("causeway status || [ $? -lt 3 ]", east), /Istio's ambient mode/);
});

test("with a policy, ztunnel does not use the reserve", async () => {
  await shell.run("sed s/cart/orders/ deploy/examples/cart-failover.yaml | kubectl apply -f -", east);
  await untilPasses("the selector of the derived Service", async () => {
    const derived = await east.kubectl.ok("-n shop get services -l causeway.dev/managed-by -o yaml");
    assert.match(derived, /publishNotReadyAddresses: true/);
  });
  await expectHttpAt(east);
  await expectExplained("orders", QUEUE, west);
});

test("status warns while a numeric targetPort makes ztunnel use endpoints of another port", async () => {
  for (const targetPort of [8080, "http"]) {
    const isNumeric = typeof targetPort === "number";
    await patchOrders(east, { spec: { ports: [{ ...HTTP, targetPort }] } });
    await untilPasses(`the effect of targetPort ${targetPort}`, async () => {
      const { problems, imports } = await statusOf(shell, east);
      assert.equal(
        problems.some(({ code }) => code === "NumericTargetPort"),
        isNumeric,
      );
      const expected = await (isNumeric ? podsOf(east, west) : podsOf(east));
      assert.deepEqual(await ztunnelEndpoints(east, imports[0]!.ips[0]!, HTTP.port), expected);
    });
  }
});

test("in a drain, ztunnel does not use the drained cluster", async (t) => {
  await east.kubectl.ok('patch csm east --type merge -p {"spec":{"drain":{"reason":"test"}}}');
  t.after(() => east.kubectl.ok('patch csm east --type merge -p {"spec":{"drain":null}}'));
  await expectHttpAt(west);
});

test("after a promotion, ztunnel does not use the old primary", async () => {
  for (const primary of [west, east]) {
    await shell.run(
      `causeway promote shop/orders --to ${primary.id} --contexts east,west --force || [ $? -lt 3 ]`,
    );
    await expectHttpAt(primary);
  }
  const attached = await east.kubectl.ok("-n shop get service orders -o jsonpath={.spec.clusterIP}");
  await untilPasses("the attached Service to have only its own pods", async () =>
    assert.deepEqual(await ztunnelEndpoints(east, attached, HTTP.port), await podsOf(east)),
  );
});
