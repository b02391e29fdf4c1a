/** The tests run in order, with a real istiod in east. Both clusters export `orders`, and only west has its port 5672. */
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { after, before, test } from "node:test";
import { parse } from "yaml";
import { ORDERS, Shell } from "../install/user.ts";
import { log } from "../log.ts";
import { buildProgram } from "../programs/build.ts";
import { openClusters, type TestCluster } from "../support/test-cluster.ts";
import { isOf } from "../support/traffic.ts";
import {
  installBesideIstio,
  requestIstiod,
  sidecarConfig,
  startIstiod,
  writeNodeKubeconfig,
} from "./istiod.ts";
import { expectResponse, statusOf, stepsOf, untilPasses } from "./pages.ts";

const HTTP = `outbound|80||${ORDERS}`;
const QUEUE = `outbound|5672||${ORDERS}`;
const ENTRIES = "/apis/networking.istio.io/v1/namespaces/shop/serviceentries";
const ADD_PORT = `kubectl -n shop patch service orders -p '{"spec":{"ports":[{"name":"tcp-queue","port":5672,"targetPort":8080}]}}'`;

const { clusters } = openClusters();
const [east, west] = [clusters[0]!, clusters[1]!];
const shell = new Shell();
const program = await buildProgram("istiod", undefined, log, new AbortController().signal);
let istiod: AsyncDisposable | undefined;

before(async () => {
  await installBesideIstio(shell, east, west);
  await shell.run(`${ADD_PORT}; kubectl apply -f deploy/with/istio/orders-export.yaml`, west);
  istiod = await startIstiod(program, east);
});
after(() => istiod?.[Symbol.asyncDispose]());

async function endpointsOf(name: string) {
  const config = await sidecarConfig(east, [name]);
  const groups = config.find(({ clusterName }) => clusterName === name)?.endpoints ?? [];
  return groups.flatMap(({ locality, priority = 0, lbEndpoints }) =>
    lbEndpoints.map(({ endpoint, loadBalancingWeight, metadata }) => ({
      ...endpoint.address.socketAddress,
      cluster: isOf(east, endpoint.address.socketAddress.address) ? "east" : "west",
      locality: `${locality?.region}/${locality?.zone}`,
      priority,
      weight: loadBalancingWeight,
      isMutualTls: metadata.filterMetadata["envoy.transport_socket_match"]?.tlsMode === "istio",
    })),
  );
}

/** Waits until the sidecar has exactly the pods of these clusters. */
function expectPods(name: string, ...owners: readonly TestCluster[]): Promise<void> {
  return untilPasses(`the endpoints of ${name}`, async () => {
    const pods = await Promise.all(owners.map((each) => each.pods("shop", "app.kubernetes.io/name=orders")));
    assert.deepEqual(
      (await endpointsOf(name)).map(({ address, portValue }) => `${address}:${portValue}`).sort(),
      pods
        .flat()
        .map(({ status }) => `${status?.podIPs?.[0]?.ip}:8080`)
        .sort(),
    );
  });
}

/** Waits until the sidecar has the host, the ClusterSet IP and the numbers of endpoints that `causeway status` prints. */
function expectSameAsStatus(): Promise<void> {
  return untilPasses("the sidecar to agree with causeway status", async () => {
    const { ips, clusters: exporters } = (await statusOf(shell, east)).imports[0]!;
    const config = await sidecarConfig(east, [HTTP]);
    const host = config
      .flatMap((each) => each.virtualHosts ?? [])
      .find(({ domains }) => domains.includes(ORDERS));
    assert.ok(host?.domains.includes(ips[0]!), `the host is ${JSON.stringify(host)}`);
    const listener = JSON.stringify(config.filter(({ name }) => name === `${ips[0]}_5672`));
    assert.ok(listener.includes(QUEUE), `the listener is ${listener}`);
    assert.deepEqual(
      (await endpointsOf(HTTP)).map(({ cluster }) => cluster).sort(),
      exporters.flatMap(({ cluster, ready }) => Array<string>(ready).fill(cluster)).sort(),
    );
  });
}

