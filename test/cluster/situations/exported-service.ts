import assert from "node:assert/strict";
import { endpointsOf } from "../support/objects.ts";
import { resourcePath, type TestCluster } from "../support/test-cluster.ts";
import { waitForResult } from "./on-call.ts";

export async function ensureNamespace(clusters: readonly TestCluster[], name: string): Promise<void> {
  for (const cluster of clusters)
    if ((await cluster.api.find(`/api/v1/namespaces/${name}`)) === undefined)
      await cluster.create("/api/v1/namespaces", { metadata: { name } });
}

/** An exported Service with one endpoint. It has no pod, because these tests send no traffic. */
export class ExportedService implements AsyncDisposable {
  readonly #cluster: TestCluster;
  readonly #name: string;
  readonly #namespace: string;

  private constructor(cluster: TestCluster, name: string, namespace: string) {
    this.#cluster = cluster;
    this.#name = name;
    this.#namespace = namespace;
  }

  static async create(cluster: TestCluster, name: string, namespace = "shop"): Promise<ExportedService> {
    const ports = [{ name: "http", port: 80 }];
    await cluster.create(resourcePath("services", namespace), { metadata: { name }, spec: { ports } });
    await cluster.create(resourcePath("endpointslices", namespace), {
      metadata: { name, labels: { "kubernetes.io/service-name": name } },
      addressType: "IPv4",
      ports,
      endpoints: [{ addresses: [cluster.facts.podCidrs[0]!.replace(/\d+\/\d+$/, "200")] }],
    });
    await cluster.export(namespace, name);
    return new ExportedService(cluster, name, namespace);
  }

  /** Waits until a cluster has a ready import with the endpoint. */
  async isIn(importer: TestCluster): Promise<void> {
    await waitForResult(`${this.#name} in ${importer.id}`, async () => {
      const found = await importer.serviceImport(this.#namespace, this.#name);
      assert.partialDeepStrictEqual(found?.status?.conditions, [{ type: "Ready", status: "True" }]);
      return (await this.#countEndpoints(importer)) === 1;
    });
  }

  async isGoneFrom(importer: TestCluster): Promise<void> {
    await waitForResult(
      `no ${this.#name} in ${importer.id}`,
      async () => (await this.#countEndpoints(importer)) === 0,
    );
  }

  unexport(): Promise<void> {
    return this.#cluster.unexport(this.#namespace, this.#name);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const resource of ["serviceexports", "endpointslices", "services"] as const)
      await this.#cluster.api.delete(resourcePath(resource, this.#namespace, this.#name));
  }

  async #countEndpoints(importer: TestCluster): Promise<number> {
    return endpointsOf(await importer.importedSlices(this.#namespace, this.#name, this.#cluster.id)).length;
  }
}
