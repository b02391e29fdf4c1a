import {
  busy,
  idleUntil,
  lateReader,
  pipelined,
  query,
  single,
  stalledUpload,
  stream,
  upload,
  uploadWithoutMemory,
  withKeepalive,
} from "./clients.ts";
import {
  BYPASSING,
  FAMILIES,
  FORWARDED,
  LATER_ADDRESS,
  matching,
  NEIGHBOUR,
  NODE_PORT,
  SERVERS,
} from "./network.ts";
import { type Case, type Scene, SECOND_PORT } from "./play.ts";

const idle = idleUntil(25);
const neverUsed = idleUntil(Number.POSITIVE_INFINITY);

function expecting(expected: Required<Case>["expected"], cases: readonly Case[]): readonly Case[] {
  return cases.map((each) => ({ ...each, expected }));
}

const FORWARDED_CASES: readonly Case[] = [
  {
    name: "a client of a node port",
    client: busy,
    server: FORWARDED.nodePort,
    from: "outside",
    port: NODE_PORT,
  },
  { name: "a routed client", client: busy, server: FORWARDED.routed, from: "outside", isDirect: true },
  {
    name: "a client behind a tunnel",
    client: busy,
    server: FORWARDED.tunnel,
    from: "outside",
    isDirect: true,
  },
];

/** The primary loses power, and new connections go to the standby after 3 s. */
export const DEAD: Scene = {
  seconds: 45,
  steps: { 0: (network) => network.drop(SERVERS), 3: (network) => network.sendTrafficTo("standby") },
  cases: [
    ...expecting("is reset", [
      { name: "a busy client", client: busy, server: 10 },
      { name: "an idle client that sends again", client: idle, server: 11 },
      { name: "a busy client beside others", client: busy, server: 14 },
      { name: "an idle client beside others", client: idle, server: 14 },
      { name: "a client of a headless name", client: busy, server: 16, isDirect: true },
      { name: "a handshake with a headless name", client: single, server: 16, isDirect: true, connectsAt: 1 },
      { name: "a client in the host's network", client: busy, server: 17, from: "node" },
      { name: "an upload", client: upload, server: 18 },
      { name: "a client that does not wait for responses", client: pipelined, server: 19 },
    ]),
    {
      name: "a handshake from before the failover",
      client: single,
      server: 15,
      connectsAt: 1,
      expected: "works",
    },
    ...expecting("waits", [
      { name: "a stream", client: stream, server: 12 },
      { name: "a stream with keepalives", client: withKeepalive(stream), server: 13 },
      { name: "a stream beside others", client: stream, server: 14 },
      { name: "a stream with keepalives beside others", client: withKeepalive(stream), server: 14 },
      ...FORWARDED_CASES,
    ]),
  ],
};

