/** Traefik runs on the first node of the clients' cluster, and serves an Ingress and an HTTPRoute that name attached Services. */
import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { globSync, readFileSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, before, test } from "node:test";
import { run } from "../commands.ts";
import { installFromConda } from "../programs/conda.ts";
import { Scene } from "../support/scene.ts";
import { openClusters } from "../support/test-cluster.ts";
import { isOf, Traffic } from "../support/traffic.ts";
import { answeredBy, deployWeb, lossText, scaleWeb, untilReserve, WEB_REPLICAS } from "../support/web.ts";
import { RECIPE, SPLIT, WEST_SERVICE } from "./gateway-page.ts";

const TRAEFIK_VERSION = "3.7.1";
/** The Go module has the CRDs. */
const GATEWAY_API = "sigs.k8s.io/gateway-api@v1.5.1";
/** The second Traefik applies changes sooner than by default. */
const [INGRESS_PORT, QUICK_INGRESS_PORT, GATEWAY_PORT] = [8_001, 8_002, 8_003];

const { clusters } = openClusters();
const [other, own] = [clusters[0]!, clusters.at(-1)!];
const parts = new AsyncDisposableStack();
let scene: Scene;

before(async () => {
  const bin = await installFromConda("traefik", TRAEFIK_VERSION);
  const { Dir } = JSON.parse(
    await run("go", ["mod", "download", "-json", GATEWAY_API], { folder: tmpdir() }),
  );
  for (const file of globSync(`${Dir}/config/crd/standard/*s.yaml`).filter((each) => !each.includes("_vap_")))
    await own.kubectl.ok("apply --server-side -f", [file]);
  scene = parts.use(await Scene.open(clusters));
  for (const cluster of [other, own]) await deployWeb(scene, cluster, "cart");
  await own.kubectl.ok(`-n ${scene.namespace} annotate service cart causeway.dev/attach=cart`);
  await untilReserve(scene, own, "cart");
  const program = join(bin, "traefik");
  startTraefik(
    program,
    INGRESS_PORT,
    `--entryPoints.gateway.address=:${GATEWAY_PORT}`,
    `--providers.kubernetesGateway.namespaces=${scene.namespace}`,
  );
  startTraefik(program, QUICK_INGRESS_PORT, "--providers.providersThrottleDuration=100ms");
});

after(() => parts.disposeAsync());

function startTraefik(program: string, port: number, ...more: readonly string[]): void {
  const { folder, nodes, api } = own.facts;
  const kubeconfig = join(folder, `traefik-${port}.kubeconfig`);
  const inside = readFileSync(join(folder, "proxy.kubeconfig"), "utf8");
  writeFileSync(kubeconfig, inside.replace(/(token"?: *)"?[\w.-]+"?/, `$1"${api.token}"`));
  const flags = [
    "--global.checkNewVersion=false",
    "--global.sendAnonymousUsage=false",
    `--entryPoints.ingress.address=127.0.0.1:${port}`,
    "--entryPoints.ingress.asDefault=true",
    `--providers.kubernetesIngress.namespaces=${scene.namespace}`,
    ...more,
    `--log.filePath=${join(folder, `traefik-${port}.log`)}`,
  ];
  const child = spawn(
    "setpriv",
    ["--pdeathsig", "KILL", "ip", "netns", "exec", nodes[0]!.namespace, program, ...flags],
    {
      env: { PATH: process.env.PATH, KUBECONFIG: kubeconfig },
      stdio: ["ignore", "ignore", "inherit"],
    },
  );
  parts.defer(() => void child.kill("SIGKILL"));
}

async function apply(input: string): Promise<void> {
  await own.kubectl.ok(`-n ${scene.namespace} apply -f -`, [], { input });
}

test("Traefik serves an Ingress from the other cluster after the own pods are gone, and returns with them", async (t) => {
  await own.kubectl.ok(`-n ${scene.namespace} create ingress cart --rule=/*=cart:80`);
  using traffic = new Traffic(own, {
    Ingress: `http=127.0.0.1:${INGRESS_PORT}`,
    "Ingress with a throttle of 100 ms": `http=127.0.0.1:${QUICK_INGRESS_PORT}`,
  });
  await answeredBy(traffic, own);
  const healthyMs = Date.now();
  await answeredBy(traffic, own);
  assert.equal(traffic.stats("Ingress", healthyMs, own).worse, 0, "the reserve gets no request");
  const failedMs = Date.now();
  await scaleWeb(scene, own, "cart", 0);
  await answeredBy(traffic, other);
  for (const target of traffic.targets) t.diagnostic(`pods lost, ${lossText(traffic, target, failedMs)}`);
  const returnedMs = Date.now();
  await scaleWeb(scene, own, "cart", WEB_REPLICAS);
  await answeredBy(traffic, own);
  for (const target of traffic.targets) t.diagnostic(`pods back, ${lossText(traffic, target, returnedMs)}`);
});

test("the manual's HTTPRoute with two weighted backends moves 10 % of the requests to the other cluster", async (t) => {
  await apply(`
apiVersion: gateway.networking.k8s.io/v1
kind: GatewayClass
metadata: {name: traefik}
spec: {controllerName: traefik.io/gateway-controller}
---
apiVersion: gateway.networking.k8s.io/v1
kind: Gateway
metadata: {name: public}
spec: {gatewayClassName: traefik, listeners: [{name: http, protocol: HTTP, port: ${GATEWAY_PORT}}]}
`);
  for (const example of [RECIPE, WEST_SERVICE, SPLIT])
    await apply(
      example
        .replaceAll("namespace: shop", `namespace: ${scene.namespace}`)
        .replace(/clusters: west/, `clusters: ${other.id}`),
    );
  using traffic = new Traffic(own, { route: `http=127.0.0.1:${GATEWAY_PORT}` });
  const isRemote = (pod: string | undefined) => pod !== undefined && isOf(other, pod);
  await scene.within(60_000, "an answer from the other cluster", async () =>
    traffic.podsSince(0, "route").find(isRemote),
  );
  const sinceMs = Date.now();
  const pods = await scene.within(60_000, "400 answers", async () => {
    const answered = traffic.podsSince(sinceMs, "route").filter((pod) => pod !== undefined);
    return answered.length >= 400 ? answered.slice(0, 400) : undefined;
  });
  const remoteCount = pods.filter(isRemote).length;
  t.diagnostic(`${remoteCount} of 400 answers from ${other.id}; ${lossText(traffic, "route", sinceMs)}`);
  // Traefik's weighted round robin is not random.
  assert.ok(Math.abs(remoteCount - 40) <= 4, `${remoteCount} of 400`);
});
