import assert from "node:assert/strict";
import { setTimeout as sleep } from "node:timers/promises";
import { unplug } from "../../support/packets.ts";
import { addRule } from "../../truth/faults.ts";
import { isOnNodes } from "./addresses.ts";
import { readConntrack } from "./conntrack.ts";
import { placeDaemons, SYSTEM, setCordon, untilDaemonsRun } from "./daemon-pods.ts";
import { until } from "./pods.ts";
import { BY_NAME } from "./services.ts";
import type { Case, Stage } from "./stage.ts";

/** Longer than a change of the leader, and shorter than the time after which Kubernetes withdraws the pods of a dead node. */
const DEAD_MS = 25_000;

/** A node of the client's cluster dies with one replica. The client and CoreDNS run on the other node. */
export const OWN_NODE_CASES: readonly Case[] = (["standby", "leader"] as const).map((role) => ({
  name: `the node of the own cluster's ${role} dies`,
  async run(stage) {
    const { set, client, shop, undo } = stage;
    const [staying, dying] = [client.facts.nodes[0]!, client.facts.nodes[1]!];
    await setCordon(client, [dying], false);
    undo.defer(async () => {
      await placeDaemons(client, staying, staying);
      await setCordon(client, [dying], true);
    });
    await (role === "leader" ? placeDaemons(client, dying, staying) : placeDaemons(client, staying, dying));
    await connectCoreDnsTo(stage, isOnNodes([dying]));
    await set.untilHealthy();
    await stage.expectNoMove({
      async apply() {
        undo.use(await unplug([dying]));
        const sinceMs = Date.now();
        await sleep(DEAD_MS);
        assert.ok(shop.reachesServer(BY_NAME, sinceMs + DEAD_MS / 2), "the client by name gets no response");
      },
    });
  },
}));

/** CoreDNS keeps its connections. If all led to the other replica, the failure would have no effect on names. */
async function connectCoreDnsTo({ client }: Stage, isWanted: (replica: string) => boolean): Promise<void> {
  const node = client.facts.nodes[0]!;
  const replicas = (await untilDaemonsRun(client)).map(({ status }) => status!.podIPs![0]!.ip);
  const service = (await client.service(SYSTEM, "causeway-dns"))!.spec.clusterIP!;
  await using rule = new AsyncDisposableStack();
  const other = replicas.find((address) => !isWanted(address));
  await addRule([node], `OUTPUT -d ${other} -p tcp --dport 1053 -j REJECT --reject-with tcp-reset`, rule);
  await until("CoreDNS to connect to the replica", async () => {
    const open = (await readConntrack(node)).filter(
      ({ destination, state }) => destination === service && state === "ESTABLISHED",
    );
    assert.ok(open.some(({ endpoint }) => isWanted(endpoint)));
  });
}
