import assert from "node:assert/strict";
import { once } from "node:events";
import { test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import {
  LIST_EXPIRY_MS,
  MAX_FAILED_ADDRESSES,
  NODE_AGENT_UNUSABLE_STATUS,
} from "../../src/model/node-agent.ts";
import { eventually } from "../support/eventually.ts";
import { AgentPod } from "./rig/agent-pod.ts";
import { Namespace } from "./rig/namespace.ts";

function hasHooks(node: Namespace): boolean {
  return node.nft("list chains").includes("hook");
}

function isActive(node: Namespace): boolean {
  return node.nft("list set inet causeway alive").includes("expires");
}

/** `nft` prints the generation of the node's rules only for a commit, so each call adds 1. */
function nextGeneration(node: Namespace): number {
  const echo = node.run("nft --echo --file -", ["add table inet probe", "delete table inet probe"]);
  return Number(/new generation (\d+)/.exec(echo)?.[1] ?? assert.fail(echo));
}

test("the generation of the node's rules stays the same while the list does", async () => {
  const node = new Namespace();
  await using agent = await AgentPod.create(node);
  await agent.start();
  await agent.list(["10.0.2.10"]);
  await agent.untilListed(1);
  const generation = nextGeneration(node);
  await agent.list(["10.0.2.10"]);
  await sleep(10_000); // The first heartbeat expires in the kernel.
  assert.equal(nextGeneration(node), generation + 1);
  await eventually("the rules are active", () => isActive(node));

  agent.child.kill("SIGSTOP");
  await eventually("the rules are inactive", () => !isActive(node));
  node.run("bash", ["printf 12345678 > /dev/udp/127.0.0.1/9"]);
  assert.ok(!isActive(node), "a datagram without the secret counts as a heartbeat");
  agent.child.kill("SIGCONT");
  await eventually("the rules are active again", () => isActive(node));
  assert.equal(nextGeneration(node), generation + 2);
});

test("the agent has hooks only while addresses are listed, and touches only its own table", async () => {
  const node = new Namespace();
  node.nft("add table inet other");
  await using agent = await AgentPod.create(node);
  await agent.start();
  assert.ok(!hasHooks(node));
  await agent.list(["10.0.2.10", "fd00:2::10", "10.0.2.11 }; flush ruleset", "10.0.0.0/8"]);
  await agent.untilListed(2);
  assert.ok(hasHooks(node));
  assert.doesNotThrow(() => new Namespace().nft(node.nft("list ruleset")), "saved rules must load again");
  node.nft("delete table inet causeway");
  await eventually("the deleted rules are back", () => hasHooks(node));
  node.nft("flush table inet causeway");
  await eventually("the flushed rules are back", () => node.nft("list ruleset").includes("reject"));
  await agent.list([]);
  await eventually("the hooks are gone", () => !hasHooks(node));
  await agent.list(Array.from({ length: MAX_FAILED_ADDRESSES + 1 }, (_, at) => `fd00:2::${at + 1}`));
  await agent.untilListed(MAX_FAILED_ADDRESSES);
  agent.child.kill();
  assert.deepEqual(await once(agent.child, "exit"), [0, null]);
  assert.equal(node.nft("list tables"), "table inet other\n");
});

test("the agent removes its hooks when the list expires, and follows a renewal after an outage of the API", async () => {
  const node = new Namespace();
  await using agent = await AgentPod.create(node);
  await agent.start();
  await agent.list(["10.0.2.10"], LIST_EXPIRY_MS - 5_000);
  await agent.untilListed(1);
  await agent.api.faults.down();
  await agent.untilListed(0);
  assert.ok(!hasHooks(node));
  await agent.api.faults.up();
  await agent.list(["10.0.2.10"]);
  await agent.untilListed(1);
});

test("the agent deletes only the unanswered, translated handshakes with listed addresses", async () => {
  const node = new Namespace();
  const entries = [
    "-d 10.0.96.1 --state SYN_SENT --dst-nat 10.0.2.10",
    "-d 10.0.96.1 --state SYN_SENT --dst-nat 10.0.2.11",
    "-d 10.0.96.1 --state ESTABLISHED --status SEEN_REPLY --dst-nat 10.0.2.10",
    "-d 10.0.96.1 --state ESTABLISHED --dst-nat 10.0.2.10",
    "-d 10.0.2.10 --state SYN_SENT",
  ];
  node.track(entries.map((entry, at) => `-s 10.0.1.2 --sport ${2000 + at} --dport 80 -t 120 ${entry}`));
  await using agent = await AgentPod.create(node);
  await agent.start();
  await agent.list(["10.0.2.10"]);
  await eventually(() => agent.lastLog("unanswered handshakes deleted")?.total === 1);
  const ports = node.run("conntrack --dump -s 10.0.1.2").match(/(?<=sport=)200\d/g);
  assert.deepEqual(ports?.sort(), ["2001", "2002", "2003", "2004"]);
});

for (const [name, variables, status, message] of [
  ["outside a pod", { KUBERNETES_SERVICE_HOST: "" }, 2, /does not run outside a pod/],
  ["without NET_ADMIN", { CAPABILITIES: "-all" }, NODE_AGENT_UNUSABLE_STATUS, /nft failed: .*not permitted/],
  ["without access to the list", { TOKEN: "wrong" }, 1, /Cannot watch ConfigMap .* status 401/],
] as const)
  test(`the agent exits with status ${status} ${name}, and leaves no table`, async () => {
    const node = new Namespace();
    await using agent = await AgentPod.create(node);
    assert.equal(await agent.run(variables), status);
    assert.match(JSON.stringify(agent.logs), message);
    assert.equal(node.nft("list tables"), "");
  });
