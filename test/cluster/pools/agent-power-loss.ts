/** Default clients with the node agent, when the cluster of their servers loses power. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { allAddresses } from "../failures/staged/addresses.ts";
import { seconds } from "../failures/staged/results.ts";
import { east, west } from "../kubelet/shop.ts";
import { startDelayQueue, unplug } from "../support/packets.ts";
import { addRule } from "../truth/faults.ts";
import { onAgentNodes, runOn, WITH_AGENT } from "./agent.ts";
import { countResets } from "./agent-log.ts";
import { BUSY_MS, reportBusyClient } from "./busy-client.ts";
import { AGENT_NODES, type Client, ClientPod, clientsOf, type Settings } from "./client-pod.ts";
import { Measurement } from "./measurement.ts";
import { raiseTerm, returnToWest, untilResolvedToWest } from "./servers.ts";

const RUNS = 5;
const OBSERVED_MS = 45_000;
const BY_CLUSTERSET_IP = clientsOf("requests", "no deadline", "database");
const SENDERS = [...BY_CLUSTERSET_IP, ...clientsOf("headless")];

interface Run {
  readonly clients: Measurement;
  readonly sinceMs: number;
}

export function addPowerLossScenes(): void {
  test("with the agent, default clients that send are back within 20 s of a power loss", async () => {
    const runs = await losePowerRepeatedly("Power loss");
    assertBack(runs, BY_CLUSTERSET_IP, "medianMs", 20_000);
    assertBack(runs, BY_CLUSTERSET_IP, "worstMs", 30_000);
    assertBack(runs, clientsOf("headless"), "medianMs", 30_000);
  });

  test("with the agent and a round trip of 100 ms, they are back within 30 s", async () => {
    await using _delay = await delayWest();
    const runs = await losePowerRepeatedly("Power loss at 100 ms");
    const calls = runs[0]!.clients.pod("defaults").results.of("grpc-go");
    assert.ok(calls.every(({ startMs, endMs, outcome }) => outcome !== west.id || endMs - startMs >= 99));
    assertBack(runs, SENDERS, "medianMs", 30_000);
  });

  // Several busy clients at once would take the CPU time that kube-proxy needs.
  for (const settings of WITH_AGENT)
    test(`the ${settings}: a busy client loses no connection later than 5 s after the failover`, async () =>
      assert.equal((await observeBusyClient(settings)).lateLosses, 0));

  test("with the agent and a round trip of 100 ms, only entries of answered connections cause late losses for a busy client", async () => {
    await using _delay = await delayWest();
    const { lateLosses, reused } = await observeBusyClient("agent, nftables");
    assert.ok(lateLosses <= reused);
  });
}

async function delayWest(): Promise<AsyncDisposable> {
  await using undo = new AsyncDisposableStack();
  const node = west.facts.nodes[0]!;
  undo.use(await startDelayQueue(node, 100));
  await addRule([node], `POSTROUTING -t mangle -d ${allAddresses(east)} -j NFQUEUE`, undo);
  return undo.move();
}

/**
 * The agent never deletes the entry of a connection that west has answered. The kernel counts the SYNs that such an entry
 * leads to west: `reused`.
 */
async function observeBusyClient(
  settings: keyof typeof AGENT_NODES,
): Promise<Record<"lateLosses" | "reused", number>> {
  const node = AGENT_NODES[settings];
  await using undo = new AsyncDisposableStack();
  const answered = `-m conntrack --ctstatus SEEN_REPLY --ctreplsrc ${west.facts.podCidrs[0]}`;
  await addRule([node], `PREROUTING -t mangle -p tcp --syn --dport 8080 ${answered}`, undo);
  const pod = undo.use(await ClientPod.start(settings, ["busy"]));
  await pod.untilAnsweredBy(west);
  const sinceMs = Date.now();
  undo.use(await unplug(west.facts.nodes));
  await sleep(BUSY_MS);
  const late = reportBusyClient(pod, sinceMs).filter((afterMs) => afterMs > 5_000);
  const reused = Number(/\[(\d+):.*SEEN_REPLY/.exec(await runOn(node, "iptables-save -c -t mangle"))![1]);
  console.log(
    `  Lost later than 5 s: ${late.length}. SYNs that met the entry of an answered connection: ${reused}`,
  );
  assert.ok(pod.results.of("busy", Date.now() - 5_000).length > 0, "the log has ended");
  return { lateLosses: late.length, reused };
}

async function losePowerRepeatedly(title: string): Promise<readonly Run[]> {
  const resets = await countResets(east);
  // Streams, and clients without the agent, make a run last its whole time. So only the first run has them.
  const all = [...SENDERS, ...clientsOf("stream")];
  const runs = [await losePower(`${title}, run 1`, { defaults: all, ...onAgentNodes(all) })];
  while (runs.length < RUNS)
    runs.push(await losePower(`${title}, run ${runs.length + 1}`, onAgentNodes(SENDERS)));
  runs.at(-1)!.clients.print(`${title}: median and worst seconds`, ({ settings }, client) => {
    const { medianMs, worstMs } = timesOf(runs, settings, client);
    return `${seconds(medianMs)}, ${seconds(worstMs)}`;
  });
  assert.equal(timesOf(runs.slice(0, 1), "defaults", "grpc-go").worstMs, Infinity, "the control has moved");
  assert.ok((await countResets(east)) > resets, "the agents have logged no reset");
  return runs;
}

async function losePower(title: string, pods: Partial<Record<Settings, readonly Client[]>>): Promise<Run> {
  await returnToWest();
  await untilResolvedToWest();
  await using clients = await Measurement.start(pods);
  await clients.untilAnsweredBy(west);
  const sinceMs = Date.now();
  await using _off = await unplug(west.facts.nodes);
  await raiseTerm(east);
  await clients.observeMove(title, east, sinceMs, OBSERVED_MS);
  return { clients, sinceMs };
}

type Times = Readonly<Record<"medianMs" | "worstMs", number>>;

function timesOf(runs: readonly Run[], settings: Settings, client: Client): Times {
  const sorted = runs
    .map(
      ({ clients, sinceMs }) => clients.pod(settings).results.movedAfterMs(client, east, sinceMs) ?? Infinity,
    )
    .sort((a, b) => a - b);
  return { medianMs: sorted[Math.floor(sorted.length / 2)]!, worstMs: sorted.at(-1)! };
}

function assertBack(
  runs: readonly Run[],
  clients: readonly Client[],
  time: keyof Times,
  limitMs: number,
): void {
  for (const settings of WITH_AGENT) {
    const late = clients.filter((client) => timesOf(runs, settings, client)[time] > limitMs);
    assert.deepEqual(late, [], `${settings}: ${time} of ${late.join(", ")} exceeds ${limitMs}`);
  }
}
