import { HELLO, headlessService } from "../support/hello.ts";
import { endpointsOf } from "../support/objects.ts";
import { Scene } from "../support/scene.ts";
import type { TestCluster } from "../support/test-cluster.ts";

/**
 * Maximum time until the daemon has detected a broken connection and applied all changes. The daemon detects it by
 * keep-alives, and by watches that receive nothing for too long.
 */
export const NOTICED_WITHIN_MS = 100_000;

/** Changes that a test makes during a fault: it removes one service, changes one and adds one. Each has its own namespace. */
export class Changes implements AsyncDisposable {
  readonly #exporter: TestCluster;
  readonly #importer: TestCluster;
  readonly #removed: Scene;
  readonly #changed: Scene;
  readonly #added: Scene;

  private constructor([going, changing, coming]: readonly Scene[]) {
    this.#exporter = going!.clusters[0]!;
    this.#importer = going!.clusters.at(-1)!;
    this.#removed = going!;
    this.#changed = changing!;
    this.#added = coming!;
  }

  /** The first cluster exports, and the last one imports. */
  static async prepare(clusters: readonly TestCluster[]): Promise<Changes> {
    const [exporter, importer] = [clusters[0]!, clusters.at(-1)!];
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
    await Promise.all([this.#removed.unexport(this.#exporter), this.#added.export(this.#exporter)]);
    return this.#changed.scale(this.#exporter, 1);
  }

  /** Deletes an import. Only the importer's own API server reports the deletion to the daemon. */
  async deleteImport(): Promise<void> {
    await this.#importer.api.delete(this.#changed.path("serviceimports", HELLO));
  }

  async waitUntilApplied(addresses: readonly string[], withinMs: number): Promise<void> {
    await this.#changed.within(withinMs, `all changes to be in ${this.#importer.id}`, async () => {
      const [gone, changed, come] = await Promise.all(
        [this.#removed, this.#changed, this.#added].map((scene) => scene.importOf(this.#importer)),
      );
      const slices = await this.#importer.importedSlices(this.#changed.namespace, HELLO, this.#exporter.id);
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
      const { address, port } = this.#importer.facts.daemonDns;
      const output = await this.#importer.inside([
        "dig",
        `@${address}`,
        "-p",
        String(port),
        "+short",
        "A",
        name,
      ]);
      return output.trim() === addresses[0] || undefined;
    });
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all(
      [this.#removed, this.#changed, this.#added].map((scene) => scene[Symbol.asyncDispose]()),
    );
  }
}
