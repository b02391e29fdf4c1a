import assert from "node:assert/strict";
import { setTimeout as sleep } from "node:timers/promises";
import { Traffic } from "../../support/traffic.ts";
import { addRule, loseRouteOn } from "../../truth/faults.ts";
import { untilDaemonsRun } from "./daemon-pods.ts";
import type { Pod } from "./pods.ts";
import { admitOnlyClient, FIRST_CHECKS_MS, openSmallShop } from "./service-cases.ts";
import { ACTIVE_PASSIVE, NO_STANDBY } from "./services.ts";
import { CLIENT_TIMEOUT_MS, PORT, type Shop } from "./shop.ts";
import { type Case, OBSERVED_MS, type Stage } from "./stage.ts";

/** Situations in which the check cannot help all clients, or not at once. Its reports must then tell the truth in time. */
export const REPORT_CASES: readonly Case[] = [
  {
    name: "a rule refuses only the daemon at two of four pods, and then the other two are removed",
    async run(stage) {
      const shop = await openFourPods(stage, "blue-green");
      const [hidden, admitted] = [shop.pods.slice(0, 2), shop.pods.slice(2)];
      await admitOnlyClient(stage, shop, hidden, "DROP");
      await stage.expectWithin("traffic to leave them", 10, () => shop.assertLeft(isAmong(hidden)));
      await stage.expectStatus(1, /blue-green\/no-standby: 4 pods -> 2, 2 times the load on each pod/);
      await shop.removePods(admitted);
      await stage.expectWithin("traffic to return", 10, () => shop.assertInUse());
      await stage.expectStatus(1, /EndpointsSilent blue-green/);
    },
  },
  {
    name: "all four pods of a service fall silent, and one recovers",
    async run(stage) {
      const shop = await openFourPods(stage, "one-recovers");
      const [first, ...others] = shop.pods;
      {
        await using outage = new AsyncDisposableStack();
        await Promise.all([cutOff(first!, outage), ...others.map((pod) => cutOff(pod, stage.undo))]);
        await stage.expectStatus(1, /EndpointsSilent one-recovers/);
        await sleep(OBSERVED_MS); // Only the routine turns are left.
      }
      // Other pods on their nodes respond, so the limit on silent pods keeps one of the three in use.
      const hasLeft = () => assert.equal(shop.routesOf(NO_STANDBY)[0].inUse.length, 2);
      const [{ exitStatus }] = await Promise.all([
        stage.set.status(),
        stage.expectWithin("traffic to leave", 10, hasLeft),
      ]);
      assert.notEqual(exitStatus, 0);
      assert.ok(shop.routesOf(NO_STANDBY)[0].inUse.includes(first!.address));
      await stage.expectStatus(2, /FailedEndpointsInUse .*one-recovers/);
    },
  },
  {
    name: "the node of the replica that is not the leader loses its route to a peer",
    async run(stage) {
      // The server's cluster has several nodes, and imports the shop too.
      const { server, client, undo } = stage;
      const [, follower] = await untilDaemonsRun(server);
      const node = server.facts.nodes.find(({ name }) => name === follower!.spec?.nodeName)!;
      await loseRouteOn([node], client.facts.podCidrs[0]!, undo);
      await stage.expectStatus(
        2,
        new RegExp(`PathBroken ${client.id}: .*Checked from node ${node.name}$`, "m"),
        server,
      );
    },
  },
  {
    name: "the only pod of the preferred cluster falls silent",
    async run(stage) {
      const nodes = stage.server.facts.nodes.slice(-1);
      const shop = await openSmallShop(stage, "single", { services: [ACTIVE_PASSIVE], nodes });
      await sleep(FIRST_CHECKS_MS);
      await cutOff(shop.pods[0]!, stage.undo);
      await stage.expectStatus(
        1,
        /single\/active-passive may fail.*Clients that use them may be failing.*NetworkPolicy.*verify.*probe/s,
      );
    },
  },
  {
    name: "a pod with a TCP and a UDP port is cut off",
    async run(stage) {
      const ports = [PORT, { ...PORT, name: "udp", protocol: "UDP" }];
      const shop = await openSmallShop(stage, "udp", {
        services: [ACTIVE_PASSIVE, NO_STANDBY],
        serviceSpec: { ports },
      });
      const ip = (await shop.client.serviceImport(shop.namespace, NO_STANDBY.name))!.spec.ips![0];
      using udp = new Traffic(
        shop.client,
        { udp: `udp=${ip}` },
        { namespace: "udp", pod: shop.clientPod.name },
      );
      await sleep(FIRST_CHECKS_MS);
      const sinceMs = Date.now();
      await cutOff(shop.pods.at(-1)!, stage.undo);
      const quietMs = 3_000 + CLIENT_TIMEOUT_MS;
      await stage.expectWithin("UDP requests to succeed", 10 + quietMs / 1_000, () => {
        const { lost, lastLostMs } = udp.stats("udp", sinceMs);
        assert.ok(lost > 0 && udp.since(sinceMs + lastLostMs + quietMs - CLIENT_TIMEOUT_MS).length > 0);
      });
      await stage.expectStatus(1, /New connections to .*udp\/no-standby have moved/);
    },
  },
];

async function openFourPods(stage: Stage, namespace: string): Promise<Shop> {
  const { nodes } = stage.server.facts;
  const shop = await openSmallShop(stage, namespace, { services: [ACTIVE_PASSIVE, NO_STANDBY], nodes });
  await sleep(FIRST_CHECKS_MS);
  return shop;
}

function cutOff({ node, address }: Pod, undo: AsyncDisposableStack): Promise<void> {
  return addRule([node], `FORWARD -d ${address} -j DROP`, undo);
}

function isAmong(pods: readonly Pod[]): (address: string) => boolean {
  return (address) => pods.some((pod) => pod.address === address);
}
