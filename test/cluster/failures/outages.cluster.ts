/** Tests faults of an API server. After each fault, the daemon must have applied all additions, changes and removals. */
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import type { KubeObject } from "../support/api-client.ts";
import { HELLO, headlessService } from "../support/hello.ts";
import { endpointsOf } from "../support/objects.ts";
import { blackholeApiConnections } from "../support/packets.ts";
import { Scene } from "../support/scene.ts";
import { openClusters, type TestCluster } from "../support/test-cluster.ts";
import { needsKubernetes } from "../support/versions.ts";
import { waitFor } from "../wait.ts";

const { clusters } = openClusters();
const [exporter, importer] = [clusters[0]!, clusters.at(-1)!];

const OUTAGE_MS = 15_000;
/** Maximum time from the first answer of the server until all changes are applied. */
const APPLIED_WITHIN_MS = 5_000;
/**
 * Maximum time until the daemon has detected a broken connection and applied all changes. The daemon detects it by
 * keep-alives, and by watches that receive nothing for too long.
 */
const NOTICED_WITHIN_MS = 100_000;

/** Changes that a test makes during a fault: it removes one service, changes one and adds one. Each has its own namespace. */
class Changes implements AsyncDisposable {
  readonly #removed: Scene;
  readonly #changed: Scene;
  readonly #added: Scene;

  private constructor([going, changing, coming]: readonly Scene[]) {
    this.#removed = going!;
    this.#changed = changing!;
    this.#added = coming!;
  }

  static async prepare(): Promise<Changes> {
    const scenes = await Promise.all([1, 2, 3].map(() => Scene.open(clusters)));
    const changes = new Changes(scenes);
    await Promise.all(
      scenes.map((scene, at) =>
        scene.deploy(exporter, at === 1 ? { service: headlessService(), replicas: 2 } : {}),
      ),
    );
    await Promise.all([changes.#removed, changes.#changed].map((scene) => scene.export(exporter)));
    await changes.#removed.ready(importer, "True", "Ready");
    await changes.#changed.slices(importer, exporter, 2);
    return changes;
  }

  /** @returns addresses of the service that changed */
  async make(): Promise<readonly string[]> {
    await Promise.all([this.#removed.unexport(exporter), this.#added.export(exporter)]);
    return this.#changed.scale(exporter, 1);
  }

  /** Deletes an import. Only the importer's own API server reports the deletion to the daemon. */
  async deleteImport(): Promise<void> {
    await importer.api.delete(this.#changed.path("serviceimports", HELLO));
  }

  async waitUntilApplied(addresses: readonly string[], withinMs: number): Promise<void> {
    await this.#changed.within(withinMs, `all changes to be in ${importer.id}`, async () => {
      const [gone, changed, come] = await Promise.all(
        [this.#removed, this.#changed, this.#added].map((scene) => scene.importOf(importer)),
      );
      const slices = await importer.importedSlices(this.#changed.namespace, HELLO, exporter.id);
      const found = endpointsOf(slices).flatMap((endpoint) => endpoint.addresses);
      const isRight =
        gone === undefined &&
        changed !== undefined &&
        (come?.spec.ips?.length ?? 0) > 0 &&
        found.toSorted().join() === addresses.toSorted().join();
      if (isRight) return true;
      throw new Error(
        `gone ${gone === undefined}, come ${JSON.stringify(come?.spec.ips)}, found ${found.join()}`,
      );
    });
  }

  /** Waits until DNS returns the current addresses. DNS does not depend on the API server. */
  async waitUntilAnswered(addresses: readonly string[]): Promise<void> {
    const { namespace } = this.#changed;
    const name = `${HELLO}.${namespace}.svc.clusterset.local.`;
    await this.#changed.within(10_000, `the addresses of ${name}`, async () => {
      const { address, port } = importer.facts.daemonDns;
      const output = await importer.inside(["dig", `@${address}`, "-p", String(port), "+short", "A", name]);
      return output.trim() === addresses[0] || undefined;
    });
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all(
      [this.#removed, this.#changed, this.#added].map((scene) => scene[Symbol.asyncDispose]()),
    );
  }
}

function logOf(cluster: TestCluster): string {
  const { folder, nodes } = cluster.facts;
  return readFileSync(join(folder, `daemon-${nodes[0]!.name}.log`), "utf8");
}

/** Waits until the status of the daemon contains this problem. */
function waitForProblem(code: string): Promise<unknown> {
  return waitFor(
    `problem ${code}`,
    async () => (await importer.status()).problems.find((each) => each.code === code),
    {
      timeoutMs: 20_000,
    },
  );
}

async function isServed(cluster: TestCluster): Promise<void> {
  const poll = async () => (await cluster.kubectl.run("get --raw=/readyz")).code === 0 || undefined;
  await waitFor(`the API server of ${cluster.id}`, poll, { timeoutMs: 60_000 });
}

async function restartApiServer(cluster: TestCluster): Promise<void> {
  const before = cluster.apiServer.pid;
  cluster.apiServer.stopped()[Symbol.dispose]();
  await waitFor("another API server", async () => cluster.apiServer.pid !== before || undefined, {
    timeoutMs: 10_000,
  });
  await isServed(cluster);
}

test("DNS answers during an outage of the API server, and all changes are applied afterwards", async () => {
  await using changes = await Changes.prepare();
  let addresses: readonly string[];
  {
    using _stopped = importer.apiServer.stopped();
    addresses = await changes.make();
    await changes.waitUntilAnswered(addresses);
    await waitForProblem("ApiUnavailable");
    await sleep(OUTAGE_MS);
  }
  await isServed(importer);
  await changes.waitUntilApplied(addresses, APPLIED_WITHIN_MS);
  assert.match(logOf(importer), /Kubernetes API does not answer[\s\S]*Kubernetes API answers again/);
});

test("the daemon replaces silent API connections, and applies the changes that it missed", async () => {
  await using changes = await Changes.prepare();
  await using _blackhole = await blackholeApiConnections(importer);
  await changes.deleteImport();
  await changes.waitUntilApplied(await changes.make(), NOTICED_WITHIN_MS);
});

test("a daemon lists again if the API server's history was compacted while it was paused (410)", async () => {
  await using changes = await Changes.prepare();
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
    await using changes = await Changes.prepare();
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
  await using changes = await Changes.prepare();
  {
    await using _forbidden = await forbidWatches(importer);
    await restartApiServer(importer);
    await waitForProblem("KindNotWatched");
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
