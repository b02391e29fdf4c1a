/** Follows deploy/with/fleet/README.md with Fleet's own controllers. Each test continues with the state of the one before. */
import assert from "node:assert/strict";
import { after, before, describe, type TestContext } from "node:test";
import { createNamespace } from "../failures/staged/pods.ts";
import { Shell, WAIT } from "../install/user.ts";
import { openClusters, type TestCluster } from "../support/test-cluster.ts";
import { Client } from "../truth/client.ts";
import { waitFor } from "../wait.ts";
import { expectResponse, startClient, statusOf, step, untilPasses } from "../with/pages.ts";
import { apply, MEMBERS, startOnNode, waitForField } from "./cluster-steps.ts";
import { FLEET, installFleet } from "./fleet.ts";
import { Repository } from "./repository.ts";

/** A busy machine may delay a response. */
const CLIENT_TIMEOUT_SECONDS = 5;

const { clusters } = openClusters();
const [east, west] = [clusters[0]!, clusters[1]!];
const shell = new Shell();
const gitHost = new URL(east.facts.internalApiUrl).hostname;
const repository = new Repository(shell, "fleet", `git://${gitHost}/origin.git`);
const parts = new AsyncDisposableStack();

function label(clusterNames: string, labels: string): Promise<string> {
  return east.kubectl.ok(
    `-n fleet-default label --overwrite clusters.fleet.cattle.io ${clusterNames} ${labels}`,
  );
}

/** Waits until Fleet reports that a bundle of the newest commit is ready in this many clusters. */
async function untilReady(bundle: string, clusterCount: number): Promise<void> {
  const commit = (await repository.run("git rev-parse HEAD")).trim();
  const path = `${FLEET}/bundles/${bundle}`;
  await waitForField(east, path, "metadata.labels", new RegExp(commit));
  await waitForField(
    east,
    path,
    "status.display.readyClusters",
    new RegExp(`"${clusterCount}/${clusterCount}"`),
  );
}

/** Waits until the daemons of a cluster run with this zone, and the earlier pods have ended. */
async function untilZone(cluster: TestCluster, zone: string): Promise<void> {
  const hasZone = async () => (await statusOf(shell, cluster)).self.zone === zone || undefined;
  await waitFor(`zone ${zone} in ${cluster.id}`, hasZone, WAIT);
  await shell.run("kubectl -n causeway-system rollout status deployment causeway", cluster);
}

function untilPodCount(cluster: TestCluster, count: number): Promise<unknown> {
  const hasCount = async () =>
    (await cluster.pods("shop", "app.kubernetes.io/name=orders")).length === count || undefined;
  return waitFor(`${count} pods in ${cluster.id}`, hasCount, WAIT);
}

/** On a busy machine, the chart's hook can exceed Fleet's 30 s. Fleet would try again minutes later, but a new agent does so at once. */
async function untilRemoved(t: TestContext, { kubectl }: TestCluster): Promise<void> {
  const untilNone = (what: string, query: string) =>
    untilPasses(what, async () => assert.equal(await kubectl.ok(`-n causeway-system get ${query}`), ""));
  await untilNone("the end of the hook", "jobs -o jsonpath={..status.active}");
  const log = await kubectl.ok("-n cattle-fleet-system logs deployment/fleet-agent");
  if (log.includes("failed to delete release")) {
    t.diagnostic("the hook has exceeded Fleet's time limit");
    await kubectl.ok("-n cattle-fleet-system delete pods -l app=fleet-agent --wait=false");
  }
  await untilNone("the removal of the daemon", "deployments,services -o name");
}

