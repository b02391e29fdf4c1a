/** Installs and observes the node agent in east. */
import assert from "node:assert/strict";
import { FAILED_ADDRESSES_NAME, NODE_AGENT_NAME } from "../../../src/model/node-agent.ts";
import { run } from "../commands.ts";
import { until } from "../failures/staged/pods.ts";
import { apply } from "../gitops/cluster-steps.ts";
import type { NodeFacts } from "../harness/facts.ts";
import { east, shell } from "../kubelet/shop.ts";
import type { KubeObject } from "../support/api-client.ts";
import { resourcePath } from "../support/test-cluster.ts";
import { AGENT_NODES, CLIENT_NODE, type Client, type Settings } from "./client-pod.ts";

export const WITH_AGENT = Object.keys(AGENT_NODES) as readonly (keyof typeof AGENT_NODES)[];

/** The argument of `Measurement.start` for the same clients on each node with the agent. */
export function onAgentNodes(clients: readonly Client[]): Partial<Record<Settings, readonly Client[]>> {
  return Object.fromEntries(WITH_AGENT.map((settings) => [settings, clients]));
}

/** Installs the agent with the command, and then takes it off one node, as a control. */
export async function installAgent(): Promise<void> {
  await useNftables(AGENT_NODES["agent, nftables"]);
  assert.match(
    await shell.run("causeway install --node-agent on", east),
    /✓ the node agent is ready on 3 of 3 nodes/,
  );
  await east.api.merge(daemonSetPath(NODE_AGENT_NAME, NODE_AGENT_NAME), placement("NotIn", CLIENT_NODE));
  await east.kubectl.ok(`-n ${NODE_AGENT_NAME} delete pods --all`); // This is faster than a rolling update.
  assert.match(
    await shell.run("causeway check --only daemon --wait --timeout 3m", east),
    /✓ the node agent is ready on 2 of 2 nodes/,
  );
}

export async function removeAgent(): Promise<void> {
  await shell.run("causeway install --node-agent off", east);
  await until("the deletion of the agent's namespace", async () =>
    assert.equal(await east.api.find(`/api/v1/namespaces/${NODE_AGENT_NAME}`), undefined),
  );
  for (const node of east.facts.nodes) assert.doesNotMatch(await runOn(node, "nft list tables"), /causeway/);
}

export async function listedAddresses(): Promise<readonly string[]> {
  const list = await east.api.find<KubeObject & { readonly data?: { readonly addresses?: string } }>(
    resourcePath("configmaps", NODE_AGENT_NAME, FAILED_ADDRESSES_NAME),
  );
  return list?.data?.addresses?.match(/\S+/g) ?? [];
}

/** Gives one node a copy of kube-proxy with the other mode, so that the clients of both modes go through the same scene. */
async function useNftables(node: NodeFacts): Promise<void> {
  const metadata = { name: "kube-proxy-nftables", namespace: "kube-system" };
  const read = (kind: string) => east.kubectl.ok(`-n kube-system get ${kind} kube-proxy -o json`);
  const settings = JSON.parse((await read("configmap")).replace("mode: iptables", "mode: nftables"));
  const proxy = JSON.parse(
    (await read("daemonset")).replaceAll(/(?<="(name|k8s-app)": ")kube-proxy/g, metadata.name),
  );
  Object.assign(proxy.spec.template.spec, placement("In", node).spec.template.spec);
  await east.api.merge(daemonSetPath("kube-system", "kube-proxy"), placement("NotIn", node));
  await until("the former kube-proxy to end", async () => {
    const pods = await east.pods("kube-system", "k8s-app=kube-proxy");
    assert.ok(pods.every(({ spec }) => spec?.nodeName !== node.name));
  });
  await apply(
    east,
    [settings, proxy].map((object) => ({ ...object, metadata })),
  );
  await until("kube-proxy to replace its rules", async () => {
    assert.match(await runOn(node, "nft list tables"), /kube-proxy/);
    assert.doesNotMatch(await runOn(node, "iptables-save"), /KUBE-SVC/);
  });
}

function daemonSetPath(namespace: string, name: string): string {
  return `/apis/apps/v1/namespaces/${namespace}/daemonsets/${name}`;
}

/** A patch that limits the nodes of a DaemonSet. */
function placement(operator: "In" | "NotIn", { name }: NodeFacts): { spec: { template: { spec: object } } } {
  const nodeSelectorTerms = [
    { matchExpressions: [{ key: "kubernetes.io/hostname", operator, values: [name] }] },
  ];
  const nodeAffinity = { requiredDuringSchedulingIgnoredDuringExecution: { nodeSelectorTerms } };
  return { spec: { template: { spec: { affinity: { nodeAffinity } } } } };
}

export function runOn({ namespace }: NodeFacts, command: string): Promise<string> {
  return run("ip", ["netns", "exec", namespace, ...command.split(" ")]);
}
