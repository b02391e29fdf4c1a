import assert from "node:assert/strict";
import { before, describe, test } from "node:test";
import { IMAGE } from "../harness/images.ts";
import { Shell, WAIT } from "../install/user.ts";
import { openClusters, type TestCluster } from "../support/test-cluster.ts";
import { isOf } from "../support/traffic.ts";
import { waitFor } from "../wait.ts";

const { clusters } = openClusters();
const clusterOf = (id: string): TestCluster => clusters.find((each) => each.id === id)!;
const [east, west, north] = [clusterOf("east"), clusterOf("west"), clusterOf("north.us")];
const shell = new Shell();
const CONTEXTS = "--contexts east,west,north.us";
const CONNECTIONS = 10;

function setPolicy(after: "Nothing" | "Rest"): Promise<string> {
  const policy = JSON.stringify({
    apiVersion: "causeway.dev/v1alpha1",
    kind: "FailoverPolicy",
    metadata: { name: "cart" },
    spec: { targetRef: { name: "cart" }, after },
  });
  return shell.run(`echo '${policy}' | kubectl -n shop apply -f -`, west);
}

function scale(cluster: TestCluster, replicas: number): Promise<string> {
  return cluster.kubectl.ok(`-n shop scale deployment cart --replicas=${replicas}`);
}

/** Connects from a pod in west until all connections of a round end at `expected`. None may end at `forbidden`. */
async function expectTraffic(expected: string, forbidden?: string): Promise<void> {
  const seen = new Set<string>();
  const connect = async (): Promise<string> => {
    const response = await west.exec(
      "shop",
      "client",
      "nc -w 2 cart.shop.svc.clusterset.local 80 < /dev/null; echo done",
    );
    assert.match(response, /done/, "the client has not run");
    const address = /pod ip (\S+)/.exec(response)?.[1];
    return address === undefined ? "nowhere" : clusters.find((each) => isOf(each, address))!.id;
  };
  const round = async (): Promise<true> => {
    for (let count = 0; count < CONNECTIONS; count += 1) {
      const reached = await connect();
      seen.add(reached);
      assert.equal(reached, expected);
    }
    return true;
  };
  await waitFor(`all traffic to go to ${expected}`, round, WAIT);
  if (forbidden !== undefined) assert.ok(!seen.has(forbidden), `a connection went to ${forbidden}`);
}

describe("two regions that both have a zone 0", { skip: clusters.length < 3 && "needs --clusters 3" }, () => {
  before(async () => {
    for (const each of clusters)
      await shell.run("kubectl apply -f deploy/examples/namespace.yaml -f deploy/examples/cart.yaml", each);
  });

  test("install and status show the location from the nodes", async (t) => {
    const run = async (command: string): Promise<string> => {
      const output = await shell.run(`kubectl causeway ${command} 2>&1`);
      t.diagnostic(`$ kubectl causeway ${command}\n${output}`);
      return output;
    };
    const installed = await Promise.all(
      [east, west, north].map(({ id }) => run(`install --context ${id} --cluster-id ${id} --image ${IMAGE}`)),
    );
    await run(`join ${CONTEXTS}`);
    for (const each of clusters) await shell.run("kubectl apply -f deploy/examples/cart-export.yaml", each);
    await waitFor(
      "all three exports",
      async () => (await west.serviceImport("shop", "cart"))?.status?.clusters?.[2],
      WAIT,
    );
    for (const output of [installed.join(""), await run(`status ${CONTEXTS} --wait -o wide`)])
      assert.deepEqual(output.match(/region \w+ \(.*/g), [
        "region eu (node labels), zones eu-a, eu-b (node labels)",
        "region eu (node labels), zone 0 (node labels)",
        "region us (node labels), zone 0 (node labels)",
      ]);
  });

  test("a client fails over within its region", async () => {
    await setPolicy("Nothing");
    await west.kubectl.ok("-n shop run client --image=client");
    await expectTraffic("west");
    await scale(west, 0);
    await expectTraffic("east", north.id);
  });

  test("a client does not leave its region until the policy allows it", async () => {
    await scale(east, 0);
    await expectTraffic("nowhere", north.id);
    await west.kubectl.ok("-n shop wait serviceimport cart --for=condition=EndpointsAvailable=False");
    await expectTraffic("nowhere", north.id);
    await setPolicy("Rest");
    await expectTraffic(north.id);
  });
});
