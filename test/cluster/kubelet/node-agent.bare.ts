/** A short case of the node agent, which also runs with `--overlay`. The tests in ../pools have all clients and scenes. */
import assert from "node:assert/strict";
import { after, before, describe, test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { NODE_AGENT_NAME } from "../../../src/model/node-agent.ts";
import { createNamespace, startPods, until } from "../failures/staged/pods.ts";
import { apply } from "../gitops/cluster-steps.ts";
import { IMAGE } from "../harness/images.ts";
import { SOURCES } from "../pools/installed-programs.ts";
import { Results } from "../pools/results.ts";
import { HELLO } from "../support/hello.ts";
import { unplug } from "../support/packets.ts";
import { resourcePath, type TestCluster } from "../support/test-cluster.ts";
import { rollOut, untilPath, untilRolledOut } from "../truth/faults.ts";
import { AFTERMATH_MS, assertNeverCritical } from "../truth/reports.ts";
import { east, ON_REAL_NODES, podWithCheckout, SHOP, shell, TARGET, west } from "./shop.ts";

const CLIENT = "grpc-js";
const PORT = 9090;
/** Abandons a handshake ten times a second while the server is dead. */
const KEEP_CONNECTING = `setInterval(() => {
  const socket = net.connect(${PORT}, "${TARGET}", () => socket.destroy());
  socket.on("error", () => {}).setTimeout(500, () => socket.destroy());
}, 100)`;

async function exportServer(cluster: TestCluster): Promise<void> {
  const labels = { app: HELLO };
  const pod = podWithCheckout(HELLO, {
    command: [process.execPath, `${SOURCES}/server-process.ts`, cluster.id],
    readinessProbe: { tcpSocket: { port: PORT }, periodSeconds: 1 },
  });
  const template = { metadata: { labels }, spec: { ...pod, terminationGracePeriodSeconds: 5 } };
  const metadata = { name: HELLO, namespace: SHOP };
  await apply(cluster, [
    {
      apiVersion: "apps/v1",
      kind: "Deployment",
      metadata,
      spec: { selector: { matchLabels: labels }, template },
    },
    { apiVersion: "v1", kind: "Service", metadata, spec: { selector: labels, ports: [{ port: PORT }] } },
  ]);
  await untilRolledOut(cluster, SHOP, HELLO);
  await cluster.export(SHOP, HELLO);
}

async function startInWest(name: string, ...args: readonly string[]): Promise<string> {
  const pod = podWithCheckout(name, {
    command: [process.execPath, ...args],
    env: [{ name: "HOST", value: TARGET }],
  });
  return (await startPods(west, SHOP, name, west.facts.nodes.slice(0, 1), pod))[0]!.name;
}

function agentLog(): Promise<string> {
  return west.kubectl.ok(`-n ${NODE_AGENT_NAME} logs daemonset/${NODE_AGENT_NAME}`);
}

describe("a gRPC client with default settings, on a node with the agent", ON_REAL_NODES, () => {
  let results: Results;
  after(() => results?.[Symbol.dispose]());
  before(async () => {
    shell.useInThisProcess();
    await Promise.all([
      shell.run(`causeway install --image ${IMAGE}`, east),
      shell.run(`causeway install --image ${IMAGE} --node-agent on`, west),
    ]);
    await shell.run("causeway join --contexts east,west --timeout 3m");
    for (const cluster of [east, west]) await createNamespace(cluster, SHOP);
    await west.create(resourcePath("failoverpolicies", SHOP), {
      apiVersion: "causeway.dev/v1alpha1",
      kind: "FailoverPolicy",
      metadata: { name: HELLO },
      spec: {
        targetRef: { name: HELLO },
        mode: "ActivePassive",
        tiers: [{ type: "Clusters", clusters: [east.id] }],
      },
    });
    const [client] = await Promise.all([
      startInWest("client", `${SOURCES}/clients-process.ts`, CLIENT),
      startInWest("connector", "--eval", KEEP_CONNECTING),
      exportServer(east),
      exportServer(west),
    ]);
    results = new Results(west, SHOP, client);
    await results.untilOutcome(CLIENT, east.id);
  });

  test("is left alone in a rollout of its server", async (t) => {
    const sinceMs = Date.now();
    await rollOut(east, SHOP, HELLO);
    await until("the old pod to end", async () =>
      assert.equal((await east.pods(SHOP, `app=${HELLO}`)).length, 1),
    );
    const endMs = Date.now();
    await until("responses of the new pod", () => assert.ok(results.movedAfterMs(CLIENT, east, endMs)));
    t.diagnostic(
      `${results.failures(CLIENT, sinceMs).length} of ${results.of(CLIENT, sinceMs).length} calls failed`,
    );
    assert.doesNotMatch(await agentLog(), /connections reset|handshakes deleted|"warn"/);
  });

  // The cases of failures/staged/ have a service without a standby, so a failed cluster is always critical there.
  test("is reset after a power loss and reaches the standby, while status is never critical", async (t) => {
    const failOverAndBack = async () => {
      {
        const sinceMs = Date.now();
        await using _off = await unplug(east.facts.nodes);
        await until("responses of west", () => assert.ok(results.movedAfterMs(CLIENT, west, sinceMs)));
        t.diagnostic(`back after ${results.movedAfterMs(CLIENT, west, sinceMs)} ms`);
        await untilPath(west, east, "Unresponsive");
      }
      await untilPath(west, east, "Working");
      await sleep(AFTERMATH_MS);
    };
    t.diagnostic(await assertNeverCritical(west, failOverAndBack));
    const log = await agentLog();
    t.diagnostic(log);
    assert.match(log, /connections reset/);
    assert.match(log, /unanswered handshakes deleted/);
    assert.doesNotMatch(log, /"warn"/);
  });
});
