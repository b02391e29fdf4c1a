/** Runs the source and kustomize controllers of Flux, built from their Go modules, on a node of a cluster. */
import { mkdtempSync } from "node:fs";
import { fileURLToPath } from "node:url";
import { log } from "../log.ts";
import { buildSystem, downloadModule, FLUX_MODULE } from "../programs/build.ts";
import type { TestCluster } from "../support/test-cluster.ts";
import { apply, startOnNode } from "./cluster-steps.ts";
import type { Repository } from "./repository.ts";

const GIT_SERVER = fileURLToPath(new URL("git-server-process.ts", import.meta.url));
/** Each node has its own network namespace, so these ports are free. */
const [GIT_PORT, ARTIFACT_ADDRESS] = ["18418", "127.0.0.1:19090"];
const CONTROLLERS = {
  "source-controller": [`--storage-addr=${ARTIFACT_ADDRESS}`, `--storage-adv-addr=${ARTIFACT_ADDRESS}`],
  "kustomize-controller": [],
};

/** Leaves a cluster as `flux bootstrap --path clusters/ID` does, except that the controllers are no pods. */
export async function bootstrapFlux(
  cluster: TestCluster,
  repository: Repository,
  processes: AsyncDisposableStack,
): Promise<void> {
  const programs = await buildSystem("flux", log);
  for (const name of Object.keys(CONTROLLERS)) {
    const module = await downloadModule(`github.com/fluxcd/${name}`, FLUX_MODULE);
    await cluster.kubectl.ok("apply --server-side -f", [`${module}/config/crd/bases`]);
  }
  await cluster.kubectl.ok("wait --for=condition=Established crd --all");
  await cluster.kubectl.ok("create namespace flux-system");

  processes.use(startOnNode(cluster, "git", [process.execPath, GIT_SERVER, repository.origin, GIT_PORT]));
  const variables = {
    RUNTIME_NAMESPACE: "flux-system",
    STORAGE_PATH: mkdtempSync(`${cluster.facts.folder}/artifacts-`),
  };
  for (const [name, flags] of Object.entries(CONTROLLERS))
    processes.use(
      startOnNode(
        cluster,
        name,
        [`${programs}/${name}`, "--metrics-addr=0", "--health-addr=0", ...flags],
        variables,
      ),
    );

  const metadata = { name: "flux-system", namespace: "flux-system" };
  await apply(cluster, [
    {
      apiVersion: "source.toolkit.fluxcd.io/v1",
      kind: "GitRepository",
      metadata,
      spec: { url: `http://127.0.0.1:${GIT_PORT}/origin.git`, ref: { branch: "main" }, interval: "1m" },
    },
    {
      apiVersion: "kustomize.toolkit.fluxcd.io/v1",
      kind: "Kustomization",
      metadata,
      spec: {
        sourceRef: { kind: "GitRepository", name: "flux-system" },
        path: `./clusters/${cluster.id}`,
        interval: "10m",
        prune: true,
      },
    },
  ]);
}
