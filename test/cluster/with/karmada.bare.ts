/**
 * Follows the pages in deploy/with/karmada with Karmada's own controllers. `east` is a member in push mode, and `west` in pull mode.
 * Each test continues with the state of the one before.
 */
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { after, before, type TestContext } from "node:test";
import { IMAGE } from "../harness/images.ts";
import { Shell } from "../install/user.ts";
import { endpointsOf } from "../support/objects.ts";
import { openClusters, type TestCluster } from "../support/test-cluster.ts";
import { Client } from "../truth/client.ts";
import { Karmada } from "./karmada.ts";
import { expectResponse, startClient, statusOf, step, stepsOf, untilPasses } from "./pages.ts";

/**
 * A second container that keeps each pod of `orders` unready for a while, as the start of a real program does. It needs a real
 * image, because the stand-in for the kubelet ignores the probes of other containers.
 */
const SLOW_START = {
  name: "slow-start",
  image: IMAGE,
  command: [
    "/usr/local/bin/node",
    "-e",
    "http.createServer((_, response) => response.end()).listen(9000); process.on('SIGTERM', () => process.exit())",
  ],
  readinessProbe: { httpGet: { port: 9000 }, initialDelaySeconds: 10, timeoutSeconds: 10 },
};
/** A busy machine may delay a response. */
const CLIENT_TIMEOUT_SECONDS = 5;
const ORDERS_PODS = "app.kubernetes.io/name=orders";

/** The controllers that the page turns off in the controller manager and in the agent. */
const [, OFF_IN_MANAGER, OFF_IN_AGENT] =
  /Add `(\S+)` to `--controllers`.* and `(\S+)` to that of karmada-agent/.exec(
    readFileSync("deploy/with/karmada/README.md", "utf8"),
  )!;

const { clusters } = openClusters();
const [east, west] = [clusters[0]!, clusters[1]!];
const shell = new Shell();
const parts = new AsyncDisposableStack();
const karmada = parts.use(new Karmada(east));
const clients = new Map<TestCluster, Client>();

before(() => karmada.start());
after(() => parts.disposeAsync());

function run(commands: string): Promise<string> {
  return shell.run(`KUBECONFIG=$KUBECONFIG:${karmada.kubeconfig}\n${commands}`);
}

function follow(heading: string): Promise<string> {
  return run(stepsOf("karmada", heading));
}

function patch(target: string, change: object, type = "merge"): Promise<string> {
  return karmada.kubectl.ok(`patch ${target} --type=${type} -p`, [JSON.stringify(change)]);
}

/** Asserts that the clients in both members lose no connection. */
async function withoutLoss(
  t: TestContext,
  server: TestCluster,
  change: () => Promise<unknown>,
): Promise<void> {
  const [first, second] = [clients.get(east)!, clients.get(west)!];
  const count = await first.assertNoLoss(server, () => second.assertNoLoss(server, change));
  t.diagnostic(`${count} connections from east`);
}

function untilProblems(cluster: TestCluster, codes: readonly string[]): Promise<void> {
  return untilPasses(`the problems [${codes.join()}] in ${cluster.id}`, async () => {
    const { problems } = await statusOf(shell, cluster);
    // The page puts the Service into both members, and its pods into one. So the other member rightly has this note.
    assert.deepEqual(
      problems.map(({ code }) => code).filter((code) => code !== "UsualNameDown"),
      codes,
      JSON.stringify(problems),
    );
  });
}

function untilNoPods(cluster: TestCluster): Promise<void> {
  return untilPasses(`the end of the pods in ${cluster.id}`, async () =>
    assert.deepEqual(await cluster.pods("shop", ORDERS_PODS), []),
  );
}

function startAgentOfWest(): Promise<void> {
  return karmada.startAgent(west, "us", `*,${OFF_IN_AGENT}`);
}

/** Waits for the status of a member's condition `Ready` in Karmada. */
function untilReadyIs({ id }: TestCluster, status: string): Promise<void> {
  return untilPasses(`Ready=${status} for ${id}`, () =>
    karmada.kubectl.ok(`wait clusters.cluster.karmada.io ${id} --for=condition=Ready=${status} --timeout=0`),
  );
}

function untilNamespacesAreDeleted({ kubectl }: TestCluster): Promise<void> {
  return untilPasses("the deletion of the namespaces", async () =>
    assert.doesNotMatch(await kubectl.ok("get namespaces"), /causeway-system|karmada-cluster|shop/),
  );
}

/** Runs the repair that `check` prints for a finding. */
async function repair(cluster: TestCluster, code: string): Promise<void> {
  const output = await run(`causeway check --context ${cluster.id} --only daemon --fail-on critical`);
  const [, command] = new RegExp(`${code}: .*?owner: +Karmada.*?repair: +([^\n]+)`, "s").exec(output) ?? [];
  await run(command?.replace("CONTEXT_OF_KARMADA", "karmada") ?? assert.fail(output));
}

