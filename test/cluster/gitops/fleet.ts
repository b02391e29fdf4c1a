/** Installs Fleet by its own charts, with images of the programs of its Go module. The Git job needs real nodes. */
import { cpSync, mkdirSync } from "node:fs";
import { findHelm } from "../../clients/charts/helm.ts";
import { readFacts } from "../harness/facts.ts";
import { addImage } from "../harness/images.ts";
import { kubeconfig } from "../harness/kubeconfig.ts";
import { log } from "../log.ts";
import { buildSystem, downloadModule, KARMADA_FLEET_MODULE } from "../programs/build.ts";
import type { TestCluster } from "../support/test-cluster.ts";
import { apply, waitForField } from "./cluster-steps.ts";

const NAMESPACE = "fleet-default";
export const FLEET = `/apis/fleet.cattle.io/v1alpha1/namespaces/${NAMESPACE}`;

/** Installs the controllers in `manager`, and registers the clusters, whose agents Fleet then installs itself. */
export async function installFleet(manager: TestCluster, clusters: readonly TestCluster[]): Promise<void> {
  await addImages();
  const charts = `${await downloadModule("github.com/rancher/fleet", KARMADA_FLEET_MODULE)}/charts`;
  const helm = manager.kubectl.withProgram(await findHelm(4));
  const install = "-n cattle-fleet-system install --create-namespace";
  await helm.ok(`${install} fleet-crd`, [`${charts}/fleet-crd`]);
  const values = {
    apiServerURL: manager.facts.internalApiUrl,
    apiServerCA: manager.facts.api.caPem,
    agentTLSMode: "strict",
    bootstrap: { enabled: false },
    helmops: { enabled: false },
  };
  await helm.ok(`${install} --no-hooks --values - fleet`, [`${charts}/fleet`], {
    input: JSON.stringify(values),
  });
  await manager.kubectl.ok(`create namespace ${NAMESPACE}`);
  for (const cluster of clusters) await apply(manager, registrationOf(cluster, cluster === manager));
  for (const { id } of clusters)
    await waitForField(manager, `${FLEET}/clusters/${id}`, "status.agent.lastSeen", /T/);
}

async function addImages(): Promise<void> {
  const { images } = readFacts();
  const layer = `${images}/fleet`;
  mkdirSync(`${layer}/tmp`, { recursive: true });
  cpSync(await buildSystem("fleet", log), `${layer}/usr/bin`, { recursive: true });
  for (const name of ["fleet", "fleet-agent"])
    addImage(images, name, { Layers: [layer], User: "1000:1000", Env: ["PATH=/usr/bin"], Entrypoint: [] });
}

/** @param isManager whether the controllers run in this cluster, so that the agent needs another namespace */
function registrationOf({ id, facts }: TestCluster, isManager: boolean): readonly object[] {
  const metadata = { name: id, namespace: NAMESPACE };
  const value = kubeconfig([{ ...facts.api, name: id, server: facts.internalApiUrl }]);
  const spec = { kubeConfigSecret: id, ...(isManager && { agentNamespace: "cattle-fleet-local-system" }) };
  return [
    { apiVersion: "v1", kind: "Secret", metadata, stringData: { value } },
    { apiVersion: "fleet.cattle.io/v1alpha1", kind: "Cluster", metadata, spec },
  ];
}
