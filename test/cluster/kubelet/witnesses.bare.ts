/** The witnesses on real nodes. A firewall hides the exported pods from the daemon, as a default deny does, so only witnesses decide. */
import assert from "node:assert/strict";
import { after, before, describe, type TestContext, test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { PROMISED_SECONDS } from "../failures/promised-times.ts";
import {
  daemonPods,
  SYSTEM,
  scheduleOnlyOn,
  stopDaemons,
  untilDaemonsRun,
} from "../failures/staged/daemon-pods.ts";
import { createNamespace, startPods, until, untilServiceRulesExist } from "../failures/staged/pods.ts";
import { OBSERVED_MS } from "../failures/staged/stage.ts";
import type { NodeFacts } from "../harness/facts.ts";
import { IMAGE, REGISTRY } from "../harness/images.ts";
import { HELLO, helloService } from "../support/hello.ts";
import { resourcePath } from "../support/test-cluster.ts";
import { Traffic } from "../support/traffic.ts";
import { addRule } from "../truth/faults.ts";
import {
  cutPower,
  east,
  inSystem,
  ON_REAL_NODES,
  podWithCheckout,
  SHOP,
  shell,
  TARGET,
  untilAnsweredBy,
} from "./shop.ts";

const [first, second, third] = east.facts.nodes as readonly [NodeFacts, NodeFacts, NodeFacts];
const WITNESSES = "daemonset/causeway-witness";
const EVIDENCE = new RegExp(`the\\s+witness\\s+on\\s+node\\s+${third?.name}\\s`);
const rules = new AsyncDisposableStack();
let traffic: Traffic;
let clientAddress: string;

function denyByDefault(nodes: readonly NodeFacts[]): Promise<void> {
  return addRule(nodes, `FORWARD ! -s ${clientAddress} -p tcp --dport 42 -j DROP`, rules);
}

function install(options: string): Promise<string> {
  return shell.run(`causeway install --image ${IMAGE} ${options} 2>&1`, east);
}

function report(command: string): Promise<string> {
  return shell.run(`causeway ${command} || true`, east);
}

async function expectLossesToEnd(t: TestContext, sinceMs: number): Promise<void> {
  await untilAnsweredBy(traffic, 2);
  const { lost, lastLostMs } = traffic.stats(TARGET, sinceMs);
  t.diagnostic(`${lost} connections lost, the last after ${lastLostMs} ms`);
  assert.ok(lastLostMs <= PROMISED_SECONDS.pod * 1_000);
  assert.match(await east.kubectl.ok(`get node ${third.name}`), /\bReady\b/);
}

/** Each replica logs when it takes a node out, however briefly. */
async function expectNoMove(change: () => Promise<unknown>): Promise<void> {
  const since = `--since-time=${new Date().toISOString()}`;
  await change();
  await sleep(OBSERVED_MS);
  await untilAnsweredBy(traffic, 3);
  for (const { metadata } of await daemonPods(east))
    assert.doesNotMatch(await inSystem(east, `logs ${metadata.name} ${since}`), /are demoted/);
}

describe("witnesses on real nodes", ON_REAL_NODES, () => {
  after(() => traffic?.[Symbol.dispose]());
  before(async () => {
    {
      await using _cordon = await scheduleOnlyOn(east, [first, second]);
      await createNamespace(east, SYSTEM);
      await east.kubectl.ok(`label namespace ${SYSTEM} pod-security.kubernetes.io/enforce=restricted`);
      assert.match(await install("--witnesses on"), /✓ the witnesses' DaemonSet is ready on 3 of 3 nodes/);
    }
    await createNamespace(east, SHOP);
    const [[client]] = await Promise.all([
      startPods(east, SHOP, "client", [first], podWithCheckout("client")),
      startPods(east, SHOP, HELLO, east.facts.nodes),
    ]);
    clientAddress = client!.address;
    await denyByDefault(east.facts.nodes);
    await east.create(
      resourcePath("services", SHOP),
      helloService({ sessionAffinity: "None", sessionAffinityConfig: null }),
    );
    await east.export(SHOP, HELLO);
    let ip: string | undefined;
    await until("the import", async () => {
      ip = (await east.serviceImport(SHOP, HELLO))?.spec.ips?.[0] ?? assert.fail("it has no IP");
    });
    await untilServiceRulesExist(first, [ip!]);
    traffic = new Traffic(east, { [TARGET]: `tcp=${ip}` }, { namespace: SHOP, pod: client!.name });
    await untilAnsweredBy(traffic, 3);
  });

  test("traffic leaves a node without a pod network, and the reports name its witness", async (t) => {
    {
      await using fault = new AsyncDisposableStack();
      const sinceMs = Date.now();
      await addRule([third], "FORWARD -j DROP", fault);
      await expectLossesToEnd(t, sinceMs);
      for (const command of ["status", `explain ${SHOP}/${HELLO}`, "history"]) {
        const output = await report(command);
        t.diagnostic(output);
        assert.match(output, EVIDENCE);
      }
    }
    await untilAnsweredBy(traffic, 3);
  });

  test("traffic leaves a node whose pod network failed before the daemon started", async (t) => {
    {
      await using fault = new AsyncDisposableStack();
      await using _cordon = await scheduleOnlyOn(east, [first, second]);
      {
        await using stop = new AsyncDisposableStack();
        await stopDaemons(east, stop);
        await addRule([third], "FORWARD -j DROP", fault);
      }
      await untilDaemonsRun(east);
      await expectLossesToEnd(t, Date.now());
    }
    await untilAnsweredBy(traffic, 3);
  });

  test("a rollout of the witnesses moves nothing", () =>
    expectNoMove(async () => {
      await inSystem(east, `rollout restart ${WITNESSES}`);
      await inSystem(east, `rollout status ${WITNESSES}`);
    }));

  test("a drained node and a new node move nothing", () =>
    expectNoMove(async () => {
      await shell.run(`kubectl drain --ignore-daemonsets --force --timeout=3m ${third.name}`, east);
      await untilAnsweredBy(traffic, 2);
      {
        // The machine boots without a Node, so its kubelet registers a new one.
        await using _off = await cutPower(third);
        await east.kubectl.ok(`delete node ${third.name}`);
      }
      await until("the new node", async () =>
        assert.match(await east.kubectl.ok(`get node ${third.name}`), /\bReady\b/),
      );
      await denyByDefault([third]);
      await startPods(east, SHOP, HELLO, [third]);
      await inSystem(east, `rollout status ${WITNESSES}`);
    }));

  test("a missing image moves nothing", () =>
    expectNoMove(async () => {
      await install(`--no-wait --witness-image ${REGISTRY}/missing:1`);
      await until("a failed pull", async () => assert.match(await inSystem(east, "get pods"), /ImagePull/));
    }));

  test("install removes the witnesses, and a repeated install does not bring them back", () =>
    expectNoMove(async () => {
      await install("--no-wait --witnesses off");
      await install("--no-wait");
      assert.doesNotMatch(await inSystem(east, "get daemonsets,services,networkpolicies"), /witness/);
    }));
});
