import assert from "node:assert/strict";
import { globSync, readFileSync } from "node:fs";
import { before, test } from "node:test";
import { DRILL_NAMES } from "../../../src/cli/drills/plan.ts";
import { awaitCommand, expectCommand } from "../../cli/common/expect-command.ts";
import { startUi } from "../../clients/monitoring/ui.ts";
import { readFacts } from "../harness/facts.ts";
import { IMAGE } from "../harness/images.ts";
import { Shell, WAIT } from "../install/user.ts";
import { HELLO, helloService } from "../support/hello.ts";
import { Scene } from "../support/scene.ts";
import { openClusters, type TestCluster } from "../support/test-cluster.ts";
import { isOf, Traffic } from "../support/traffic.ts";
import type { ObjectWithSpec } from "../support/web.ts";
import { waitFor } from "../wait.ts";

const { clusters } = openClusters();
const west = clusters.find(({ id }) => id === "west")!;
const shell = new Shell();
const CONTEXTS = `--contexts ${clusters.map(({ id }) => id).join(",")}`;
const GAME_DAY = `game-day ${CONTEXTS} --cluster west --yes --hold 2s --timeout 4m`;

before(async () => {
  shell.useInThisProcess();
  const commands = `cd deploy/examples
    kubectl apply -f namespace.yaml -f cart.yaml
    causeway install --image ${IMAGE}
    kubectl -n shop rollout status deployment cart
    kubectl apply -f cart-export.yaml`;
  await Promise.all(clusters.map((cluster) => shell.run(commands, cluster)));
  await shell.run(`causeway join ${CONTEXTS} --timeout 4m`);
  await expectCommand(`status ${CONTEXTS} --wait`, 0);
});

test("status, peers, explain, whatif, trace and check reach the leader's pod", async (t) => {
  await awaitCommand("status --context east -o json", 0, /"sequencer": true/);
  t.diagnostic(await awaitCommand(`peers ${CONTEXTS}`, 0, /^east .*✓ \d+ms/m));
  await awaitCommand("explain shop/cart --context east", 0, /chosen: west reports it as ready/);
  await expectCommand("whatif --without west --context east", 0, /moves +shop\/cart/);
  t.diagnostic(await awaitCommand(`trace shop/cart ${CONTEXTS}`, 0, /DNS/i));
  t.diagnostic(
    await expectCommand(
      `check ${CONTEXTS} --wait`,
      0,
      /2 of 2 replicas ready/,
      /a query through .* reached the daemon/,
    ),
  );
});

test("drain and undrain move the traffic", async () => {
  await expectCommand(`drain west ${CONTEXTS} --for 1h`, 0, /east: west is drained until/);
  await awaitCommand("explain shop/cart --context east", 0, /last resort: west is drained/);
  await expectCommand(`undrain west ${CONTEXTS}`, 0, /east: west is not drained/);
});

test("draining and undraining one service loses no connection, and moves no other service", async (t) => {
  const east = clusters.find(({ id }) => id === "east")!;
  await using scene = await Scene.open([east, west]);
  using fromEast = await startClients(scene, east);
  using fromWest = await startClients(scene, west);
  const untilUsed = (traffic: Traffic, target: string, ...expected: readonly TestCluster[]) =>
    scene.within(90_000, `${target} to use ${expected.map(({ id }) => id).join(" and ")}`, async () => {
      const pods = traffic.podsSince(0, target).slice(-40);
      const used = new Set(pods.map((pod) => clusters.find((each) => pod && isOf(each, pod))));
      return (pods.length === 40 && used.symmetricDifference(new Set(expected)).size === 0) || undefined;
    });
  const untilUndrained = () =>
    Promise.all([untilUsed(fromEast, HELLO, east, west), untilUsed(fromWest, HELLO, west)]);
  await untilUndrained();
  for (const traffic of [fromEast, fromWest]) await untilUsed(traffic, "other", west);

  const sinceMs = Date.now();
  const hello = `west --service ${scene.namespace}/${HELLO} ${CONTEXTS}`;
  t.diagnostic(await expectCommand(`drain ${hello}`, 0));
  for (const traffic of [fromEast, fromWest]) await untilUsed(traffic, HELLO, east);
  t.diagnostic(await expectCommand(`undrain ${hello}`, 0));
  await untilUndrained();
  for (const traffic of [fromEast, fromWest]) {
    const [drained, other] = [traffic.stats(HELLO, sinceMs), traffic.stats("other", sinceMs, west)];
    t.diagnostic(`${drained.lost} of ${drained.sent} lost; ${other.worse} of ${other.sent} others moved`);
    assert.deepEqual([drained.lost, other.lost, other.worse], [0, 0, 0]);
  }
});

