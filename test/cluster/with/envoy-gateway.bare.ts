/**
 * Tests the manual's page on gateways with a real Envoy Gateway. Both clusters export `cart`, and the Gateway and the client are in east.
 * Each step depends on the steps before it.
 */
import assert from "node:assert/strict";
import { join } from "node:path";
import { apply } from "../gitops/cluster-steps.ts";
import { IMAGE } from "../harness/images.ts";
import { Shell } from "../install/user.ts";
import { unplug } from "../support/packets.ts";
import { openClusters, type TestCluster } from "../support/test-cluster.ts";
import { PORTS } from "./envoy/ports.ts";
import { Requests } from "./envoy/requests.ts";
import { installEnvoyGateway } from "./envoy-gateway.ts";
import { RECIPE, SPLIT, WEST_SERVICE } from "./gateway-page.ts";
import { step, untilPasses } from "./pages.ts";

const FLOW = "gateway";
const SAMPLE_SIZE = 400;
const PREFER_WEST = { mode: "ActivePassive", tiers: [{ type: "Clusters", clusters: ["west"] }] };
const CART_PODS = { "app.kubernetes.io/name": "cart" };

const { clusters } = openClusters();
const [east, west] = [clusters[0]!, clusters[1]!];
const shell = new Shell();
let gatewayUrl: string;

async function applyYaml(input: string): Promise<void> {
  await east.kubectl.ok("apply -f -", [], { input });
}

async function setPolicy(fields: object): Promise<void> {
  const patch = [{ op: "replace", path: "/spec", value: { targetRef: { name: "cart" }, ...fields } }];
  await east.kubectl.ok("-n shop patch failoverpolicy cart --type json -p", [JSON.stringify(patch)]);
}

async function setBackends(backendRefs: readonly object[]): Promise<void> {
  const patch = { spec: { rules: [{ backendRefs }] } };
  await east.kubectl.ok("-n shop patch httproute cart --type merge -p", [JSON.stringify(patch)]);
}

async function scaleEast(replicas: number): Promise<void> {
  await east.kubectl.ok(`-n shop scale deployment cart --replicas=${replicas}`);
}

/** Deploys and exports the manual's example Service `cart`. Its pods respond with the id of their cluster. */
async function exportCart(cluster: TestCluster): Promise<void> {
  const container = {
    name: "cart",
    command: [process.execPath, join(import.meta.dirname, "envoy/server-process.ts")],
    args: [cluster.id],
  };
  const patch = JSON.stringify({ spec: { template: { spec: { containers: [container] } } } });
  await shell.run(
    `kubectl apply -f deploy/examples/namespace.yaml -f deploy/examples/cart.yaml
    kubectl -n shop patch deployment cart -p '${patch}'
    kubectl -n shop rollout status deployment cart
    kubectl apply -f deploy/examples/cart-export.yaml`,
    cluster,
  );
}

function startRequests(): Requests {
  return new Requests(east, { client: { [FLOW]: { kind: "openHttp1", url: gatewayUrl } } });
}

/** Sends `SAMPLE_SIZE` requests through the Gateway, and counts the responses of each cluster. Failed requests are not counted. */
async function sampleResponses(): Promise<{ readonly east: number; readonly west: number }> {
  const curl = `curl -s --parallel --parallel-immediate --max-time 3 '${gatewayUrl}[1-${SAMPLE_SIZE}]'`;
  const bodies = await east.exec("shop", "client", curl);
  return { east: bodies.match(/east/g)?.length ?? 0, west: bodies.match(/west/g)?.length ?? 0 };
}

/** Asserts that `count` is about 10 % of a sample. Envoy chooses backends at random, so callers must retry if this fails. */
function assertTenPercent(count: number): void {
  assert.ok(Math.abs(count / SAMPLE_SIZE - 0.1) <= 0.03, `${count} of ${SAMPLE_SIZE} requests`);
}

/** Removes the pods of east, and asserts that requests fail instead of reaching west. Then brings the pods back. */
async function expectNoFailover(requests: Requests): Promise<void> {
  const sinceMs = await requests.untilServedBy(east);
  await scaleEast(0);
  await requests.untilFailing();
  assert.ok(!requests.clustersSince(sinceMs, FLOW).includes(west.id), "west has responded");
  assert.deepEqual(await sampleResponses(), { east: 0, west: 0 });
  await scaleEast(2);
  await requests.untilServedBy(east);
}

/** Returns the output of `check` for the services of east, followed by its exit status. */
function checkServices(): Promise<string> {
  return shell.run("causeway check --context east --only services || echo exit status $?");
}

step("with the recipe, requests go to the local pods", async () => {
  await Promise.all(clusters.map((each) => shell.run(`causeway install --image ${IMAGE}`, each)));
  await shell.run("causeway join --contexts east,west");
  await Promise.all(clusters.map(exportCart));
  const metadata = { name: "client", namespace: "shop" };
  const spec = { containers: [{ name: "app", image: "app", command: ["sleep", "infinity"] }] };
  await apply(east, [{ apiVersion: "v1", kind: "Pod", metadata, spec }]);
  gatewayUrl = await installEnvoyGateway(shell, east);
  await applyYaml(RECIPE);
  await untilPasses("responses of east", async () =>
    assert.deepEqual(await sampleResponses(), { east: SAMPLE_SIZE, west: 0 }),
  );
  assert.doesNotMatch(await checkServices(), /GatewayRoute/);
});

