/** Installs Envoy Gateway with its Helm chart. The controller and Envoy run as pods, so they can reach only the test's networks. */
import { chmodSync, cpSync, mkdirSync, symlinkSync } from "node:fs";
import { join } from "node:path";
import { findHelm } from "../../clients/charts/helm.ts";
import { run } from "../commands.ts";
import { apply } from "../gitops/cluster-steps.ts";
import { readFacts } from "../harness/facts.ts";
import { addImage, REGISTRY } from "../harness/images.ts";
import { type Shell, WAIT } from "../install/user.ts";
import { log } from "../log.ts";
import { buildProgram, downloadModule, ENVOY_GATEWAY_MODULE } from "../programs/build.ts";
import { installEnvoy } from "../programs/envoy.ts";
import type { TestCluster } from "../support/test-cluster.ts";
import { waitFor } from "../wait.ts";

const [controller, envoy, helm, module] = await Promise.all([
  buildProgram("envoy-gateway", undefined, log, new AbortController().signal),
  installEnvoy(),
  findHelm(3),
  downloadModule("github.com/envoyproxy/gateway", ENVOY_GATEWAY_MODULE),
]);

/** Installs the chart, and creates the Gateway `shop/public`. @returns the Gateway's URL */
export async function installEnvoyGateway(shell: Shell, cluster: TestCluster): Promise<string> {
  addProgramImage("envoy-gateway", controller, []);
  addProgramImage("envoy", envoy, (await run("ldd", [envoy])).match(/\/\S+/g) ?? []);
  const chart = `${module}/charts/gateway-helm`;
  // The chart comes from Envoy Gateway's source code, where values.yaml is only a template. So set the images and the pull policy here.
  await shell.run(
    `${helm} install envoy-gateway ${chart} --namespace envoy-gateway-system --create-namespace \\
      --values ${chart}/values.tmpl.yaml \\
      --set global.images.envoyGateway.image=${REGISTRY}/envoy-gateway:test \\
      --set global.images.envoyGateway.pullPolicy=IfNotPresent \\
      --set global.images.envoyProxy.image=${REGISTRY}/envoy:test`,
    cluster,
  );
  return createGateway(cluster);
}

/** Builds an image that contains one program and its shared libraries, and makes it available on all nodes. */
function addProgramImage(name: string, program: string, libraries: readonly string[]): void {
  const { images } = readFacts();
  const layer = join(images, name);
  cpSync(program, join(layer, "bin", name));
  for (const library of libraries) cpSync(library, join(layer, library), { dereference: true });
  // Envoy needs /dev/shm for shared memory and /dev/stdout for its access log. The fake kubelet provides neither, so the image must.
  const sharedMemory = join(layer, "dev/shm");
  mkdirSync(sharedMemory, { recursive: true });
  chmodSync(sharedMemory, 0o777);
  symlinkSync("null", join(layer, "dev/stdout"));
  addImage(images, name, { Layers: [layer], User: "65532:65532", Entrypoint: [name], Env: ["PATH=/bin"] });
}

async function createGateway(cluster: TestCluster): Promise<string> {
  const apiVersion = "gateway.networking.k8s.io/v1";
  await apply(cluster, [
    {
      apiVersion,
      kind: "GatewayClass",
      metadata: { name: "envoy" },
      spec: { controllerName: "gateway.envoyproxy.io/gatewayclass-controller" },
    },
    {
      apiVersion,
      kind: "Gateway",
      metadata: { name: "public", namespace: "shop" },
      spec: { gatewayClassName: "envoy", listeners: [{ name: "http", protocol: "HTTP", port: 80 }] },
    },
  ]);
  const readAddress = async () =>
    (await cluster.kubectl.ok("-n shop get gateway public -o jsonpath={.status.addresses[0].value}")) ||
    false;
  return `http://${await waitFor("the address of the Gateway", readAddress, WAIT)}/`;
}
