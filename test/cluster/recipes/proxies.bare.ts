/** Runs the configurations for nginx and HAProxy, and the curl command, of deploy/manual/topics/client-recipes.md. */
import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { after, type TestContext } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { blocksOf, commandsOf } from "../../clients/documents.ts";
import { readManual } from "../../clients/install/manual.ts";
import { startPods, until } from "../failures/staged/pods.ts";
import { Shell } from "../install/user.ts";
import { log } from "../log.ts";
import { unpackDebian, variablesFor } from "../programs/debian.ts";
import { REQUEST } from "../support/hello.ts";
import { unplug } from "../support/packets.ts";
import { Scene } from "../support/scene.ts";
import { openClusters, type TestCluster } from "../support/test-cluster.ts";
import { isOf, PRINT_DELAY_MS, Traffic } from "../support/traffic.ts";
import { answeredBy, deployWeb, lossText, scaleWeb, WEB_REPLICAS } from "../support/web.ts";
import { step } from "../with/pages.ts";
import { installAndJoin } from "./clusterset.ts";

const { clusters } = openClusters();
const [other, own] = [clusters[0]!, clusters[1]!];
const shell = new Shell();
const PAGE = readManual("topics/client-recipes");
const ENV = ["env", ...variablesFor(await unpackDebian("proxies", ["nginx", "haproxy"], log))];
const [HAPROXY = "", SRV_LINE = ""] = blocksOf(PAGE, "haproxy");
/** A request may take several attempts of 1 s. */
const PACE = { everyMs: 100, timeoutMs: 8_000 };
/** Longer than the TTL and the time in which a proxy drops an address. */
const OBSERVED_MS = 15_000;
const SRV = "HAProxy with SRV";
let scene: Scene;
let traffic: Traffic;

after(() => traffic?.[Symbol.dispose]());

function inScene(text: string): string {
  return text.replaceAll(".shop.svc", `.${scene.namespace}.svc`);
}

/** @returns the target for {@link Traffic} */
async function startProxy(name: string, configuration: string, command: readonly string[]): Promise<string> {
  const file = join(shell.folder, `${name}.conf`);
  writeFileSync(file, inScene(configuration));
  const containers = [{ name, image: name, command: [...ENV, ...command, file] }];
  const [pod] = await startPods(own, scene.namespace, name, own.facts.nodes.slice(0, 1), { containers });
  return `http=${pod!.address}:8080`;
}

/** The paths that Debian's nginx has by default exist only if its package is installed. */
function startNginx(): Promise<string> {
  const paths = ["client_body", "proxy", "fastcgi", "uwsgi", "scgi"].map(
    (name) => `${name}_temp_path ${shell.folder};`,
  );
  const http = ["access_log off;", ...paths, ...blocksOf(PAGE, "nginx")].join("\n");
  const main = `daemon off; user root; pid ${shell.folder}/nginx.pid; events {}`;
  return startProxy("nginx", `${main}\nhttp {\n${http}}\n`, ["nginx", "-e", "stderr", "-c"]);
}

async function setPolicy(spec: object): Promise<void> {
  const input = JSON.stringify({
    apiVersion: "causeway.dev/v1alpha1",
    kind: "FailoverPolicy",
    metadata: { name: "cart" },
    spec: { targetRef: { name: "cart" }, ...spec },
  });
  await own.kubectl.ok(`-n ${scene.namespace} apply -f -`, [], { input });
}

function tier(...members: readonly TestCluster[]): object {
  return { type: "Clusters", clusters: members.map(({ id }) => id) };
}

/** Waits until each proxy has used this number of pods, and lost no request, in the last seconds. */
function untilPodsInUse(count: number, windowMs = 5_000): Promise<void> {
  return until(`each proxy to use ${count} pods`, () => {
    for (const target of traffic.targets) {
      const pods = new Set(traffic.podsSince(Date.now() - windowMs, target));
      assert.ok(
        pods.size === count && !pods.has(undefined),
        `${target} uses ${[...pods].map(String).join(" ")}`,
      );
    }
  });
}

/** Asserts that the proxies answer each request that begins in the next seconds. */
async function expectNoLoss(t: TestContext): Promise<void> {
  const sinceMs = Date.now();
  await sleep(OBSERVED_MS + PACE.timeoutMs + PRINT_DELAY_MS);
  for (const target of traffic.targets) {
    const { sent, lost } = traffic.stats(target, sinceMs);
    t.diagnostic(lossText(traffic, target, sinceMs));
    assert.ok(sent > 0 && lost === 0, lossText(traffic, target, sinceMs));
  }
}

