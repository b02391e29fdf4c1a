import assert from "node:assert/strict";
import { once } from "node:events";
import { mkdtempDisposableSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import {
  LIST_EXPIRY_MS,
  MAX_FAILED_ADDRESSES,
  NODE_AGENT_UNUSABLE_STATUS,
} from "../../src/model/node-agent.ts";
import { text } from "../../src/text/json.ts";
import { eventually } from "../support/eventually.ts";
import { AgentPod } from "./rig/agent-pod.ts";
import { Namespace } from "./rig/namespace.ts";
import { FAMILIES, type Family } from "./rig/network.ts";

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

test("the agent deletes only the unanswered, translated handshakes with listed addresses, in each zone", async () => {
  const node = new Namespace();
  const entriesOf = ({ address }: Family, entries: (toListed: string) => readonly string[]) =>
    entries(`-d ${address("services", 1)} --dst-nat ${address("primary", 10)}`).map(
      (entry) => `-s ${address("pod", 2)} --dport 80 -t 120 ${entry}`,
    );
  const dead = FAMILIES.flatMap((family) =>
    entriesOf(family, (toListed) =>
      ["", "--zone 7", "--orig-zone 8", "--reply-zone 9"].map(
        (zone, at) => `--sport ${at < 3 ? 2000 : 2001} --state SYN_SENT ${toListed} ${zone}`,
      ),
    ),
  );
  const others = FAMILIES.flatMap((family) =>
    entriesOf(family, (toListed) => [
      `--sport 3000 --state SYN_SENT -d ${family.address("services", 1)} --dst-nat ${family.address("primary", 11)}`,
      `--sport 3001 --state SYN_SENT -d ${family.address("primary", 10)}`,
      `--sport 3002 --state ESTABLISHED ${toListed}`,
      `--sport 3003 --state ESTABLISHED --status SEEN_REPLY ${toListed}`,
      `--sport 2000 --state ESTABLISHED --status SEEN_REPLY ${toListed} --zone 6`,
    ]),
  );
  const dump = () =>
    node
      .run("conntrack --dump --proto tcp --dport 80 --output id")
      .match(/id=\d+/g)
      ?.sort();
  node.track(others);
  const kept = dump();
  node.track(dead);
  await using agent = await AgentPod.create(node);
  await agent.start();
  await agent.list(FAMILIES.map(({ address }) => address("primary", 10)));
  await eventually(() => agent.lastLog("unanswered handshakes deleted")?.total === dead.length);
  assert.deepEqual([dump(), kept?.length], [kept, others.length]);
});

test("without node:ffi, the agent logs that once, deletes nothing, and has its rules", async () => {
  const node = new Namespace();
  node.track([
    "-s 10.0.1.2 -d 10.0.96.1 --sport 2000 --dport 80 -t 100 --state SYN_SENT --dst-nat 10.0.2.10",
  ]);
  await using agent = await AgentPod.create(node);
  void agent.run({ NODE_OPTIONS: "--no-experimental-ffi" });
  await agent.list(["10.0.2.10"]);
  await agent.untilListed(1);
  await sleep(4_000);
  await eventually("the rules are active", () => isActive(node));
  assert.deepEqual(
    agent.logs.filter(({ level }) => level !== "info").map(({ msg }) => msg),
    ["node:ffi is not available; unanswered handshakes are not deleted"],
  );
  assert.match(node.run("conntrack --dump"), /sport=2000/);
});

/** Puts a script before a program. If its input has the word, it fails as with a kernel that lacks an option. */
function refusing(folder: string, program: string, word: string): NodeJS.ProcessEnv {
  const script = `#!/bin/sh
input=$(cat)
case "$input" in *${word}*) echo "Error: No such file or directory" >&2; exit 1 ;; esac
echo "$input" | PATH=\${PATH#*:} ${program} "$@"`;
  writeFileSync(`${folder}/${program}`, script, { mode: 0o755 });
  return { PATH: `${folder}:${process.env.PATH}` };
}

test("the agent writes its rules on a kernel without fib", async () => {
  using folder = mkdtempDisposableSync(`${tmpdir()}/causeway-kernel-`);
  const node = new Namespace();
  await using agent = await AgentPod.create(node);
  void agent.run(refusing(folder.path, "nft", '"fib "'));
  await agent.list(["10.0.2.10"]);
  await agent.untilListed(1);
});

for (const [program, word, option] of [
  ["nft", "hook", "CONFIG_NF_TABLES_INET"],
  ["nft", '"ct direction"', "CONFIG_NFT_CT"],
  ["nft", "reject", "CONFIG_NFT_REJECT_INET"],
  ["conntrack", "", "CONFIG_NF_CT_NETLINK"],
] as const)
  test(`the agent names ${option} if the kernel lacks it`, async () => {
    using folder = mkdtempDisposableSync(`${tmpdir()}/causeway-kernel-`);
    await using agent = await AgentPod.create(new Namespace());
    assert.equal(await agent.run(refusing(folder.path, program, word)), NODE_AGENT_UNUSABLE_STATUS);
    assert.match(
      text(agent.lastLog("node agent cannot run")?.error),
      new RegExp(`^the kernel probably lacks ${option},.* ${program} failed: Error: No such file`),
    );
  });

for (const [name, variables, status, message] of [
  ["outside a pod", { KUBERNETES_SERVICE_HOST: "" }, 2, /does not run outside a pod/],
  ["without NET_ADMIN", { CAPABILITIES: "-all" }, NODE_AGENT_UNUSABLE_STATUS, /"nft failed: .*not permitted/],
  ["without access to the list", { TOKEN: "wrong" }, 1, /Cannot watch ConfigMap .* status 401/],
] as const)
  test(`the agent exits with status ${status} ${name}, and leaves no table`, async () => {
    const node = new Namespace();
    await using agent = await AgentPod.create(node);
    assert.equal(await agent.run(variables), status);
    assert.match(JSON.stringify(agent.logs), message);
    assert.equal(node.nft("list tables"), "");
  });