step("the page connects a member that joins Karmada later, and whose node ports are in use", async () => {
  await karmada.join(east, "eu");
  await follow("Install");
  await follow("Export a service");
  await patch(
    "-n shop deployment orders",
    { spec: { template: { spec: { containers: [SLOW_START] } } } },
    "strategic",
  );
  const ports = await karmada.kubectl.ok(
    "-n causeway-system get service causeway-gossip -o jsonpath={..nodePort},{..healthCheckNodePort}",
  );
  for (const port of ports.split(","))
    await west.kubectl.ok(`create service nodeport at-${port} --tcp=80 --node-port=${port}`);
  await karmada.startAgent(west, "us", "*");
  await follow("Join");
  assert.equal(
    await karmada.kubectl.ok("get clusters.cluster.karmada.io -o jsonpath={..syncMode}"),
    "Push Pull",
  );
  for (const cluster of [east, west]) {
    await startClient(cluster);
    await expectResponse(cluster, west);
    clients.set(cluster, parts.use(new Client(cluster, CLIENT_TIMEOUT_SECONDS)));
    await untilProblems(cluster, []);
  }
  const { self, peers } = await statusOf(shell, east);
  assert.deepEqual([self.region, peers[0]?.region], ["eu", "us"]);
  assert.equal(
    await east.kubectl.ok("-n shop get serviceimport orders -o jsonpath={.apiVersion}"),
    "multicluster.x-k8s.io/v1alpha1",
  );
});

step("Karmada's own multi-cluster services can be turned off while a service is exported", (t) =>
  withoutLoss(t, west, async () => {
    await untilPasses("Karmada to collect the endpoints", async () =>
      assert.match(await karmada.kubectl.ok("-n shop get endpointslices -o name"), /imported-west/),
    );
    await karmada.restartControllers(`*,${OFF_IN_MANAGER}`);
    await startAgentOfWest();
  }),
);

step(
  "a member whose agent has stopped keeps its traffic and shares its new pods, and the agent's return restarts nothing",
  (t) =>
    withoutLoss(t, west, async () => {
      const daemonPods = () => west.kubectl.ok("-n causeway-system get pods -o name");
      const podsBefore = await daemonPods();
      await karmada.stopAgent();
      await untilReadyIs(west, "Unknown");
      await karmada.kubectl.ok("-n shop label serviceexport orders changed=without-agent");

      const [replaced] = await west.pods("shop", ORDERS_PODS);
      await west.kubectl.ok(`-n shop delete pod ${replaced!.metadata.name}`);
      await untilPasses("the new pod in east", async () => {
        const pods = (await west.pods("shop", ORDERS_PODS)).map(({ status }) => status?.podIPs?.[0]?.ip);
        const endpoints = endpointsOf(await east.importedSlices("shop", "orders", west.id));
        const ready = endpoints.filter(({ conditions }) => conditions?.ready !== false);
        assert.equal(pods.length, 2);
        assert.deepEqual(new Set(ready.flatMap(({ addresses }) => addresses)), new Set(pods));
      });
      for (const cluster of [east, west]) await untilProblems(cluster, []);

      const changedExports = () => west.kubectl.ok("-n shop get serviceexports -l changed -o name");
      assert.equal(await changedExports(), "");
      await startAgentOfWest();
      await untilReadyIs(west, "True");
      await untilPasses("the agent to apply the change", async () =>
        assert.match(await changedExports(), /orders/),
      );
      assert.equal(await daemonPods(), podsBefore);
    }),
);

step("a service that is moved keeps its clients, its ServiceImports and its ClusterSet IPs", async (t) => {
  const imports = () =>
    Promise.all(
      [east, west].map(({ kubectl }) =>
        kubectl.ok("-n shop get serviceimport orders -o jsonpath={.metadata.uid}{.spec.ips[0]}"),
      ),
    );
  const first = await imports();
  await withoutLoss(t, east, () => follow("Move a service").then(() => untilNoPods(west)));
  assert.deepEqual(await imports(), first);
});

step("a service keeps its clients during Karmada's own failover", (t) =>
  withoutLoss(t, west, async () => {
    const clusterAffinities = [east, west].map(({ id }) => ({ affinityName: id, clusterNames: [id] }));
    await patch("-n shop propagationpolicy orders", {
      spec: { placement: { clusterAffinity: null, clusterAffinities } },
    });
    await untilPasses("Karmada to schedule by the new policy", async () =>
      assert.match(
        await karmada.kubectl.ok("-n shop get rb orders-deployment -o json"),
        /"schedulerObservingAffinityName": "east"/,
      ),
    );
    await patch("cluster east", { spec: { taints: [{ key: "failed", effect: "NoExecute" }] } });
    await untilNoPods(east);
    await east.kubectl.ok("-n causeway-system get deployment causeway");
    await patch("cluster east", { spec: { taints: null } });
  }),
);

