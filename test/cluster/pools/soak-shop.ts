/** The workloads of agent-soak.bare.ts. Both clusters run the service, and the Go clients of each prefer the other cluster's pods. */
import assert from "node:assert/strict";
import { cpSync } from "node:fs";
import { join } from "node:path";
import { createNamespace, isReady, startPods, until } from "../failures/staged/pods.ts";
import { apply } from "../gitops/cluster-steps.ts";
import { readFacts } from "../harness/facts.ts";
import { addImage } from "../harness/images.ts";
import { WAIT } from "../install/user.ts";
import { east, SHOP, shell, west } from "../kubelet/shop.ts";
import { log } from "../log.ts";
import { buildProgram } from "../programs/build.ts";
import { endpointsOf } from "../support/objects.ts";
import type { TestCluster } from "../support/test-cluster.ts";
import { Results } from "./results.ts";

export const CART = "cart";
export const PORTS = [8080, 8443, 9090];
/** It has one connection, and ten calls per second. */
export const BUSY_CLIENT = "grpc-go-busy";
export const CLIENTS = [
  BUSY_CLIENT,
  "grpc-go-stream",
  "grpc-go-quiet-stream",
  "go-http1",
  "go-http1-no-deadline",
  "go-http2",
];
const IMAGE = "pools";
const REPLICAS = 2;
/** A pod without a request gets almost no CPU time while others start. */
const resources = { requests: { cpu: "100m" } };

export function otherThan(cluster: TestCluster): TestCluster {
  return cluster === east ? west : east;
}

/** Builds the image from programs/go, with a certificate for the service. */
export async function prepareImage(): Promise<void> {
  const layer = join(shell.folder, IMAGE);
  cpSync(await buildProgram("pools", undefined, log, new AbortController().signal), join(layer, "pools"));
  await shell.run(`
    openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=shop -keyout ${layer}/tls.key -out ${layer}/tls.crt \\
      -addext 'subjectAltName=DNS:*.${SHOP}.svc.clusterset.local'`);
  addImage(readFacts().images, IMAGE, { Layers: [layer], User: "0:0", Entrypoint: ["/pools"] });
}

function containerOf(name: string, args: readonly string[], variables: Record<string, string>): object {
  const env = Object.entries(variables).map(([key, value]) => ({ name: key, value }));
  return { name, image: IMAGE, args, env, resources };
}

export async function deployServers(cluster: TestCluster): Promise<void> {
  const metadata = { name: CART, namespace: SHOP };
  const labels = { app: CART };
  const variables = { CLUSTER: cluster.id, CERTIFICATE_FILE: "/tls.crt", KEY_FILE: "/tls.key" };
  const container = {
    ...containerOf(CART, ["serve"], variables),
    readinessProbe: { tcpSocket: { port: PORTS[0] }, periodSeconds: 2 },
    lifecycle: { preStop: { sleep: { seconds: 5 } } },
  };
  const template = { metadata: { labels }, spec: { containers: [container] } };
  const ports = PORTS.map((port) => ({ name: `port-${port}`, port }));
  const tiers = [otherThan(cluster), cluster].map(({ id }) => ({ type: "Clusters", clusters: [id] }));
  await createNamespace(cluster, SHOP);
  await apply(cluster, [
    {
      apiVersion: "apps/v1",
      kind: "Deployment",
      metadata,
      spec: { replicas: REPLICAS, selector: { matchLabels: labels }, template },
    },
    { apiVersion: "v1", kind: "Service", metadata, spec: { selector: labels, ports } },
    { apiVersion: "multicluster.x-k8s.io/v1beta1", kind: "ServiceExport", metadata },
    {
      apiVersion: "causeway.dev/v1alpha1",
      kind: "FailoverPolicy",
      metadata,
      // By default, the hold doubles with each failure, and the clients would soon have no connection that an outage affects.
      spec: { targetRef: { name: CART }, mode: "ActivePassive", tiers, hold: { maxSeconds: 5 } },
    },
  ]);
  await untilSettled(cluster);
}

/** Waits until all servers of a cluster are ready, and their old pods are gone. */
export function untilSettled(cluster: TestCluster): Promise<void> {
  const check = async (): Promise<void> =>
    assert.deepEqual((await cluster.pods(SHOP, `app=${CART}`)).map(isReady), Array(REPLICAS).fill(true));
  return until(`the servers of ${cluster.id}`, check, WAIT.timeoutMs);
}

/** Waits until new connections from the clients' node reach the other cluster. kube-proxy can be seconds behind the EndpointSlices. */
export function untilUsingOtherCluster(cluster: TestCluster): Promise<void> {
  const other = otherThan(cluster).id;
  const check = async (): Promise<void> => {
    const endpoints = endpointsOf(await cluster.importedSlices(SHOP, CART, other));
    assert.equal(endpoints.filter(({ conditions }) => conditions?.ready).length, REPLICAS);
    const [address] = (await cluster.serviceImport(SHOP, CART))!.spec.ips!;
    const curl = ["curl", "-fsS", "--noproxy", "*", "--max-time", "2", `http://${address}:${PORTS[0]}`];
    for (let count = 0; count < 10; count += 1) assert.equal(await cluster.inside(curl), other);
  };
  return until(`new connections to leave ${cluster.id}`, check, WAIT.timeoutMs);
}

/** Starts a pod with all clients on the first node. */
export async function startClients(cluster: TestCluster): Promise<Results> {
  const variables = { HOST: `${CART}.${SHOP}.svc.clusterset.local`, SSL_CERT_FILE: "/tls.crt" };
  const [pod] = await startPods(cluster, SHOP, "client", cluster.facts.nodes.slice(0, 1), {
    containers: [containerOf("client", CLIENTS, variables)],
  });
  return new Results(cluster, SHOP, pod!.name);
}
