/** The services in the tests of pools. The clients run in east, and prefer the servers in west. */
import assert from "node:assert/strict";
import { globSync, rmSync, writeFileSync } from "node:fs";
import { commandsOf } from "../../clients/documents.ts";
import { readManual } from "../../clients/install/manual.ts";
import { isReady, until } from "../failures/staged/pods.ts";
import { apply } from "../gitops/cluster-steps.ts";
import { IMAGE } from "../harness/images.ts";
import { WAIT } from "../install/user.ts";
import { east, inSystem, SHOP, shell, west } from "../kubelet/shop.ts";
import { endpointsOf } from "../support/objects.ts";
import { resourcePath, type TestCluster } from "../support/test-cluster.ts";
import { isOf } from "../support/traffic.ts";
import { deploymentOf, programs, SHARED, TLS } from "./host-pods.ts";

export const PAGE = readManual("topics/client-recipes");
/** The names of the services, by the settings of their servers. Each also has a headless service. */
export const SERVICES = { defaults: "cart", recipe: "cart-recipe" } as const;
const REPLICAS = 2;
/** After this time, CoreDNS has no older answer for a headless name. A pool that starts with one would stay with those pods. */
export const DNS_CACHE_MS = 10_000;
const PORTS = [8080, 8443, 9090].map((port) => ({ name: `port-${port}`, port }));
/** Both databases accept writes, so nothing but Causeway and the operator keeps a client from the wrong one. */
const POSTGRESQL = `install -d -o postgres /data
  exec setpriv --reuid=postgres --regid=postgres --clear-groups sh -ec '
    initdb --encoding=UTF8 --no-sync --auth=trust
    echo host all all all trust >> /data/pg_hba.conf
    echo "CREATE TABLE visits (n int)" | postgres --single -F postgres
    exec postgres -F -c listen_addresses=0.0.0.0 -c unix_socket_directories= -c cluster_name=$CLUSTER'`;

export async function installWithXds(): Promise<void> {
  await Promise.all([east, west].map((each) => shell.run(`causeway install --image ${IMAGE}`, each)));
  const settings = await inSystem(
    east,
    String.raw`get configmap causeway -o jsonpath='{.data.daemon\.yaml}'`,
  );
  await east.api.merge(resourcePath("configmaps", "causeway-system", "causeway"), {
    data: { "daemon.yaml": `${settings}xds: {listen: ":7302"}\n` },
  });
  await inSystem(
    east,
    "expose deployment causeway --name causeway-xds --port 7302 --labels app=causeway-xds",
  );
  for (const verb of ["restart", "status"]) await inSystem(east, `rollout ${verb} deployment causeway`);
  await shell.run("causeway join --contexts east,west --timeout 4m");
}

export async function deployServers(cluster: TestCluster): Promise<void> {
  await apply(cluster, databaseObjects(cluster));
  for (const name of Object.values(SERVICES)) {
    await apply(cluster, cartObjects(cluster, name));
    await shell.run(commandsOf(PAGE, "## Servers").replaceAll("cart", name), cluster);
    await cluster.kubectl.ok(`-n ${SHOP} scale deployment ${name} --replicas=${REPLICAS}`);
  }
}

function cartObjects(cluster: TestCluster, name: string): readonly object[] {
  const variables = {
    CLUSTER: cluster.id,
    RECIPE: String(name === SERVICES.recipe),
    BROKEN_FILE: brokenFile(cluster),
    CERTIFICATE_FILE: TLS.certificate,
    KEY_FILE: TLS.key,
  };
  const readinessProbe = { httpGet: { port: 8080 }, periodSeconds: 1 };
  const spec = { selector: { app: name }, ports: PORTS };
  return [
    deploymentOf({ name, replicas: 0, script: `exec ${programs.go} serve`, variables, readinessProbe }),
    ...exportedService(name, spec),
    ...exportedService(`${name}-headless`, { ...spec, clusterIP: "None" }),
    policyFor(name),
    policyFor(`${name}-headless`, { headless: "Nearest" }),
  ];
}