step("check reports a changed setting, and its repair in the control plane restarts the daemons", (t) =>
  withoutLoss(t, west, async () => {
    const settings = await karmada.kubectl.ok(
      "-n causeway-system get configmap causeway -o jsonpath={.data.*}",
    );
    await patch("-n causeway-system configmap causeway", {
      data: { "daemon.yaml": `${settings}zone: changed\n` },
    });
    await untilProblems(east, ["ConfigChanged"]);
    await repair(east, "ConfigChanged");
    for (const cluster of [east, west]) {
      await untilPasses("the new setting", async () =>
        assert.equal((await statusOf(shell, cluster)).self.zone, "changed"),
      );
      await shell.run("kubectl -n causeway-system rollout status deployment causeway", cluster);
      await untilProblems(cluster, []);
    }
  }),
);

step("the repair of the budget reaches the member through the control plane", async () => {
  await repair(west, "DisruptionBudget");
  await west.kubectl.ok(
    "-n causeway-system wait pdb causeway --for=jsonpath={.spec.minAvailable}=0 --timeout=50s",
  );
});

step("install and uninstall name Karmada, and the page removes Causeway from one member", async () => {
  for (const command of ["install", "uninstall --yes"])
    await assert.rejects(run(`causeway ${command} --context west`), /Karmada manages Causeway/);
  await patch("-n shop propagationpolicy orders", { spec: { placement: { clusterAffinities: null } } });
  await untilPasses("the pods in east", () => east.kubectl.ok("-n shop rollout status deployment orders"));
  await clients.get(east)!.assertNoLoss(east, () => follow("Remove Causeway"));
  await untilPasses("the end of Causeway's pods", async () =>
    assert.equal(await west.kubectl.ok("-n causeway-system get deployments,services,pods -o name"), ""),
  );
  assert.equal(await west.kubectl.ok("get serviceimports -A -o name"), "");
  await untilProblems(east, []);
});

step(
  "a member can leave Karmada and join again, and Karmada then manages Causeway's CRDs again",
  async () => {
    await clients.get(east)!.assertNoLoss(east, async () => {
      await patch("-n shop propagationpolicy orders", {
        spec: { placement: { clusterAffinity: { clusterNames: ["east"] } } },
      });
      await karmada.unregister(west);
      await untilNamespacesAreDeleted(west);
      await east.kubectl.ok("delete clustersetmember west");
      await patch("clusterpropagationpolicy causeway", { spec: { placement: { clusterAffinity: null } } });
      await startAgentOfWest();
      await follow("Join");
    });
    await untilPasses("Karmada to take over the CRDs", async () =>
      assert.match(
        await west.kubectl.ok("get crds -l karmada.io/managed=true -o name"),
        /clustersetmembers.*failoverpolicies/s,
      ),
    );
    await startClient(west);
    await expectResponse(west, east);
  },
);

step("status reports a ServiceImport that Karmada delivers, and one that it overwrites", async () => {
  const propagate = (name: string, conflictResolution: string) => {
    const type = { apiVersion: "multicluster.x-k8s.io/v1alpha1", kind: "ServiceImport" };
    const metadata = { namespace: "shop", name };
    const placement = { clusterAffinity: { clusterNames: ["east"] } };
    const items = [
      { ...type, metadata, spec: { type: "ClusterSetIP", ports: [{ port: 80 }] } },
      {
        apiVersion: "policy.karmada.io/v1alpha1",
        kind: "PropagationPolicy",
        metadata: { ...metadata, name: `import-${name}` },
        spec: { resourceSelectors: [{ ...type, name }], placement, conflictResolution },
      },
    ];
    // kubectl would validate a List with OpenAPI v2, and this build of Karmada serves an invalid schema in that version.
    return karmada.kubectl.ok("create -f -", [], {
      input: items.map((item) => JSON.stringify(item)).join("\n"),
    });
  };
  await propagate("cart", "Abort");
  await untilProblems(east, ["OtherController"]);
  await karmada.kubectl.ok("-n shop delete serviceimport cart");
  await propagate("orders", "Overwrite");
  await untilPasses("the problem", async () => {
    await assert.rejects(run("causeway check --context east"), /Contested: .*shop\/orders/);
  });
  await expectResponse(east, east);
});

step("unjoin also deletes the namespaces of a member in push mode, and with them the daemon", async () => {
  await karmada.unjoin(east);
  await untilNamespacesAreDeleted(east);
});