step("requests follow a drain and its end, and none fails", async () => {
  using requests = startRequests();
  const sinceMs = await requests.untilServedBy(east);
  await untilPasses("the drain", () => shell.run("causeway drain east --contexts east,west"));
  await requests.untilServedBy(west);
  await shell.run("causeway undrain east --contexts east,west");
  await requests.untilServedBy(east);
  requests.assertNoFailure(sinceMs);
});

step("requests fail over when the local pods are gone, and fail back with them", async (t) => {
  using requests = startRequests();
  const sinceMs = await requests.untilServedBy(east);
  await scaleEast(0);
  await requests.untilServedBy(west);
  t.diagnostic(requests.describeMove(sinceMs, west));
  await scaleEast(2);
  await requests.untilServedBy(east);
});

step("requests leave a lost cluster, and return to it", async (t) => {
  await setPolicy(PREFER_WEST);
  using requests = startRequests();
  const sinceMs = await requests.untilServedBy(west);
  {
    await using _off = await unplug(west.facts.nodes);
    await requests.untilServedBy(east);
    t.diagnostic(requests.describeMove(sinceMs, east));
  }
  await requests.untilServedBy(west);
});

step("a cluster that `after: Nothing` excludes gets no request while no pod is ready", async () => {
  using requests = startRequests();
  await requests.untilServedBy(west);
  await setPolicy({ tiers: [{ type: "OwnCluster" }], after: "Nothing" });
  await expectNoFailover(requests);
});

step("a standby gets no request while the primary has no pods", async () => {
  await setPolicy(PREFER_WEST);
  using requests = startRequests();
  await requests.untilServedBy(west);
  await shell.run("causeway promote shop/cart --to east --contexts east,west");
  await expectNoFailover(requests);
  await shell.run("causeway promote shop/cart --clear --contexts east,west");
  await requests.untilServedBy(west);
  await setPolicy({});
  await requests.untilServedBy(east);
});

step("a route to the ServiceImport fails, and check names the recipe", async () => {
  using requests = startRequests();
  await requests.untilServedBy(east);
  await setBackends([{ group: "multicluster.x-k8s.io", kind: "ServiceImport", name: "cart", port: 80 }]);
  await requests.untilFailing();
  await untilPasses("the warning", async () =>
    assert.match(await checkServices(), /GatewayRoute.*causeway docs gateways.*exit status 1/s),
  );
});

step("with the split by weights, west gets 10 % of the requests", async () => {
  await applyYaml(`${WEST_SERVICE}---\n${SPLIT}`);
  await untilPasses("the split", async () => {
    const responses = await sampleResponses();
    assert.equal(responses.east + responses.west, SAMPLE_SIZE);
    assertTenPercent(responses.west);
  });
});

step("drain refuses to drain west while cart-west exists", async () => {
  await assert.rejects(shell.run("causeway drain west --contexts east,west 1>&2"), /cart-west.*--force/s);
});

step("the share of cart-west stays with a lost west", async () => {
  // With this policy, all requests go to west, whichever backend the route chooses. A later response from east then proves a failover.
  await setPolicy(PREFER_WEST);
  await untilPasses("responses of only west", async () =>
    assert.deepEqual(await sampleResponses(), { east: 0, west: SAMPLE_SIZE }),
  );
  await using _off = await unplug(west.facts.nodes);
  await untilPasses("only the share of cart-west to fail", async () => {
    const responses = await sampleResponses();
    assert.equal(responses.west, 0);
    assertTenPercent(SAMPLE_SIZE - responses.east);
  });
});

step("west gets no request if the route lists cart-west last", async () => {
  await setPolicy({});
  await untilPasses("west to get its share again", async () =>
    assertTenPercent((await sampleResponses()).west),
  );
  await setBackends([
    { name: "cart-all", port: 80, weight: 90 },
    { name: "cart-west", port: 80, weight: 10 },
  ]);
  await untilPasses("responses of only east", async () =>
    assert.deepEqual(await sampleResponses(), { east: SAMPLE_SIZE, west: 0 }),
  );
});

step("the recipe also fails over for a headless import", async () => {
  const metadata = { name: "stock", namespace: "shop" };
  const ports = [{ name: "http", port: 80, targetPort: PORTS.application }];
  for (const each of clusters)
    await apply(each, [
      {
        apiVersion: "v1",
        kind: "Service",
        metadata,
        spec: { clusterIP: "None", selector: CART_PODS, ports },
      },
      { apiVersion: "multicluster.x-k8s.io/v1beta1", kind: "ServiceExport", metadata },
    ]);
  using requests = startRequests();
  await east.kubectl.ok("-n shop delete httproute cart");
  await requests.untilFailing();
  await applyYaml(RECIPE.replaceAll("cart", "stock"));
  await requests.untilServedBy(east);
  await scaleEast(0);
  await requests.untilServedBy(west);
});
