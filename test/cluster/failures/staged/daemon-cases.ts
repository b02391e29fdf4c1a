import assert from "node:assert/strict";
import { setTimeout as sleep } from "node:timers/promises";
import { unplug } from "../../support/packets.ts";
import { daemonPids, pauseProcesses } from "../../support/pod-processes.ts";
import type { TestCluster } from "../../support/test-cluster.ts";
import { addRule, rollOut } from "../../truth/faults.ts";
import { allAddresses } from "./addresses.ts";
import { AFTER_RESTART_MS } from "./cluster-cases.ts";
import { SYSTEM, untilDaemonsRun } from "./daemon-pods.ts";
import { until } from "./pods.ts";
import { expectNeverCritical } from "./reported.ts";
import { seconds } from "./results.ts";
import { expectHarmlessRule } from "./service-cases.ts";
import { ACTIVE_PASSIVE } from "./services.ts";
import { type Case, OBSERVED_MS, type Stage } from "./stage.ts";

/** Changes that affect the daemons or their network, while the pods work. */
export const DAEMON_CASES: readonly Case[] = [
  {
    name: "a default-deny egress policy around the daemon allows only gossip and the API server",
    run: (stage) =>
      expectHarmlessRule(stage, async () => {
        const { client, undo } = stage;
        await addRule(client.facts.nodes, `FORWARD ${fromDaemons(stage)} ! --dport 7300 -j DROP`, undo);
        await addRule(client.facts.nodes, `INPUT ${fromDaemons(stage)} ! --dport 6443 -j DROP`, undo);
      }),
  },
  {
    name: "a pause",
    async run(stage) {
      const { server, client } = stage;
      await expectHarmless(stage, "of the other cluster's daemon for 3 s", () => pause(server, 3_000), 3_000);
      await expectHarmless(stage, "of the own daemon for 3 s", () => pause(client, 3_000), 3_000);
      await expectHarmless(
        stage,
        "of the other cluster's daemon for 20 s",
        () => pause(server, 20_000),
        3_000,
      );
    },
  },
  {
    name: "a starved daemon",
    async run(stage) {
      await expectHarmless(stage, "in the own cluster", () => starve(stage.client), 0);
      await expectHarmless(stage, "in the other cluster", () => starve(stage.server), 3_000);
    },
  },
  // After this case, gossip waits longer for the peer, until the next case has replaced the daemons.
  {
    name: "5 % packet loss in both directions",
    async run(stage) {
      const { server, client, undo } = stage;
      const loss = "-m statistic --mode random --probability 0.05 -j DROP";
      const lose = (from: TestCluster, to: TestCluster) =>
        addRule(to.facts.nodes, `PREROUTING -t raw -s ${allAddresses(from)} ${loss}`, undo);
      const apply = () => Promise.all([lose(server, client), lose(client, server), sleep(OBSERVED_MS)]);
      await stage.expectNoMove({ apply, losesConnections: true });
    },
  },
  {
    name: "a rollout of both daemons",
    run: (stage) =>
      expectQuietRestart(stage, () =>
        Promise.all([stage.server, stage.client].map((cluster) => rollOut(cluster, SYSTEM, "causeway"))),
      ),
  },
  {
    name: "a restart of all daemon pods of the other cluster",
    run: (stage) =>
      expectQuietRestart(stage, async () => {
        await stage.server.kubectl.ok(`-n ${SYSTEM} delete pods -l app.kubernetes.io/name=causeway`);
        await untilDaemonsRun(stage.server);
      }),
  },
];

/** The daemon cannot tell this from a broken path. */
export const BLOCKED_DAEMON: Case = {
  name: "a rule that blocks only the daemon's way to a peer moves traffic without a loss, also across a restart",
  async run(stage) {
    const { server, client, shop, undo } = stage;
    const rule = `FORWARD ${fromDaemons(stage)} -d ${server.facts.podCidrs[0]} ! --dport 7300 -j DROP`;
    const apply = async () => {
      await addRule(client.facts.nodes, rule, undo);
      await until("traffic to leave", () => shop.assertLeft(), 60_000);
      await rollOut(client, SYSTEM, "causeway");
      await sleep(AFTER_RESTART_MS);
    };
    await stage.expectNoReturn({ apply });
  },
};

const FLAP = { holdSeconds: 10, upMs: 5_000, downMs: 4_000 };

export const FLAPPING_LINK: Case = {
  name: "a link that flaps moves traffic at most once for each hold",
  async run(stage) {
    const { nodes } = stage.server.facts;
    const shop = await stage.openShop("flapping", { holdSeconds: FLAP.holdSeconds });
    const apply = async () => {
      {
        await using _down = await unplug(nodes);
        await until("traffic to leave", () => shop.assertLeft());
      }
      for (let outages = 0; outages < 2; outages += 1) {
        await sleep(FLAP.upMs);
        await using _down = await unplug(nodes);
        await sleep(FLAP.downMs);
      }
    };
    for (const [service, awayMs] of await stage.observeReturns({ shop, apply, losesConnections: true })) {
      // A first failure has no hold without a policy, and panic may end it in the mode Spill.
      const early = awayMs
        .slice(service === ACTIVE_PASSIVE ? 0 : 1)
        .find((ms) => ms < FLAP.holdSeconds * 1_000);
      assert.ok(early === undefined, `${service.name} returned after ${seconds(early)} s`);
    }
  },
};

/** Matches new connections of the pods in the client's cluster, except those of the client itself. */
export function fromDaemons({ client, shop }: Stage): string {
  const { address } = shop.clientPod;
  return `-s ${client.facts.podCidrs[0]} -m iprange ! --src-range ${address}-${address} -p tcp --syn`;
}

function expectHarmless(
  stage: Stage,
  name: string | undefined,
  change: () => Promise<unknown>,
  afterMs = AFTER_RESTART_MS,
): Promise<void> {
  return stage.expectNoMove({ ...(name && { name }), apply: () => change().then(() => sleep(afterMs)) });
}

function expectQuietRestart(stage: Stage, restart: () => Promise<unknown>): Promise<void> {
  return expectNeverCritical(stage, () => expectHarmless(stage, undefined, restart));
}

async function pause(cluster: TestCluster, forMs: number): Promise<void> {
  using _paused = pauseProcesses(await daemonPids(cluster));
  await sleep(forMs);
}

/** Lets the daemons run for a tenth of each second, as a CPU limit does. */
async function starve(cluster: TestCluster): Promise<void> {
  const pids = await daemonPids(cluster);
  for (let passedMs = 0; passedMs < OBSERVED_MS; passedMs += 1_000) {
    await sleep(100);
    using _paused = pauseProcesses(pids);
    await sleep(900);
  }
}