/** The primary is listed although it works. Cases with the same server affect each other. */
export const WRONG: Scene = {
  seconds: 64,
  steps: {
    0: (network) => {
      network.drop([23], network.during(8));
      network.drop([24], network.during(20));
      network.drop(SERVERS, `tcp dport ${SECOND_PORT}`);
      network.drop([26], "numgen inc mod 10 == 0");
      network.drop([27], "numgen inc mod 3 == 0");
      network.dropOnNode(FAMILIES.map(({ ip, address }) => `${ip} saddr ${address("pod", NEIGHBOUR)}`));
      network.bypassNode(BYPASSING.slice(0, -1));
      network.node.ip("link delete to-deleted");
      network.drop([22], network.during(5));
    },
    5: (network) => network.drop([25], "numgen inc mod 1000 == 0"),
    10: (network) => {
      const outage = network.during(3, network.node);
      network.dropOnNode(matching("daddr", [29]).map((match) => `${match} ${outage}`));
    },
  },
  cases: [
    ...expecting("works", [
      { name: "a busy client", client: busy, server: 10 },
      { name: "a lone window update", client: lateReader, server: 11 },
      { name: "a zero window", client: stalledUpload, server: 12 },
      { name: "a server that is short of memory", client: uploadWithoutMemory, server: 13 },
      { name: "a query of a minute", client: query, server: 14 },
      { name: "a query with keepalives", client: withKeepalive(query), server: 15 },
      { name: "an idle client beside a blocked pod", client: idle, server: 16 },
      { name: "a query beside a blocked pod", client: withKeepalive(query), server: 16 },
      { name: "a new client beside a blocked pod", client: single, server: 17, connectsAt: 25 },
      { name: "an idle client beside a dead port", client: idle, server: 18 },
      { name: "an idle client beside unanswered keepalives", client: idle, server: 19 },
      { name: "a new client beside a dead idle one", client: single, server: 20, connectsAt: 25 },
      { name: "a later client beside a dead idle one", client: single, server: 20, connectsAt: 60 },
      { name: "an idle client beside a deleted pod", client: idle, server: 21 },
      { name: "a busy client in an outage of 5 s", client: busy, server: 22 },
      { name: "an idle client in an outage of 8 s", client: idleUntil(10), server: 23 },
      { name: "an idle client in an outage of 20 s", client: idle, server: 24 },
      { name: "a new client after an outage of 20 s", client: single, server: 24, connectsAt: 60 },
      { name: "lost keepalives", client: withKeepalive(query), server: 25 },
      { name: "every tenth packet is lost", client: busy, server: 26 },
      { name: "every third packet is lost", client: busy, server: 27 },
      {
        name: "the node drops a handshake for 3 s",
        client: single,
        server: 29,
        isDirect: true,
        connectsAt: 10,
      },
      { name: "a busy client whose replies bypass the node", client: busy, server: 40, isDirect: true },
      { name: "a stream that bypasses the node", client: stream, server: 41, isDirect: true },
      {
        name: "a query whose replies bypass the node",
        client: withKeepalive(query),
        server: 42,
        isDirect: true,
      },
      { name: "an upload whose replies bypass the node", client: upload, server: 43, isDirect: true },
      { name: "a route that was always asymmetric", client: busy, server: 44, isDirect: true },
      ...FORWARDED_CASES,
    ]),
    // These connections are really broken. They show that the rules are active.
    ...expecting("is reset", [
      { name: "a client of a dead port", client: busy, server: 18, port: SECOND_PORT },
      { name: "a client of a dead port beside a busy one", client: busy, server: 10, port: SECOND_PORT },
    ]),
    ...expecting("waits", [
      { name: "unanswered keepalives", client: withKeepalive(neverUsed), server: 19, port: SECOND_PORT },
      { name: "a dead idle client", client: neverUsed, server: 20, port: SECOND_PORT },
    ]),
    { name: "a blocked pod", client: busy, server: 16, isNeighbour: true },
    { name: "a blocked pod", client: busy, server: 17, isNeighbour: true },
    { name: "a deleted pod", client: neverUsed, server: 21, from: "deleted" },
    { name: "a busy client in an outage of 8 s", client: busy, server: 23 },
    { name: "a busy client in an outage of 20 s", client: busy, server: 24 },
  ],
};

/** IPVS sends a packet through the hooks again after translating it. Not every kernel has IPVS, so an added hook does that here. */
export const SEEN_TWICE: Scene = {
  seconds: 7,
  steps: {
    5: ({ node }) =>
      node.nft(
        "add chain inet causeway again { type filter hook forward priority 0; }",
        ...FAMILIES.map(
          ({ ip }) => `add rule inet causeway again ${ip} daddr @listed_${ip} goto request_${ip}`,
        ),
      ),
  },
  cases: [{ name: "an idle client", client: idleUntil(6), server: 10, expected: "works" }],
};

/** The node gets another address after the agent has written its rules. Then the listed servers die. */
export const NEW_ADDRESS: Scene = {
  seconds: 30,
  steps: { 6: (network) => network.addLaterAddress(), 9: (network) => network.drop(SERVERS) },
  cases: [
    { ...FORWARDED_CASES[0]!, nodeHost: LATER_ADDRESS, connectsAt: 7, expected: "waits" },
    { name: "a client in a pod", client: busy, server: 10, connectsAt: 7, expected: "is reset" },
  ],
};

/** The agent gets a signal in a power loss. The client's retransmission that would be reset comes about 11 s later. */
export function stoppedBy(signal: NodeJS.Signals): Scene {
  return {
    seconds: 30,
    steps: { ...DEAD.steps, 5: (_network, agent) => agent.child.kill(signal) },
    cases: [{ name: "a client that sends again", client: idleUntil(9), server: 10, expected: "waits" }],
  };
}
