import assert from "node:assert/strict";
import { setTimeout as sleep } from "node:timers/promises";
import type { TrafficStats } from "../../support/traffic.ts";
import { addRule, rollOut } from "../../truth/faults.ts";
import { PROMISED_SECONDS } from "../promised-times.ts";
import { AFTER_RESTART_MS, blockGossip } from "./cluster-cases.ts";
import { SYSTEM, turnCheckOff } from "./daemon-pods.ts";
import { type Pod, until } from "./pods.ts";
import { FIRST_CHECKS_MS, openSmallShop } from "./service-cases.ts";
import { ACTIVE_PASSIVE } from "./services.ts";
import type { Shop } from "./shop.ts";
import { type Case, OBSERVED_MS, type Stage } from "./stage.ts";

/** Pods change while their cluster cannot report it, and the pods of the main shop there respond. */
export const STALE_CASES: readonly Case[] = [
  {
    name: "without gossip, another application gets the address of a deleted pod",
    async run(stage) {
      const shop = await openSmallShop(stage, "inherited");
      const deleted = shop.pods.at(-1)!;
      const other = stage.shop.pods.find(({ node }) => node === deleted.node)!;
      const isFailed = (address: string) => address === deleted.address;
      await sleep(FIRST_CHECKS_MS);
      await using outage = new AsyncDisposableStack();
      await loseContact(stage, outage);
      await stage.expectFailover({
        shop,
        limitSeconds: PROMISED_SECONDS.pod,
        apply: () => shop.removePods([deleted]),
        isFailed,
      });

      await shop.rememberEntries();
      // A node reuses an address only after 252 others, so this rule gives it to the other pod.
      const sinceMs = Date.now();
      await addRule(
        [deleted.node],
        `PREROUTING -t nat -d ${deleted.address} -j DNAT --to-destination ${other.address}`,
        stage.undo,
      );
      await sleep(OBSERVED_MS);
      assertStaysOut(shop, deleted, other, sinceMs);
      await stage.expectStatus(1, /may\s+now\s+be\s+another\s+pod/);
      await rollOut(stage.client, SYSTEM, "causeway");
      await sleep(AFTER_RESTART_MS);
      shop.assertInUse(isFailed);
      await outage.disposeAsync();
      await until("the withdrawal", () => assert.ok(!shop.routesOf(ACTIVE_PASSIVE)[0].listed.some(isFailed)));
      await shop.untilHealthy();
      const count = assertStaysOut(shop, deleted, other, sinceMs);
      stage.notes.push(
        `older entries of connection tracking led ${count} connections to the other application`,
      );
    },
  },
  {
    name: "without gossip, the pods of a service that forbids handshakes are replaced",
    async run(stage) {
      const shop = await openSmallShop(stage, "unchecked");
      await stage.server.kubectl.ok("-n unchecked annotate serviceexports --all causeway.dev/handshakes=off");
      const replacePods = async (whileSilent: () => void): Promise<TrafficStats> => {
        await stage.set.untilPeerState("connected");
        await shop.untilHealthy();
        await sleep(FIRST_CHECKS_MS);
        const [sinceMs, old] = [Date.now(), shop.pods];
        await using outage = new AsyncDisposableStack();
        await loseContact(stage, outage);
        await shop.addPods();
        await shop.removePods(old);
        await sleep(OBSERVED_MS);
        shop.assertLeft();
        whileSilent();
        return shop.traffic.stats(ACTIVE_PASSIVE.name, sinceMs);
      };
      const checked = await replacePods(() => stage.shop.assertInUse());
      await stage.set.untilPeerState("connected");
      await turnCheckOff(stage.client, stage.undo);
      stage.expectNoHarm({ checked, control: await replacePods(() => stage.shop.assertLeft()) });
    },
  },
];

/**
 * Asserts that no slice has the address of the deleted pod in use, and that no connection has reached the other pod. The exception is
 * a connection from the source port of one that the deleted pod has lost: its entry of connection tracking lasts for two minutes.
 * @returns the number of those connections
 */
function assertStaysOut(shop: Shop, deleted: Pod, other: Pod, sinceMs: number): number {
  for (const service of shop.services) {
    const isUsed = shop.routesOf(service, sinceMs).some(({ inUse }) => inUse.includes(deleted.address));
    assert.ok(!isUsed, `${service.name} has used ${deleted.address} again`);
  }
  const strayed = shop.traffic.since(sinceMs).filter(({ pod }) => pod === other.address);
  const unexplained = strayed.filter((request) => shop.findStaleEntry(request) === undefined);
  assert.ok(
    unexplained.length === 0,
    `connections have reached the other application: ${JSON.stringify(unexplained)}`,
  );
  return strayed.length;
}

async function loseContact(stage: Stage, undo: AsyncDisposableStack): Promise<void> {
  await blockGossip(stage, undo);
  await stage.set.untilPeerState("unreachable");
}
