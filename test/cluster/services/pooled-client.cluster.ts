/** One short case of the tests in ../pools: grpc-js with the recipes of deploy/manual/topics/client-recipes.md. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { type Pod, startPods, untilRulesExist } from "../failures/staged/pods.ts";
import { SOURCES } from "../pools/installed-programs.ts";
import { Results } from "../pools/results.ts";
import { HELLO } from "../support/hello.ts";
import { Scene } from "../support/scene.ts";
import { openClusters, type TestCluster } from "../support/test-cluster.ts";

const { clusters } = openClusters();
const [other, own] = [clusters[0]!, clusters[1]!];
const CLIENT = "grpc-js";

async function startPod(
  scene: Scene,
  cluster: TestCluster,
  app: string,
  command: readonly string[],
): Promise<Pod> {
  const spec = { containers: [{ name: app, image: app, command }] };
  return (await startPods(cluster, scene.namespace, app, cluster.facts.nodes.slice(0, 1), spec))[0]!;
}

async function exportServer(scene: Scene, cluster: TestCluster): Promise<Pod> {
  const spec = { selector: { app: HELLO }, ports: [{ name: "grpc", port: 9090 }] };
  await cluster.create(scene.path("services"), { metadata: { name: HELLO }, spec });
  await scene.export(cluster);
  return startPod(scene, cluster, HELLO, [process.execPath, `${SOURCES}/server-process.ts`, cluster.id]);
}

async function startClient(scene: Scene, hasRecipe: boolean): Promise<Results> {
  const variables = [`HOST=${scene.name}`, `RECIPE=${hasRecipe}`];
  const command = ["env", ...variables, process.execPath, `${SOURCES}/clients-process.ts`, CLIENT];
  return new Results(own, scene.namespace, (await startPod(scene, own, "client", command)).name);
}

/** Drops all packets of a pod, and takes it out of its Service, until disposal. Other tests use its node at the same time. */
async function silence(scene: Scene, { name }: Pod): Promise<AsyncDisposable> {
  const set = async (policy: string, app: string): Promise<void> => {
    for (const chain of ["INPUT", "OUTPUT"])
      await other.kubectl.ok(`-n ${scene.namespace} exec ${name} -- iptables -w -P ${chain} ${policy}`);
    await other.api.merge(scene.path("pods", name), { metadata: { labels: { app } } });
  };
  await set("DROP", "silent");
  return { [Symbol.asyncDispose]: () => set("ACCEPT", HELLO) };
}

test("with the recipes, a pooled gRPC client leaves a silent pod, and follows the failback without a loss", async () => {
  await using scene = await Scene.open([other, own]);
  await own.create(scene.path("failoverpolicies"), {
    apiVersion: "causeway.dev/v1alpha1",
    kind: "FailoverPolicy",
    metadata: { name: HELLO },
    spec: {
      targetRef: { name: HELLO },
      mode: "ActivePassive",
      tiers: [{ type: "Clusters", clusters: [other.id] }],
    },
  });
  const server = await exportServer(scene, other);
  await untilRulesExist(own.facts.nodes[0]!, [server]);
  await exportServer(scene, own);
  using recipe = await startClient(scene, true);
  using defaults = await startClient(scene, false);
  for (const results of [recipe, defaults]) await results.untilOutcome(CLIENT, other.id);
  {
    await using _silence = await silence(scene, server);
    await recipe.untilOutcome(CLIENT, own.id);
    await defaults.untilOutcome(CLIENT, "failed");
    assert.ok(defaults.of(CLIENT).every(({ outcome }) => outcome !== own.id));
  }
  const sinceMs = Date.now();
  await recipe.untilOutcome(CLIENT, other.id);
  const lost = recipe.failures(CLIENT).filter(({ startMs }) => startMs >= sinceMs);
  assert.deepEqual(lost, []);
});
