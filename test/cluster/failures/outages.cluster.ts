/** Tests faults of an API server. After each fault, the daemon must have applied all additions, changes and removals. */
import { test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import type { KubeObject } from "../support/api-client.ts";
import { openClusters, type TestCluster } from "../support/test-cluster.ts";
import { needsKubernetes } from "../support/versions.ts";
import { waitFor } from "../wait.ts";
import { Changes, NOTICED_WITHIN_MS } from "./changes.ts";

const { clusters } = openClusters();
const importer = clusters.at(-1)!;

const OUTAGE_MS = 15_000;

async function restartApiServer(cluster: TestCluster): Promise<void> {
  const before = cluster.apiServer.pid;
  cluster.apiServer.stopped()[Symbol.dispose]();
  await waitFor("another API server", async () => cluster.apiServer.pid !== before || undefined, {
    timeoutMs: 10_000,
  });
  await cluster.waitUntilApiIsReady();
}

test("a daemon lists again if the API server's history was compacted while it was paused (410)", async () => {
  await using changes = await Changes.prepare(clusters);
  {
    using _paused = importer.daemon.paused();
    await changes.deleteImport();
    await restartApiServer(importer);
  }
  await changes.waitUntilApplied(await changes.make(), NOTICED_WITHIN_MS);
});

// Older API servers do not allow `nominalConcurrencyShares: 0`.
test(
  "a daemon applies all changes after the API server has throttled it (429)",
  needsKubernetes("1.30"),
  async () => {
    await using changes = await Changes.prepare(clusters);
    let addresses: readonly string[];
    {
      await using _full = await throttleDaemon(importer);
      addresses = await changes.make();
      await changes.waitUntilAnswered(addresses);
      await sleep(OUTAGE_MS);
    }
    await changes.waitUntilApplied(addresses, NOTICED_WITHIN_MS);
  },
);

test("a daemon without permission to watch still applies changes, and reports it until the permission returns", async () => {
  await using changes = await Changes.prepare(clusters);
  {
    await using _forbidden = await forbidWatches(importer);
    await restartApiServer(importer);
    await importer.waitForProblem("KindNotWatched");
    await changes.deleteImport();
    await changes.waitUntilApplied(await changes.make(), NOTICED_WITHIN_MS);
  }
  await waitFor(
    "all kinds to be watched",
    async () => {
      const { problems } = await importer.status();
      return problems.every(({ code }) => code !== "KindNotWatched") || undefined;
    },
    { timeoutMs: NOTICED_WITHIN_MS },
  );
});

const FLOW = "/apis/flowcontrol.apiserver.k8s.io/v1";

/** Makes the API server answer new requests of the daemon with 429, until disposal. */
async function throttleDaemon(cluster: TestCluster): Promise<AsyncDisposable> {
  await using parts = new AsyncDisposableStack();
  const metadata = { name: "causeway-waits" };
  const create = async (resource: string, spec: object) => {
    await cluster.create<KubeObject & { readonly spec: object }>(`${FLOW}/${resource}`, { metadata, spec });
    parts.defer(() => cluster.api.delete(`${FLOW}/${resource}/${metadata.name}`));
  };
  const nothing = {
    nominalConcurrencyShares: 0,
    borrowingLimitPercent: 0,
    limitResponse: { type: "Reject" },
  };
  await create("prioritylevelconfigurations", { type: "Limited", limited: nothing });
  const account = { namespace: "causeway-system", name: "causeway" };
  await create("flowschemas", {
    priorityLevelConfiguration: metadata,
    matchingPrecedence: 2,
    rules: [
      {
        subjects: [{ kind: "ServiceAccount", serviceAccount: account }],
        resourceRules: [
          { verbs: ["*"], apiGroups: ["*"], resources: ["*"], clusterScope: true, namespaces: ["*"] },
        ],
      },
    ],
  });
  return parts.move();
}

interface Role extends KubeObject {
  readonly rules: readonly { readonly verbs: readonly string[] }[];
}

/** Removes the permission to watch from the daemon's role, until disposal. */
async function forbidWatches(cluster: TestCluster): Promise<AsyncDisposable> {
  const path = "/apis/rbac.authorization.k8s.io/v1/clusterroles/causeway";
  const { rules } = (await cluster.api.find<Role>(path))!;
  const withoutWatch = rules.map((rule) => ({
    ...rule,
    verbs: rule.verbs.filter((verb) => verb !== "watch"),
  }));
  await cluster.api.merge(path, { rules: withoutWatch });
  return {
    async [Symbol.asyncDispose]() {
      await cluster.api.merge(path, { rules });
    },
  };
}
