/** The two clusters of a test file in this folder, the variants of their network, and Causeway's reports. */

import assert from "node:assert/strict";
import { setTimeout as sleep } from "node:timers/promises";
import { expectCommand } from "../../cli/common/expect-command.ts";
import { run } from "../commands.ts";
import type { NodeFacts } from "../harness/facts.ts";
import { IMAGE } from "../harness/images.ts";
import { MASQUERADE_CHAIN, POD_BRIDGE } from "../harness/overlay.ts";
import { Shell } from "../install/user.ts";
import { openClusters, resourcePath, type TestCluster } from "../support/test-cluster.ts";
import { addRule } from "../truth/faults.ts";
import { waitFor } from "../wait.ts";
import { untilPasses } from "../with/pages.ts";

/** The health check and the node check conclude within this time. */
const AFTERMATH_MS = 12_000;

const { clusters } = openClusters();
/** East has two nodes, and west has one. */
export const [east, west] = [clusters[0]!, clusters[1]!];
export const shell = new Shell();
shell.useInThisProcess();

export interface Variant {
  readonly name: string;
  readonly masquerades: boolean;
  /** Whether denied packets are dropped, as by Calico. kube-router rejects them. */
  readonly drops: boolean;
}

export const REJECTING: Variant = {
  name: "with masquerading and rejected packets",
  masquerades: true,
  drops: false,
};
export const DROPPING: Variant = {
  name: "with masquerading and dropped packets",
  masquerades: true,
  drops: true,
};
export const UNMASQUERADED: Variant = {
  name: "without masquerading, with rejected packets",
  masquerades: false,
  drops: false,
};
/** Two variants that differ in both respects. */
export const OPPOSITES: readonly Variant[] = [DROPPING, UNMASQUERADED];

/** Time to wait before a changed rule is checked again, so that kube-router can finish a rewrite that it has begun. */
const FIREWALL_SYNC_MS = 2_000;

/** Changes the network of both clusters until disposal. Without a change, it is {@link REJECTING}. */
export async function useNetwork({ masquerades, drops }: Variant): Promise<AsyncDisposable> {
  await using undo = new AsyncDisposableStack();
  for (const [{ facts }, other] of [
    [east, west],
    [west, east],
  ] as const) {
    if (!masquerades)
      await addRule(facts.nodes, `${MASQUERADE_CHAIN} -t nat -d ${other.facts.podCidrs[0]} -j RETURN`, undo);
    if (drops) await dropInsteadOfRejecting(facts.nodes, undo);
  }
  return undo.move();
}

async function dropInsteadOfRejecting(
  nodes: readonly NodeFacts[],
  undo: AsyncDisposableStack,
): Promise<void> {
  // A rejection is a drop and an ICMP error from the node.
  await addRule(nodes, "OUTPUT -t mangle -p icmp --icmp-type port-unreachable -j DROP", undo);
  // kube-router has accepted all permitted packets before these rules. So they block the new pods that it has not seen yet.
  const rules = ["INPUT", "FORWARD"].map(
    (chain) => `${chain} -i ${POD_BRIDGE} -m conntrack --ctstate NEW -j DROP`,
  );
  const forAll = <T>(step: (node: NodeFacts, rule: string) => Promise<T>): Promise<T[]> =>
    Promise.all(nodes.flatMap((node) => rules.map((rule) => step(node, rule))));
  undo.defer(async () => {
    const present = await forAll(hasFilterRule);
    await forAll((node, rule) => setFilterRule(node, rule, false));
    assert.ok(present.every(Boolean), "a rule that drops new connections was lost during the scene");
  });
  await forAll((node, rule) => setFilterRule(node, rule, true));
}

function iptables({ namespace }: NodeFacts, action: string, rule: string): Promise<string> {
  return run("ip", ["netns", "exec", namespace, "iptables", "-w", action, ...rule.split(" ")]);
}

async function hasFilterRule(node: NodeFacts, rule: string): Promise<boolean> {
  const [chain] = rule.split(" ");
  return (await iptables(node, "-S", chain!)).split("\n").includes(`-A ${rule}`);
}

/** kube-router saves the filter table and restores it, which undoes any change in between. So the change is repeated until it lasts. */
async function setFilterRule(node: NodeFacts, rule: string, isWanted: boolean): Promise<void> {
  const hasLasted = async (): Promise<boolean> => {
    if ((await hasFilterRule(node, rule)) === isWanted) return true;
    await iptables(node, isWanted ? "-A" : "-D", rule);
    return false;
  };
  await waitFor(`the change of the rule ${rule}`, hasLasted, {
    timeoutMs: 60_000,
    everyMs: FIREWALL_SYNC_MS,
  });
}

export async function installAndJoin(): Promise<void> {
  await Promise.all(clusters.map((cluster) => shell.run(`causeway install --image ${IMAGE}`, cluster)));
  await shell.run("causeway join --contexts east,west --timeout 4m");
}

export async function createNamespace(name: string): Promise<void> {
  await Promise.all(clusters.map(({ kubectl }) => kubectl.ok(`create namespace ${name}`)));
}

/** Repeats a command of `causeway` until it has this exit status and output. @returns standard output */
export async function untilPrints(
  line: string,
  code: number,
  ...patterns: readonly RegExp[]
): Promise<string> {
  let output = "";
  await untilPasses(`causeway ${line}`, async () => {
    output = await expectCommand(line, code, ...patterns);
  });
  return output;
}

/** Repeats assertions for as long as the checks need to conclude. */
export async function assertLasts(check: () => Promise<unknown>): Promise<void> {
  for (const endMs = performance.now() + AFTERMATH_MS; performance.now() < endMs; await sleep(1_000))
    await check();
  await check();
}

/** Waits until no cluster has a warning, and asserts that none follows. */
export async function assertNoWarning(): Promise<void> {
  await untilPrints("status --contexts east,west", 0);
  await assertLasts(() => expectCommand("status --contexts east,west", 0));
}

/** Runs the commands that an output suggests. @param pattern matches each of them */
export async function runSuggested(output: string, pattern: RegExp): Promise<string> {
  const commands = Array.from(output.matchAll(new RegExp(pattern, "gm")), ([command]) => command);
  assert.ok(commands.length > 0, `no match for ${pattern} in:\n${output}`);
  return shell.run([...new Set(commands)].join("\n"));
}

/** Makes the clients of a cluster prefer its own pods, so that the other cluster is the standby. */
export async function preferOwnPods(cluster: TestCluster, service: string): Promise<void> {
  await cluster.create(resourcePath("failoverpolicies", "shop"), {
    apiVersion: "causeway.dev/v1alpha1",
    kind: "FailoverPolicy",
    metadata: { name: service },
    spec: { targetRef: { name: service }, mode: "ActivePassive", tiers: [{ type: "OwnCluster" }] },
  });
}