/**
 * Takes the page's remedy in the clusters that istiod's log names. If a starting istiod processes a slice before its Service, it
 * hides the endpoints from other clusters: see `EndpointDiscoverabilityPolicy` in Istio's serviceexportcache.go.
 */
async function repairMissedEndpoints(): Promise<void> {
  await untilPasses("istiod to know the import in both clusters", async () => {
    const services = (await requestIstiod(east, "/debug/mcsz")) as Record<string, unknown>[];
    assert.equal(services.filter((each) => each.ClusterSetVIP).length, 2);
  });
  const page = readFileSync(`${shell.folder}/deploy/with/istio/sidecars.md`, "utf8");
  const [remedy] = /kubectl -n shop annotate endpointslices [^`]+/.exec(page)!;
  const logged = readFileSync(`${east.facts.folder}/istiod.log`, "utf8");
  for (const cluster of [east, west])
    if (logged.includes(`failed processing add event for ServiceImport shop/orders in cluster ${cluster.id}`))
      log(await shell.run(remedy, cluster));
}

test("by default, a sidecar knows no derived Service, and leaves the ClusterSet IP to kube-proxy", async () => {
  await expectResponse(east, west);
  await shell.run("kubectl apply -f deploy/examples/orders.yaml -f deploy/examples/orders-export.yaml", east);
  await expectPods("outbound|80||orders.shop.svc.cluster.local", east);
  assert.doesNotMatch(JSON.stringify(await sidecarConfig(east, [HTTP])), /derived-|_5672/);
  assert.deepEqual(await east.api.list(ENTRIES), []);
});

test("with ServiceEntries, a sidecar has the host, address and endpoints of causeway status", async () => {
  await shell.run(stepsOf("istio", "istiod sees only its own cluster"), east);
  await expectPods(HTTP, east, west);
  await expectPods(QUEUE, west);
  await expectSameAsStatus();
});

test("istiod's admission webhook accepts the ServiceEntries without a warning", async () => {
  const entries = await east.api.list(ENTRIES);
  assert.equal(entries.length, 2);
  for (const object of entries) {
    const request = { uid: "1", operation: "CREATE", kind: { kind: object.kind }, object };
    const review = await requestIstiod(east, "/validate", {
      apiVersion: "admission.k8s.io/v1",
      kind: "AdmissionReview",
      request,
    });
    assert.deepEqual((review as { response: unknown }).response, { uid: "1", allowed: true });
  }
});

test("a sidecar receives locality, weight and identity", async () => {
  await east.kubectl.ok('patch csm west --type merge -p {"spec":{"weight":5}}');
  await untilPasses("the weights", async () => {
    const found = (await endpointsOf(HTTP)).map(
      ({ cluster, locality, weight, isMutualTls }) =>
        `${cluster} ${locality} ${weight} ${isMutualTls ? "mTLS" : "plain"}`,
    );
    assert.match(found.sort().join(), /^(east eu\/eu-[ab] 1000 plain,){2}(west eu\/eu-c 50 mTLS,?){2}$/);
  });
  const cluster = (await sidecarConfig(east, [HTTP])).find(({ name }) => name === HTTP);
  assert.match(JSON.stringify(cluster), /"exact":"spiffe:\/\/cluster.local\/ns\/shop\/sa\/default"/);
});

test("a restart of the daemons does not write the ServiceEntries again", async () => {
  const first = await east.api.list(ENTRIES);
  for (const verb of ["restart", "status"])
    await shell.run(`kubectl -n causeway-system rollout ${verb} deployment/causeway`, east);
  await expectSameAsStatus();
  assert.deepEqual(await east.api.list(ENTRIES), first);
});

test("with destination-rule.yaml, a sidecar prefers its own zone", async () => {
  await shell.run("kubectl apply --validate=strict -f deploy/with/istio/destination-rule.yaml", east);
  await untilPasses("the priorities", async () => {
    const preferred = (await endpointsOf(HTTP)).filter(({ priority }) => priority === 0);
    assert.deepEqual(new Set(preferred.map(({ cluster }) => cluster)), new Set(["east"]));
  });
});

test("a FailoverPolicy and a drain move the traffic of a sidecar", async () => {
  await shell.run("sed s/cart/orders/ deploy/examples/cart-failover.yaml | kubectl apply -f -", east);
  await expectPods(HTTP, east);
  await east.kubectl.ok('patch csm east --type merge -p {"spec":{"drain":{"reason":"test"}}}');
  await expectPods(HTTP, west);
});

test("a sidecar uses mutual TLS for the added endpoints of a Service only with the page's rule", async (t) => {
  const [withIp, headless] = [
    "outbound|80||orders.shop.svc.cluster.local",
    "outbound|8080||peers.shop.svc.cluster.local",
  ];
  const identityAt = async (name: string) => {
    const cluster =
      (await sidecarConfig(east, [withIp])).find((each) => each.name === name) ?? assert.fail(`no ${name}`);
    return /spiffe:[^"]+/.exec(JSON.stringify(cluster.transportSocket ?? {}))?.[0];
  };
  const expectIdentity = (name: string, expected: string | undefined) =>
    untilPasses(`the TLS of ${name}`, async () => assert.equal(await identityAt(name), expected));
  const identity = "spiffe://cluster.local/ns/shop/sa/default";
  // The injector gives this label to pods with a sidecar.
  await east.kubectl.ok(
    "-n shop label pods -l app.kubernetes.io/name=orders security.istio.io/tlsMode=istio",
  );
  const peers = {
    apiVersion: "v1",
    kind: "Service",
    metadata: { name: "peers" },
    spec: {
      clusterIP: "None",
      selector: { "app.kubernetes.io/name": "orders" },
      ports: [{ name: "http", port: 8080 }],
    },
  };
  await east.create("/api/v1/namespaces/shop/services", peers);
  await expectIdentity(headless, identity);

  // Without local pods, both Services fail over to west.
  const attach = "-n shop annotate services orders peers";
  await east.kubectl.ok(`${attach} causeway.dev/attach=orders causeway.dev/attach-mode=local-first`);
  await east.kubectl.ok("-n shop scale deployment orders --replicas 0");
  t.after(async () => {
    await east.kubectl.ok(`${attach} causeway.dev/attach- causeway.dev/attach-mode-`);
    await east.kubectl.ok("-n shop scale deployment orders --replicas 2");
  });
  await untilPasses("the added endpoints", async () => {
    const found = (await endpointsOf(withIp)).map(({ cluster, isMutualTls }) => `${cluster} ${isMutualTls}`);
    assert.deepEqual(new Set(found), new Set(["west false"]));
  });
  for (const name of [withIp, headless]) await expectIdentity(name, undefined);

  await shell.run(stepsOf("istio", "Attached Services"), east);
  await shell.run(
    "sed s/orders/peers/ deploy/with/istio/attached-mutual-tls.yaml | kubectl apply -f -",
    east,
  );
  for (const name of [withIp, headless]) await expectIdentity(name, identity);
});

test("an istiod that sees all clusters has the addresses of causeway status, and ignores the drain", async () => {
  await shell.run(`${stepsOf("istio", "Stop writing ServiceEntries")}${ADD_PORT}`, east);
  await istiod?.[Symbol.asyncDispose]();
  await east.kubectl.ok("-n istio-system create secret generic west", [
    `--from-file=west=${await writeNodeKubeconfig(west)}`,
  ]);
  await east.kubectl.ok("-n istio-system label secret west istio/multiCluster=true");
  const values = readFileSync(`${shell.folder}/deploy/with/istio/istiod-values.yaml`, "utf8");
  istiod = await startIstiod(program, east, (parse(values) as { env: Record<string, string> }).env);
  await repairMissedEndpoints();
  await expectPods(HTTP, east, west);
  await expectSameAsStatus();
  const services = (await requestIstiod(east, "/debug/mcsz")) as Record<string, unknown>[];
  for (const cluster of [east, west]) {
    const { imports, exports } = await statusOf(shell, cluster);
    assert.deepEqual(
      services
        .filter((each) => each.Cluster === cluster.id)
        .map((each) => [[each.Namespace, each.Name].join("/"), each.ClusterSetVIP, each.Exported]),
      imports.map(({ service, ips }) => [service, ips[0], exports.some((each) => each.service === service)]),
    );
  }
  assert.deepEqual(await east.api.list(ENTRIES), []);
});