describe("Fleet", { skip: east.facts.nodes[0]!.pidFile === undefined && "needs real nodes" }, () => {
  let client: Client;
  before(async () => {
    await repository.create();
    const flags = [`--listen=${gitHost}`, `--base-path=${shell.folder}`, "--export-all"];
    parts.use(startOnNode(east, "git", ["git", "daemon", ...flags, repository.origin]));
    await installFleet(east, clusters);
  });
  after(() => parts.disposeAsync());

  step("the page installs and joins the clusters, with values from their labels", async () => {
    await label("east", "topology.kubernetes.io/region=01");
    await label("east west", "causeway.dev/network=vpc-a");
    await repository.follow("Install");
    for (const bundle of ["causeway-crds", "causeway"]) await untilReady(bundle, 2);
    await repository.follow("Join");
    await waitForField(east, `${MEMBERS}/west`, "status.verdict", /connected/);
    assert.partialDeepStrictEqual((await statusOf(shell, east)).self, { cluster: "east", region: "01" });
    assert.match(
      await east.kubectl.ok("-n causeway-system get configmap causeway -o yaml"),
      /network: vpc-a/,
    );
  });

  step("a pod reaches a service that Fleet exports in the other cluster", async () => {
    for (const cluster of clusters) await createNamespace(cluster, "shop");
    await repository.pushAfter(
      'mkdir orders && cp "$DEPLOY"/examples/orders*.yaml orders/ && echo "name: orders" > orders/fleet.yaml',
    );
    const targets = [{ clusterSelector: { matchLabels: { orders: "true" } } }];
    await apply(east, [
      {
        apiVersion: "fleet.cattle.io/v1alpha1",
        kind: "GitRepo",
        metadata: { name: "orders", namespace: "fleet-default" },
        spec: { repo: repository.url, branch: "main", paths: ["orders"], targets },
      },
    ]);
    await label("west", "orders=true");
    await untilReady("orders", 1);
    await startClient(east);
    await expectResponse(east, west);
    client = parts.use(new Client(east, CLIENT_TIMEOUT_SECONDS));
    await shell.run("causeway check --contexts east,west --wait --timeout 3m");
  });

  step(
    "a service that is moved by labels keeps its client, and the labels do not replace the daemons",
    async (t) => {
      const generation = () =>
        east.kubectl.ok("-n causeway-system get deployment causeway -o jsonpath={.metadata.generation}");
      const first = await generation();
      const count = await client.assertNoLoss(east, async () => {
        await label("east", "orders=true");
        await untilReady("orders", 2);
        await label("west", "orders-");
        await untilPodCount(west, 0);
      });
      t.diagnostic(`${count} connections`);
      assert.equal(await generation(), first);
    },
  );

  step("a setting that is changed in Git restarts the daemons, and the client loses nothing", async (t) => {
    await label("west", "orders=true");
    await untilReady("orders", 2);
    await label("east", "orders-");
    await untilPodCount(east, 0);
    const count = await client.assertNoLoss(west, async () => {
      await repository.pushAfter("echo '    config: {zone: changed}' >> causeway/causeway/fleet.yaml");
      for (const cluster of clusters) await untilZone(cluster, "changed");
      await untilReady("causeway", 2);
    });
    t.diagnostic(`${count} connections`);
  });

  step(
    "a changed cluster id fails the bundle, the daemon keeps its id, and the page's steps make the bundle ready again",
    async () => {
      await label("west", "causeway.dev/cluster-id=north");
      await waitForField(
        east,
        `${FLEET}/bundles/causeway`,
        "status.summary",
        /causeway-cluster-id.*immutable/,
      );
      await shell.run("kubectl -n causeway-system rollout status deployment causeway", west);
      await untilPasses("the earlier id", async () =>
        assert.equal((await statusOf(shell, west)).self.cluster, "west"),
      );
      await expectResponse(east, west);
      await label("west", "causeway.dev/cluster-id-");
      await waitForField(east, `${FLEET}/bundles/causeway`, "status.summary", /"modified":1/);
      await repository.follow("After a changed cluster id");
      await untilReady("causeway", 2);
    },
  );

  step("install and uninstall name Fleet, and a cluster that loses its label drains first", async (t) => {
    for (const command of ["install", "uninstall --yes"])
      await assert.rejects(shell.run(`causeway ${command}`, west), /Fleet manages Causeway/);
    await label("east", "orders=true");
    await untilReady("orders", 2);
    const count = await client.assertNoLoss(east, async () => {
      await label("west", "causeway.dev/clusterset-");
      await waitForField(east, `${MEMBERS}/west`, "status.traffic", /drain|leav/);
      await waitForField(east, `${MEMBERS}/west`, "status.verdict", /left/);
      await untilRemoved(t, west);
    });
    t.diagnostic(`${count} connections`);
    assert.equal(await west.kubectl.ok("-n shop get services,serviceimports -o name"), "service/orders\n");
    await west.kubectl.ok("-n causeway-system get secrets causeway-ca causeway-tls");
  });
});
