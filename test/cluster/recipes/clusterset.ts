import { IMAGE } from "../harness/images.ts";
import type { Shell } from "../install/user.ts";
import type { TestCluster } from "../support/test-cluster.ts";

/** Installs Causeway with its default settings, and joins the clusters. */
export async function installAndJoin(shell: Shell, clusters: readonly TestCluster[]): Promise<void> {
  await Promise.all(
    clusters.map((cluster) => shell.run(`causeway install --image ${IMAGE} --network all`, cluster)),
  );
  await shell.run(`causeway join --contexts ${clusters.map(({ id }) => id).join()} --timeout 4m`);
}
