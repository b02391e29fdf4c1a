import assert from "node:assert/strict";
import { setTimeout as sleep } from "node:timers/promises";
import { unplug } from "../../support/packets.ts";
import type { TestCluster } from "../../support/test-cluster.ts";
import { addRule, rollOut } from "../../truth/faults.ts";
import { untilBrokenPathShown, untilRepairShown, untilWorkingPathShown } from "../../truth/path-page.ts";
import { PROMISED_SECONDS } from "../promised-times.ts";
import { allAddresses, loadBalancerRange, nodeAddress } from "./addresses.ts";
import { daemonPods, SYSTEM, stopDaemons } from "./daemon-pods.ts";
import { DRAIN_MS, isReady, until } from "./pods.ts";
import { expectCritical, expectOnePage } from "./reported.ts";
import { exportPods, FIRST_CHECKS_MS } from "./service-cases.ts";
import { NO_STANDBY } from "./services.ts";
import type { Case, Stage } from "./stage.ts";

const SILENCE = /timed out|respond|reach/;
/** After a rollout, a wrong conclusion of the new daemons would need up to this time. */
export const AFTER_RESTART_MS = 6_000;

/** Failures of a whole cluster, or of the path to it, in a set of two. */
export const CLUSTER_CASES: readonly Case[] = [
  // This case is first, because gossip turns its fast detection off for a peer with several outages in the last minutes.
  {
    name: "a cluster fails in a set of two",
    async run(stage) {
      const reports = await expectCritical(stage, /^NoReachableEndpoint shop\/no-standby: .*east/, () =>
        stage.expectFailover({
          limitSeconds: PROMISED_SECONDS.cluster,
          apply: () => cutOff(stage),
          cause: SILENCE,
        }),
      );
      await expectOnePage(stage, reports);
    },
  },
  {
    name: "a cluster is shut down in order: its daemon, then its pods",
    run: (stage) =>
      expectCritical(stage, /^PathBroken east: .*Its daemon has shut down/, async () => {
        await stopDaemons(stage.server, stage.undo);
        stage.undo.defer(async () => {
          await stage.shop.addPods();
        });
        await stage.expectFailover({
          limitSeconds: PROMISED_SECONDS.afterShutdown,
          delayMs: DRAIN_MS,
          apply: () => stage.shop.removePods(),
        });
      }),
  },
  {
    name: "a cluster is shut down in order: its daemon, then its network",
    async run(stage) {
      await stopDaemons(stage.server, stage.undo);
      await stage.expectFailover({
        limitSeconds: PROMISED_SECONDS.afterShutdown,
        apply: () => cutOff(stage),
      });
    },
  },
  {
    name: "all pods of one namespace end while their daemon restarts, and other pods respond",
    async run(stage) {
      const shop = await stage.openShop("ending");
      await sleep(FIRST_CHECKS_MS);
      await stopDaemons(stage.server, stage.undo);
      stage.undo.defer(async () => {
        await shop.addPods();
      });
      await stage.expectFailover({
        shop,
        limitSeconds: PROMISED_SECONDS.pod,
        apply: () => shop.removePods(),
      });
      stage.shop.assertInUse();
    },
  },
  {
    name: "all pods and daemons of a cluster are cut off, while another tenant's database there responds",
    async run(stage) {
      const { server, undo } = stage;
      const { nodes } = server.facts;
      await stage.createNamespace("database");
      await exportPods(stage, "database", "database", nodes, { hostNetwork: true });
      await sleep(FIRST_CHECKS_MS);
      await stage.expectFailover({
        limitSeconds: PROMISED_SECONDS.path,
        apply: () => addRule(nodes, "FORWARD -j DROP", undo),
      });
    },
  },
  {
    name: "the path between pods drops packets",
    async run(stage) {
      const service = `${stage.shop.namespace}/${NO_STANDBY.name}`;
      const { page } = await expectCritical(
        stage,
        /^PathBroken east: .*connection timed out/,
        async (reports) => {
          await untilWorkingPathShown(reports.page, service);
          await stage.expectFailover({
            limitSeconds: PROMISED_SECONDS.path,
            apply: () => breakPath(stage),
            cause: SILENCE,
          });
        },
      );
      await untilBrokenPathShown(page, service);
      stage.afterRepair.defer(() => untilRepairShown(page, service));
    },
  },
  {
    name: "the own cluster rejects all packets to the other's pods, except gossip",
    run: (stage) =>
      stage.expectFailover({ limitSeconds: PROMISED_SECONDS.path, apply: () => breakPath(stage, "REJECT") }),
  },
  {
    name: "the path between pods breaks while the pods are replaced",
    async run(stage) {
      const { shop } = stage;
      const apply = async () => {
        const removed = shop.removePods();
        stage.undo.defer(() => removed);
        await breakPath(stage);
        await addPods(stage);
      };
      await stage.expectFailover({ limitSeconds: PROMISED_SECONDS.path, apply, isTimedFromEnd: true });
    },
  },
  {
    name: "the path between pods breaks before the service starts from zero",
    async run(stage) {
      await stage.shop.removePods();
      await breakPath(stage);
      await stage.expectFailover({
        limitSeconds: PROMISED_SECONDS.path,
        apply: () => addPods(stage),
        isTimedFromEnd: true,
      });
    },
  },
  {
    name: "the path between pods breaks while the own daemon restarts",
    async run(stage) {
      const { client } = stage;
      const apply = async () => {
        {
          await using start = new AsyncDisposableStack();
          await stopDaemons(client, start);
          await breakPath(stage);
        }
        await until("a ready daemon", async () => assert.ok((await daemonPods(client)).some(isReady)));
      };
      await stage.expectFailover({ limitSeconds: PROMISED_SECONDS.path, apply, isTimedFromEnd: true });
      await stage.expectNoReturn({
        name: "no return in a rollout",
        apply: () => rollOut(client, SYSTEM, "causeway").then(() => sleep(AFTER_RESTART_MS)),
      });
    },
  },
];

