import assert from "node:assert/strict";
import { setTimeout as sleep } from "node:timers/promises";
import { startDelayQueue, unplug } from "../../support/packets.ts";
import type { TrafficStats } from "../../support/traffic.ts";
import { addRule, rollOut } from "../../truth/faults.ts";
import { fromDaemons } from "./daemon-cases.ts";
import { SYSTEM, turnCheckOff } from "./daemon-pods.ts";
import { LIMITED_POD, type Pod } from "./pods.ts";
import { FIRST_CHECKS_MS } from "./service-cases.ts";
import { NO_POLICY } from "./services.ts";
import { PORT } from "./shop.ts";
import type { Case, Group, Stage } from "./stage.ts";
import { CHECKED, Trial } from "./trial.ts";

// Situations in which a health check can be worse than none. Each is compared with a control that gets no handshakes.

/** The period in which lost connections are counted. */
const COMPARED_MS = 60_000;
/** After 40 to 50 s, Kubernetes marks the pods of a silent node as not ready. The stand-in for the kubelet never undoes that. */
const OUTAGE_MS = 30_000;
const TIMEOUT_MS = 3_000;
/** kube-proxy's health port, which accepts every connection. */
const ACCEPTING_PORT = 10256;

const CONNECTION_LIMITS: Group = {
  name: "pods limit new connections",
  cases: [
    {
      name: "two per second, of which the client opens one",
      async run(stage) {
        // The client's cluster counts as one source, as if it masqueraded its daemons and its client.
        const limit = `-s ${stage.client.facts.podCidrs[0]} -m hashlimit --hashlimit-above 2/sec --hashlimit-burst 5 --hashlimit-mode dstip`;
        const trial = await Trial.open(stage, {
          namespace: "rate-limit",
          nodes: stage.server.facts.nodes.slice(2),
          pace: { everyMs: 500, timeoutMs: TIMEOUT_MS },
          prepare: (pod) => addSynRule(stage, pod, `${limit} --hashlimit-name ${pod.name.slice(-8)} -j DROP`),
        });
        stage.expectNoHarm(await trial.measure(() => sleep(COMPARED_MS)));
        await trial.exceedLimit();
      },
    },
    {
      name: "five in 30 s, and the export turns handshakes off",
      async run(stage) {
        const trial = await Trial.open(stage, {
          namespace: "ssh",
          nodes: stage.server.facts.nodes.slice(3),
          pace: { everyMs: 10_000, timeoutMs: TIMEOUT_MS },
          exportAnnotations: { "causeway.dev/handshakes": "off" },
          async prepare(pod) {
            await addSynRule(stage, pod, `-m recent --name ${pod.name} --set`);
            await addSynRule(
              stage,
              pod,
              `-m recent --name ${pod.name} --update --seconds 30 --hitcount 5 -j DROP`,
            );
          },
        });
        stage.expectNoHarm(await trial.measure(() => sleep(COMPARED_MS)));
        const { output } = await stage.set.command(stage.client, `explain ssh/${CHECKED}`);
        assert.match(output, /not checked.*causeway.dev\/handshakes/s);
        await trial.exceedLimit();
      },
    },
  ],
};

export const HARM_CASES: readonly (Case | Group)[] = [
  CONNECTION_LIMITS,
  {
    name: "three of four pods stall for 8 s at 88 % load",
    async run(stage) {
      const { server } = stage;
      const pace = { everyMs: 28, timeoutMs: TIMEOUT_MS };
      const trial = await Trial.open(stage, {
        namespace: "stall",
        nodes: server.facts.nodes,
        podSpec: LIMITED_POD,
        pace,
      });
      const stalled = trial.pods.flatMap((pods) => pods.slice(1));
      const script = "pkill -STOP -f 'limited-[s]erver'; sleep 8; pkill -CONT -f 'limited-[s]erver'";
      const stats = await trial.measure(() =>
        Promise.all([...stalled.map(({ name }) => server.exec("stall", name, script)), sleep(COMPARED_MS)]),
      );
      assert.ok(stats.control.lost > 0, "the stall had no effect");
      stage.expectNoHarm(stats);
    },
  },
  {
    name: "the round trip jumps to 600 ms, and the standby is too small",
    async run(stage) {
      const trial = await Trial.open(stage, {
        namespace: "far-away",
        nodes: stage.server.facts.nodes,
        standbySpec: LIMITED_POD,
        pace: { everyMs: 28, timeoutMs: TIMEOUT_MS },
      });
      const stats = await trial.measure(() => delayPackets(stage, 600).then(() => sleep(COMPARED_MS / 2)));
      assert.equal(stats.checked.worse, 0, "traffic has moved to the standby");
      stage.expectNoHarm(stats);
    },
  },
  // A cluster's failure moves all its services, so the control is a second failure while the check is off.
  {
    name: "a cluster fails while a proxy accepts every handshake of the daemons",
    async run(stage) {
      const { set, server, client, shop, undo } = stage;
      const rule = `PREROUTING -t nat ${fromDaemons(stage)} -d ${server.facts.podCidrs[0]} ! --dport 7300`;
      await addRule(client.facts.nodes, `${rule} -j REDIRECT --to-ports ${ACCEPTING_PORT}`, undo);
      const failCluster = async (): Promise<TrafficStats> => {
        await set.untilPeerState("connected");
        await shop.untilHealthy();
        await sleep(4 * FIRST_CHECKS_MS);
        const sinceMs = Date.now();
        {
          await using _down = await unplug(server.facts.nodes);
          await sleep(OUTAGE_MS);
        }
        await sleep(COMPARED_MS - OUTAGE_MS);
        return shop.traffic.stats(NO_POLICY.name, sinceMs);
      };
      // Both failures meet new daemons, because gossip waits longer for a peer with recent outages.
      await rollOut(client, SYSTEM, "causeway");
      const checked = await failCluster();
      await set.untilPeerState("connected");
      await turnCheckOff(client, undo);
      stage.expectNoHarm({ checked, control: await failCluster() });
    },
  },
];

function addSynRule({ undo }: Stage, { node, address }: Pod, rule: string): Promise<void> {
  const packets = `-d ${address} -p tcp --dport ${PORT.port} --syn`;
  return addRule([node], `FORWARD ${packets} ${rule}`, undo);
}

/** Delays all packets from the client's cluster to the server's pods. */
async function delayPackets({ server, client, undo }: Stage, delayMs: number): Promise<void> {
  const [node] = client.facts.nodes;
  undo.use(await startDelayQueue(node!, delayMs));
  await addRule([node!], `POSTROUTING -t mangle -d ${server.facts.podCidrs[0]} -j NFQUEUE`, undo);
}
