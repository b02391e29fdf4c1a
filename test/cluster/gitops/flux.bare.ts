import assert from "node:assert/strict";
import { before, test } from "node:test";
import { findFlux, readFluxCrds } from "../../clients/charts/flux.ts";
import { fieldOf } from "../../clients/charts/helm.ts";
import { readManifests } from "../../support/manifests.ts";
import { exportAndReachOrders, Shell, startShop } from "../install/user.ts";
import { openClusters, type TestCluster } from "../support/test-cluster.ts";
import { apply } from "./cluster-steps.ts";
import { Repository } from "./repository.ts";

const flux = await findFlux();
const { clusters } = openClusters();
const [east, west] = [clusters[0]!, clusters[1]!];
const shell = new Shell();
const repository = new Repository(shell, "flux");

function fluxCommand(verb: "build" | "diff", { id }: TestCluster, name: string): string {
  const [kustomization] = readManifests(`${repository.clone}/clusters/${id}/${name}.yaml`);
  return `"${flux}" --context ${id} ${verb} kustomization ${name} --path ${String(fieldOf(kustomization, "spec.path"))}`;
}

/** Builds a Kustomization with Flux, and applies the result in place of kustomize-controller. */
async function reconcile(cluster: TestCluster, name: string): Promise<void> {
  const kubectl = `kubectl --context ${cluster.id}`;
  await repository.run(`
    ${kubectl} apply -f clusters/${cluster.id}
    ${fluxCommand("build", cluster, name)} | ${kubectl} apply --server-side --field-manager kustomize-controller -f -
    ${kubectl} -n causeway-system rollout status deployment causeway`);
}

before(async () => {
  await repository.create();
  await repository.run("mkdir -p clusters/east clusters/west");
  const crds = await readFluxCrds(east.kubectl.withProgram(flux));
  for (const cluster of clusters) {
    await apply(cluster, [
      ...crds,
      { apiVersion: "v1", kind: "Namespace", metadata: { name: "flux-system" } },
    ]);
    await cluster.kubectl.ok("wait --for=condition=Established crd --all");
  }
  await startShop(shell, east, west);
});

test("the Flux page leads to an imported service", async () => {
  await repository.follow("Install");
  for (const cluster of clusters) await reconcile(cluster, "causeway");
  await repository.follow("Join");
  for (const cluster of clusters) await reconcile(cluster, "causeway-members");
  await exportAndReachOrders(shell, east, west);
});

test("install and uninstall name the Kustomization that would undo them", async () => {
  for (const command of ["install", "uninstall --yes"])
    await assert.rejects(shell.run(`causeway ${command}`, east), /Flux \(Kustomization "causeway"\) manages/);
});

test("flux diff shows drift after an edit, but not from the daemon or a drain", async () => {
  const diff = (name: string): Promise<string> =>
    repository.run(`${fluxCommand("diff", east, name)} --progress-bar=false`);
  await east.kubectl.ok(
    'patch clustersetmember west --type merge -p {"spec":{"drain":{"reason":"upgrade"}}}',
  );
  assert.equal(await diff("causeway"), "");
  assert.equal(await diff("causeway-members"), "");
  await east.kubectl.ok("-n causeway-system scale deployment causeway --replicas 1");
  await assert.rejects(diff("causeway"), /causeway drifted/);
});