/** Exports `hello` and `other` with the same pods, and connects to both. Clients prefer west, except those of `hello` in east. */
async function startClients(scene: Scene, cluster: TestCluster): Promise<Traffic> {
  const service = helloService({ sessionAffinity: "None", sessionAffinityConfig: null });
  await scene.deploy(cluster, { service, replicas: 2 });
  await cluster.create(scene.path("services"), { ...service, metadata: { name: "other" } });
  await cluster.create<ObjectWithSpec>(scene.path("failoverpolicies"), {
    apiVersion: "causeway.dev/v1alpha1",
    kind: "FailoverPolicy",
    metadata: { name: "west-first" },
    spec: {
      targetRef: cluster === west ? { selector: {} } : { name: "other" },
      tiers: [{ type: "Clusters", clusters: ["west"] }],
    },
  });
  const targets: Record<string, string> = {};
  for (const name of [HELLO, "other"]) {
    await cluster.export(scene.namespace, name);
    const readIp = async () => (await cluster.serviceImport(scene.namespace, name))?.spec.ips?.[0];
    targets[name] = `tcp=${await scene.within(60_000, `the ClusterSet IP of ${name}`, readIp)}`;
  }
  return new Traffic(cluster, targets);
}

test("gather saves the log and metrics of each replica, and no private key", async () => {
  const folder = `${shell.folder}/gathered`;
  await expectCommand(`gather --context west --dir ${folder}`, 0);
  const read = (pattern: string) =>
    globSync(`${folder}/west/${pattern}`).map((file) => readFileSync(file, "utf8"));
  assert.equal(read("replicas/*/daemon.log").filter((log) => log.includes('"west"')).length, 2);
  assert.equal(read("replicas/*/metrics.txt").filter((text) => text.includes("causeway_")).length, 2);
  const all = read("**/*.{json,txt,log}").join("");
  assert.match(all, /BEGIN causeway/);
  const key = await west.kubectl.ok(
    "-n causeway-system get secret causeway-tls -o jsonpath={.data.tls\\.key}",
  );
  for (const secret of [key, atob(key).split("\n")[2]!, west.facts.api.token])
    assert.ok(!all.includes(secret));
});

test("verify proves names, packets and failover, and deletes its namespace", async (t) => {
  t.diagnostic(
    await expectCommand(
      `verify ${CONTEXTS}`,
      0,
      /east to west +the pod in west responded/,
      /the reserve got 0 of 30 connections/,
      /0 failed, 0 skipped/,
    ),
  );
  for (const cluster of clusters) {
    await cluster.waitForNamespaceCleanup();
    assert.doesNotMatch(await cluster.kubectl.ok("get namespaces"), /verify/);
  }
});

test("verify fails if the reserve gets traffic beside the own pod", async (t) => {
  const east = clusters.find(({ id }) => id === "east")!;
  const query = "-n leak get services -l causeway.dev/managed-by -o jsonpath={.items[?(@.spec.selector)]}";
  const findDerived = async ({ kubectl }: TestCluster) =>
    JSON.parse(
      await waitFor("the derived Service", async () => (await kubectl.ok(query)) || undefined, WAIT),
    );
  const create = ({ kubectl }: TestCluster, object: object) =>
    kubectl.ok("-n leak create -f - -o jsonpath={.spec.ports[0].nodePort}", [], {
      input: JSON.stringify(object),
    });
  // A node port leads to the pod in west: of two entries for that pod's own address, kube-proxy would read either one.
  const useReserve = async () => {
    const [inEast, inWest] = await Promise.all([east, west].map(findDerived));
    const { selector, ports } = inWest.spec;
    const nodePort = await create(west, {
      apiVersion: "v1",
      kind: "Service",
      metadata: { name: "reserve" },
      spec: { type: "NodePort", selector, ports },
    });
    const address = await west.kubectl.ok(
      "get nodes -o jsonpath={.items[0].status.addresses[?(@.type=='InternalIP')].address}",
    );
    await create(east, {
      apiVersion: "discovery.k8s.io/v1",
      kind: "EndpointSlice",
      metadata: { name: "reserve", labels: { "kubernetes.io/service-name": inEast.metadata.name } },
      addressType: address.includes(":") ? "IPv6" : "IPv4",
      ports: [{ name: ports[0].name, port: Number(nodePort) }],
      endpoints: [{ addresses: [address] }],
    });
  };
  for (const { kubectl } of [east, west]) {
    await kubectl.ok("create namespace leak");
    t.after(() => kubectl.ok("delete namespace leak"));
  }
  // East is tested last, so that the slice exists by then.
  const verify = "verify --contexts west,east -n leak --only failover --timeout 60s";
  const [output] = await Promise.all([
    expectCommand(verify, 2, /✗ east +the reserve got \d+ of 30/, /✓ west/),
    useReserve(),
  ]);
  t.diagnostic(output);
});