function databaseObjects(cluster: TestCluster): readonly object[] {
  const bin = globSync("/usr/lib/postgresql/*/bin")[0] ?? assert.fail("needs apt-get install postgresql");
  return [
    deploymentOf({
      name: "db",
      replicas: 1,
      script: POSTGRESQL,
      variables: { PATH: `${bin}:/usr/bin`, PGDATA: "/data", CLUSTER: cluster.id },
      readinessProbe: { tcpSocket: { port: 5432 }, periodSeconds: 2 },
      // After SIGTERM, PostgreSQL waits for its clients.
      podSpec: { terminationGracePeriodSeconds: 1 },
    }),
    ...exportedService("db", { selector: { app: "db" }, ports: [{ name: "sql", port: 5432 }] }),
  ];
}

function exportedService(name: string, spec: object): readonly object[] {
  const metadata = { name, namespace: SHOP };
  return [
    { apiVersion: "v1", kind: "Service", metadata, spec },
    { apiVersion: "multicluster.x-k8s.io/v1beta1", kind: "ServiceExport", metadata },
  ];
}

/** The short hold only saves time between the scenes: by default, it doubles with each failure. */
function policyFor(name: string, dns?: object): object {
  const tiers = [west, east].map(({ id }) => ({ type: "Clusters", clusters: [id] }));
  return {
    apiVersion: "causeway.dev/v1alpha1",
    kind: "FailoverPolicy",
    metadata: { name, namespace: SHOP },
    spec: { targetRef: { name }, mode: "ActivePassive", tiers, hold: { maxSeconds: 5 }, dns },
  };
}

function brokenFile({ id }: TestCluster): string {
  return `${SHARED}/broken-${id}`;
}

/** Makes the servers of a cluster return errors, also to their readiness probes, until disposal. */
export function breakServers(cluster: TestCluster): Disposable {
  writeFileSync(brokenFile(cluster), "");
  return { [Symbol.dispose]: () => rmSync(brokenFile(cluster)) };
}

/** Waits until all servers of a cluster are ready, and their old pods are gone. */
export function untilSettled(cluster: TestCluster): Promise<void> {
  const check = async (): Promise<void> => {
    const pods = await cluster.pods(SHOP, `app in (db,${Object.values(SERVICES).join()})`);
    assert.deepEqual(pods.map(isReady), Array(2 * REPLICAS + 1).fill(true));
  };
  return until(`the servers of ${cluster.id}`, check, WAIT.timeoutMs);
}

/** Waits until the EndpointSlices in east send new connections to all servers of this cluster. */
export async function untilServedBy(cluster: TestCluster): Promise<void> {
  for (const name of Object.values(SERVICES)) await untilInUse(cluster, name, REPLICAS);
}

/** Restores the state with which each scene begins. */
export async function returnToWest(): Promise<void> {
  await untilServedBy(west);
  for (const cluster of [west, east]) await untilSettled(cluster);
  await raiseTerm(west);
}

/** Waits until all replicas of CoreDNS answer a headless name with pods of west. A pool stays with the pods of its first answer. */
export async function untilResolvedToWest(): Promise<void> {
  const name = `${SERVICES.defaults}-headless.${SHOP}.svc.clusterset.local`;
  await until(`${name} to resolve to west`, async () => {
    for (const { status } of await east.pods("kube-system", "k8s-app=kube-dns")) {
      const answer = (await east.inside(["dig", "+short", `@${status!.podIPs![0]!.ip}`, name])).trim();
      assert.deepEqual(
        answer.split("\n").map((address) => isOf(west, address)),
        Array(REPLICAS).fill(true),
      );
    }
  });
}

export function untilInUse({ id }: TestCluster, service: string, podCount: number): Promise<void> {
  const check = async (): Promise<void> => {
    const endpoints = endpointsOf(await east.importedSlices(SHOP, service, id));
    assert.equal(endpoints.filter(({ conditions }) => conditions?.ready).length, podCount);
  };
  return until(`new connections to ${service} to go to ${id}`, check, WAIT.timeoutMs);
}

export function promote({ id }: TestCluster): Promise<string> {
  return shell.run(`causeway promote ${SHOP}/db --to ${id} --contexts east,west`);
}

/** Promotes a database by its annotation, as a database operator does, and waits until east follows. */
export async function raiseTerm(cluster: TestCluster): Promise<void> {
  const term = Number(await east.kubectl.ok("get csm east -o jsonpath={.status.terms[0].term}")) + 1;
  await cluster.api.merge(resourcePath("serviceexports", SHOP, "db"), {
    metadata: { annotations: { "causeway.dev/term": String(term) } },
  });
  await untilInUse(cluster, "db", 1);
}