step("nginx and HAProxy use the pods of both clusters", async () => {
  await installAndJoin(shell, [other, own]);
  scene = await Scene.open([other, own]);
  for (const cluster of [other, own]) await deployWeb(scene, cluster, "cart", 2, { clusterIP: "None" });
  const targets = {
    nginx: await startNginx(),
    HAProxy: await startProxy("haproxy", HAPROXY, ["haproxy", "-f"]),
    [SRV]: await startProxy("haproxy-srv", HAPROXY.replace(/^ +server-template .*\n/m, SRV_LINE), [
      "haproxy",
      "-f",
    ]),
  };
  traffic = new Traffic(own, targets, { namespace: scene.namespace, pod: REQUEST }, PACE);
  await untilPodsInUse(2 * WEB_REPLICAS);
});

step("the proxies lose no request with a pod, and use its replacement", async (t) => {
  const [pod] = await other.pods(scene.namespace, "app=cart");
  await Promise.all([expectNoLoss(t), other.api.delete(scene.path("pods", pod!.metadata.name))]);
  await untilPodsInUse(2 * WEB_REPLICAS);
});

step("the proxies lose no new request with a cluster, and use it again when it returns", async (t) => {
  {
    await using _cut = await unplug(other.facts.nodes);
    await expectNoLoss(t);
  }
  await untilPodsInUse(2 * WEB_REPLICAS);
});

step("with Nearest, the proxies use the standby only while the preferred cluster is lost", async (t) => {
  await setPolicy({ mode: "ActivePassive", tiers: [tier(other), tier(own)], dns: { headless: "Nearest" } });
  await answeredBy(traffic, other);
  {
    await using _cut = await unplug(other.facts.nodes);
    const sinceMs = Date.now();
    await answeredBy(traffic, own);
    await expectNoLoss(t);
    for (const target of traffic.targets)
      t.diagnostic(`since the failure, ${lossText(traffic, target, sinceMs)}`);
  }
  await until("traffic to return", () => answeredBy(traffic, other), 300_000);
});

step("with Tiered, HAProxy follows weights of 95 and 5", async (t) => {
  const weights = [
    { cluster: other.id, weight: 95 },
    { cluster: own.id, weight: 5 },
  ];
  await setPolicy({ tiers: [tier(other, own)], weights, dns: { srv: "Tiered" } });
  await until("HAProxy to use the standby", () =>
    assert.ok(traffic.stats(SRV, Date.now() - 2_000, other).worse > 0),
  );
  const sinceMs = Date.now();
  await until("500 requests", () => assert.ok(traffic.podsSince(sinceMs, SRV).length >= 500));
  const { sent, worse } = traffic.stats(SRV, sinceMs, other);
  t.diagnostic(`${own.id} gets ${worse} of ${sent} requests`);
  assert.ok(Math.abs(worse / sent - 0.05) < 0.015, `${worse} of ${sent}`);
  await own.api.delete(scene.path("failoverpolicies", "cart"));
});

step("the proxies use all pods of a service with 32", async (t) => {
  await scaleWeb(scene, other, "cart", 32 - WEB_REPLICAS);
  await untilPodsInUse(32, 30_000);
  await expectNoLoss(t);
});

step("curl succeeds although its first connections are refused, or go to a lost cluster", async () => {
  traffic[Symbol.dispose]();
  scene = await Scene.open([other, own]);
  const command = inScene(commandsOf(PAGE, "## Retry on a new connection")).trim();
  const expectAnswerFrom = async (cluster: TestCluster, hasRetried: boolean) => {
    const output = await own.exec(scene.namespace, REQUEST, command);
    assert.ok(isOf(cluster, /pod ip (\S+)/.exec(output)?.[1] ?? assert.fail(output)), output);
    assert.equal(output.includes("Will retry"), hasRetried, output);
  };
  await deployWeb(scene, other, "cart");
  await until("an answer", () => expectAnswerFrom(other, false));

  await scaleWeb(scene, other, "cart", 0);
  const once = command.replace(" --retry-all-errors", "");
  await until("a refused connection", async () =>
    assert.match(await own.exec(scene.namespace, REQUEST, once), /curl: \(7\)/),
  );
  await Promise.all([
    expectAnswerFrom(other, true),
    sleep(2_000).then(() => scaleWeb(scene, other, "cart", WEB_REPLICAS)),
  ]);

  await deployWeb(scene, own, "cart");
  await setPolicy({ mode: "ActivePassive", tiers: [tier(other), tier(own)] });
  await sleep(OBSERVED_MS);
  await expectAnswerFrom(other, false);
  await using _cut = await unplug(other.facts.nodes);
  await expectAnswerFrom(own, true);
});