/** The cases that need the third cluster, which is in another network. */
export const THIRD_CLUSTER_CASES: readonly Case[] = [
  {
    name: "a cluster fails in a set of three",
    needsThird: true,
    run: (stage) =>
      stage.expectFailover({ limitSeconds: PROMISED_SECONDS.cluster, apply: () => cutOff(stage) }),
  },
  {
    name: "a cluster fails that is reached only through a relay",
    needsThird: true,
    async run(stage) {
      await blockDirectGossip(stage);
      await stage.expectFailover({
        limitSeconds: PROMISED_SECONDS.relayedCluster,
        apply: () => cutOff(stage),
      });
    },
  },
  {
    name: "the load balancer of a cluster in another network fails",
    needsThird: true,
    async run(stage) {
      const server = stage.set.third!;
      const shop = await stage.openOnlyShop("balanced", { server, serviceSpec: { type: "LoadBalancer" } });
      const rule = `PREROUTING -t raw -d ${loadBalancerRange(server)} -p tcp ! --dport 7300 -j DROP`;
      const apply = () => addRule(server.facts.nodes, rule, stage.undo);
      await stage.expectFailover({
        shop,
        limitSeconds: PROMISED_SECONDS.externalAddress,
        apply,
        cause: SILENCE,
      });
    },
  },
  {
    name: "the node ports of one node in another network fail",
    needsThird: true,
    async run(stage) {
      const server = stage.set.third!;
      const shop = await stage.openOnlyShop("node-ports", { server, serviceSpec: { type: "NodePort" } });
      const node = server.facts.nodes[1]!;
      const rule = `PREROUTING -t raw -d ${nodeAddress(node)} -p tcp --syn --dport 30000:32767 -j DROP`;
      const apply = () => addRule([node], rule, stage.undo);
      const isFailed = (address: string) => address === nodeAddress(node);
      await stage.expectFailover({ shop, limitSeconds: PROMISED_SECONDS.externalAddress, apply, isFailed });
    },
  },
];

async function cutOff({ server, undo }: Stage): Promise<void> {
  undo.use(await unplug(server.facts.nodes));
}

/** Blocks the way to the server's pods, while the daemons stay connected. */
function breakPath({ server, client, undo }: Stage, action: "DROP" | "REJECT" = "DROP"): Promise<void> {
  const rule = `FORWARD -d ${server.facts.podCidrs[0]} -p tcp ! --dport 7300 ! --sport 7300 -j ${action}`;
  return addRule(client.facts.nodes, rule, undo);
}

/** Starts the shop's pods, and waits until the client's cluster knows them. */
async function addPods({ shop }: Stage): Promise<void> {
  const pods = await shop.addPods();
  await until("the import of the new pods", () => {
    const { listed } = shop.routesOf(NO_STANDBY)[0];
    assert.ok(pods.every(({ address }) => listed.includes(address)));
  });
}

export async function blockGossip({ server, client }: Stage, undo: AsyncDisposableStack): Promise<void> {
  const block = (from: TestCluster, to: TestCluster) =>
    addRule(
      to.facts.nodes,
      `PREROUTING -t raw -s ${allAddresses(from)} -p tcp -m multiport --ports 7300 -j DROP`,
      undo,
    );
  await Promise.all([block(server, client), block(client, server)]);
}

async function blockDirectGossip(stage: Stage): Promise<void> {
  const { set, undo } = stage;
  await blockGossip(stage, undo);
  await set.untilPeerState("relayed");
  await sleep(10_000); // The loss of the direct connection must be over, and no state shows that.
  await set.shop.untilHealthy();
}