test("check prints the command that starts a stopped daemon, and ui continues with the new pods", async () => {
  await using ui = await startUi(readFacts().kubeconfig, ["west"]);
  const showsCart = async () =>
    (await (await fetch(new URL("views/0/page/overview", ui.url))).text()).includes("shop/cart") || undefined;
  assert.ok(await showsCart());
  await west.kubectl.ok("-n causeway-system scale deployment causeway --replicas=0");
  const output = await awaitCommand("check --context west --only daemon", 2, /no daemon runs/);
  await expectCommand("status --context west", 2, /Deployment causeway is scaled to 0/);
  await shell.run(/repair: +(.*)/.exec(output)![1]!);
  await expectCommand("check --context west --only daemon --wait", 0);
  await waitFor("the page to show the service again", showsCart, WAIT);
  await awaitCommand("peers --context east", 0, /^east +-( +✓ \S+)+$/m);
});

test("game-day without --faults does not run a drill that needs a program", async () => {
  await expectCommand(`${GAME_DAY} --only cluster`, 1, /^cluster +! not run/m);
});

for (const drill of DRILL_NAMES) {
  const skip = drill === "link" && clusters.length < 3 && "needs --clusters 3";
  test(`game-day predicts and undoes the drill "${drill}"`, { skip }, async (t) => {
    t.diagnostic(
      await expectCommand(
        `${GAME_DAY} --only ${drill} --faults ${import.meta.dirname}/faults.ts`,
        0,
        /✓ as predicted/,
      ),
    );
  });
}

test("verify finds a firewall in one direction, and keeps a namespace that it did not create", async (t) => {
  const firewall = (action: string) =>
    west.inside(
      `iptables -w -t raw ${action} PREROUTING -d ${west.facts.podCidrs[0]} -p tcp --dport 8080 -j DROP`.split(
        " ",
      ),
    );
  await firewall("-I");
  t.after(() => firewall("-D"));
  for (const { kubectl } of clusters)
    await kubectl.ok("label namespace shop pod-security.kubernetes.io/enforce=restricted");
  await expectCommand(
    `verify ${CONTEXTS} -n shop --only connect --timeout 45s`,
    2,
    /✗ east to west .*firewalls/,
    /✓ west to east/,
  );
  assert.equal(
    await west.kubectl.ok("-n shop get serviceexports -o jsonpath={.items[*].metadata.name}"),
    "cart",
  );
});

/** Runs `check --in-cluster` in a pod. @returns its exit status and output */
async function checkInPod(name: string, options: string): Promise<string> {
  await west.kubectl.ok(`run ${name} --restart=Never --image=${IMAGE} -- check --in-cluster ${options}`);
  const readCode = async () =>
    (await west.kubectl.ok(`get pod ${name} -o jsonpath={..state.terminated.exitCode}`)) || undefined;
  return `${await waitFor(`the end of pod ${name}`, readCode, WAIT)} ${await west.kubectl.ok(`logs ${name}`)}`;
}

test("check finds that CoreDNS does not forward the zone, and --fix repairs it", async () => {
  const corefile = await west.kubectl.ok("-n kube-system get configmap coredns -o jsonpath={.data.Corefile}");
  await west.api.merge("/api/v1/namespaces/kube-system/configmaps/coredns", {
    data: { Corefile: corefile.replace(/# BEGIN causeway.*/s, "") },
  });
  await expectCommand("check --context west --only dns", 2, /repair: .* check --fix dns --context west/);
  await west.kubectl.ok("-n kube-system delete pods --all");
  await west.kubectl.ok("-n kube-system rollout status deployment coredns");
  assert.match(await checkInPod("broken", "--timeout 10s"), /^2 .*✗ ClusterDns/s);
  await expectCommand(
    "check --context west --only dns --fix dns --yes --wait",
    0,
    /^\+ clusterset\.local:53/m,
  );
  assert.match(
    await checkInPod("repaired", "--only daemon,dns"),
    /^0 .*2 replicas ready.*server forwards clusterset/s,
  );
});
