/** The deletion of unanswered handshakes, with the real agent and a client that opens many connections. */
import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { createServer, type Socket } from "node:net";
import { describe, type TestContext, test } from "node:test";
import { setImmediate as nextTurn, setTimeout as sleep } from "node:timers/promises";
import { UNANSWERED_MS } from "../../src/node-agent/unanswered-handshakes.ts";
import { AgentPod } from "./rig/agent-pod.ts";
import type { Namespace } from "./rig/namespace.ts";
import { FAMILIES, type Family, Network } from "./rig/network.ts";
import { SlowLink } from "./rig/slow-link.ts";

const PORT = 80;
const PER_SECOND = 200;
const OTHER_ENTRIES = 20_000;
const HEALTHY_CONNECTIONS = 100_000;

function listen(place: Namespace): void {
  const echo = (socket: Socket) =>
    socket
      .unref()
      .on("error", () => {})
      .pipe(socket);
  place.inside(() => createServer(echo).listen({ port: PORT, backlog: 4_096 }).unref());
}

/** Makes the pods the endpoints of the family's first ClusterSet IP. */
function translateTo({ node }: Network, { ip, address }: Family, pods: readonly string[]): void {
  const endpoints = `numgen random mod ${pods.length} map { ${pods.map((pod, at) => `${at} : ${pod}`).join()} }`;
  node.nft(
    `insert rule inet nat prerouting ${ip} daddr ${address("services", 10)} dnat ${ip} to ${endpoints}`,
  );
}

/** Opens the connections of one second. @returns their source ports, and those of the attempts that are lost */
async function connectForASecond(
  { pod }: Network,
  { address }: Family,
): Promise<Record<"ports" | "lost", readonly number[]>> {
  const sockets = Array.from({ length: PER_SECOND }, () =>
    pod.connect({ host: address("services", 10), port: PORT }),
  );
  await sleep(1_000);
  await nextTurn(); // After a stall, timers run before the events of sockets.
  const portsOf = (some: readonly Socket[]) => some.map(({ localPort }) => localPort!);
  const result = { ports: portsOf(sockets), lost: portsOf(sockets.filter(({ connecting }) => connecting)) };
  for (const socket of sockets)
    if (socket.connecting) socket.destroy();
    else socket.resetAndDestroy();
  return result;
}

/** Takes about half a second, and needs more CPU time than a round of the agent. So a busy machine extends a second for both. */
async function listEntries(node: Namespace): Promise<void> {
  const script = "conntrack --dump && conntrack --dump";
  const child = node.inside(() => spawn("sh", ["-c", script], { stdio: "ignore" }));
  await once(child, "exit");
}

async function failOver(t: TestContext, family: Family): Promise<void> {
  const { name, address } = family;
  const network = new Network({});
  const { node, standby } = network;
  const dead = Array.from({ length: 1_000 }, (_, at) =>
    name === "IPv4" ? `10.2.${at >> 7}.${(at % 128) + 1}` : `fd02::${at + 1}`,
  );
  node.ip(`route add ${name === "IPv4" ? "10.2.0.0/16" : "fd02::/64"} via ${address("primary", 2)}`);
  translateTo(network, family, dead);
  listen(standby);
  // Half of the other entries are established with a dead pod, and half are unanswered with a pod that is not listed.
  node.set("netfilter/nf_conntrack_tcp_timeout_syn_sent", 3_600); // They must not expire in a slow test.
  const other = `-s ${address("pod", 99)} -d ${address("services", 10)} --dport ${PORT} -t 3000`;
  node.track(
    Array.from({ length: OTHER_ENTRIES }, (_, at) =>
      at % 2 === 0
        ? `${other} --sport ${2_000 + at} --state ESTABLISHED --status SEEN_REPLY --dst-nat ${dead[at % 1_000]}`
        : `${other} --sport ${2_000 + at} --state SYN_SENT --dst-nat ${address("primary", 11)}`,
    ),
  );
  await using agent = await AgentPod.create(node);
  await agent.start();

  const failedPorts = new Set<number>();
  for (let second = 0; second < 5; second += 1)
    for (const port of (await connectForASecond(network, family)).lost) failedPorts.add(port);
  translateTo(network, family, [address("standby", 2)]);
  const failoverMs = performance.now();
  await agent.list(dead);
  for (let second = 0; second < 5; second += 1)
    await Promise.all([connectForASecond(network, family), listEntries(node)]);
  t.diagnostic(
    `losses count from ${((performance.now() - failoverMs) / 1_000).toFixed(1)} s after the failover`,
  );
  let [lateLosses, reusedPorts] = [0, 0];
  for (let second = 5; second < 45; second += 1) {
    const { ports, lost } = await connectForASecond(network, family);
    lateLosses += lost.length;
    reusedPorts += ports.filter((port) => failedPorts.has(port)).length;
  }

  t.diagnostic(`${failedPorts.size} lost before the failover, ${reusedPorts} later uses of their ports`);
  assert.ok(reusedPorts > 0, "no connection has met a former entry");
  assert.equal(lateLosses, 0, JSON.stringify(agent.logs));
  const left = node.run("sh -s", [`conntrack --dump --src ${address("pod", 99)} | wc -l`]);
  assert.equal(Number(left), OTHER_ENTRIES);
}

describe("with 1,000 dead pods, no connection is lost later than 5 s after the failover", () => {
  for (const family of FAMILIES) test(family.name, (t) => failOver(t, family));
});

test("with a wrong list, 100,000 healthy connections see no reset and no deletion", async (t) => {
  const network = new Network({});
  const { node, pod, primary } = network;
  using link = new SlowLink(node, primary, 20);
  const servers = FAMILIES.map(({ address }) => address("primary", 10));
  node.ip(...servers.map((server) => `route add ${server} dev slow`));
  pod.set("ipv4/ip_local_port_range", "40000 40999"); // The agent often sees a later connection with the same tuple.
  listen(primary);
  await using agent = await AgentPod.create(node);
  await agent.start();
  await agent.list(servers);
  await agent.untilListed(servers.length);

  link.worstDelayMs = 0; // The set-up has blocked this process.
  let started = 0;
  const errors: string[] = [];
  const keepConnecting = async ({ address }: Family): Promise<void> => {
    while (started < HEALTHY_CONNECTIONS) {
      started += 1;
      if (started % 5_000 === 0) await agent.list(servers); // The list is renewed as by a leader.
      const socket = pod.connect({ host: address("services", 10), port: PORT });
      socket.write("p");
      await once(socket, "data").then(
        () => socket.resetAndDestroy(),
        ({ message }: Error) => errors.push(message),
      );
    }
  };
  await Promise.all(FAMILIES.flatMap((family) => Array.from({ length: 150 }, () => keepConnecting(family))));

  t.diagnostic(`packets took up to ${Math.round(link.worstDelayMs)} ms`);
  if (link.worstDelayMs >= UNANSWERED_MS && agent.lastLog("unanswered handshakes deleted"))
    return t.skip("the machine has stalled, so handshakes were really unanswered");
  assert.deepEqual(errors, []);
  assert.deepEqual(
    agent.logs.map(({ msg }) => msg),
    ["node agent is ready", "list changed"],
  );
});
