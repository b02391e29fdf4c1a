#!/usr/bin/env node
import { openAuthority } from "../../../src/certificates/authority.ts";
import { parseClusterId } from "../../../src/model/names.ts";
import { run } from "../commands.ts";
import { type ClusterFacts, readFacts } from "../harness/facts.ts";
import { planClusters } from "../harness/topology.ts";

// This program causes the failures of `causeway game-day --faults` in the test clusters.

const [action, kind, name = "", peer = ""] = process.argv.slice(2);
const isStart = action === "start";
const { clusters, kubectl: program } = readFacts();
const plans = planClusters({ clusterCount: clusters.length, families: ["IPv4"], reverse: false });

function kubectl({ kubeconfig }: ClusterFacts, command: string): Promise<string> {
  return run(program, [`--kubeconfig=${kubeconfig}`, ...command.split(" ")], { timeoutMs: 120_000 });
}

async function dropPackets(from: ClusterFacts, to: ClusterFacts): Promise<void> {
  const { podCidrs, nodes, loadBalancerPrefix } = plans.find(({ id }) => id === from.id)!;
  const sources = [...podCidrs, ...nodes.flatMap(({ addresses }) => addresses), `${loadBalancerPrefix}.0/24`];
  const rule = `iptables -w -t raw ${isStart ? "-I" : "-D"} PREROUTING -s ${sources.join(",")} -j DROP`;
  // As the manual requires, the drill `link` blocks only gossip.
  const matches = kind === "link" ? [" -p tcp --dport 7300", " -p tcp --sport 7300"] : [""];
  for (const { namespace } of to.nodes)
    for (const match of matches)
      await run("ip", ["netns", "exec", namespace, ...`${rule}${match}`.split(" ")]);
}

/** All nodes are cordoned, so that the pods are not replaced in another zone. */
async function failZone(cluster: ClusterFacts): Promise<void> {
  await kubectl(
    cluster,
    `${isStart ? "cordon" : "uncordon"} ${cluster.nodes.map((node) => node.name).join(" ")}`,
  );
  if (!isStart) return;
  for (const node of cluster.nodes.filter(({ zone }) => zone === name))
    await kubectl(cluster, `-n shop delete pods --field-selector=spec.nodeName=${node.name} --wait=false`);
}

/** The certificate controller renews the certificate as soon as it runs again. */
async function expireCertificate(cluster: ClusterFacts): Promise<void> {
  const inNamespace = (command: string) => kubectl(cluster, `-n causeway-system ${command}`);
  await inNamespace(`scale deployment causeway-certificate --replicas=${isStart ? 0 : 1}`);
  if (!isStart) return;
  await inNamespace("delete pods -l app.kubernetes.io/name=causeway-certificate");
  const ca = JSON.parse(await inNamespace("get secret causeway-ca -o jsonpath={.data}")) as Record<
    string,
    string
  >;
  const authority = await openAuthority({ certificatePem: atob(ca["ca.crt"]!), keyPem: atob(ca["ca.key"]!) });
  const names = { trustDomain: "causeway.dev", clusterset: "default", cluster: parseClusterId(name) };
  const { certificatePem, keyPem } = await authority.issueCluster({
    ...names,
    notAfterMs: Date.now() - 1_800_000,
  });
  const data = { "tls.crt": btoa(certificatePem), "tls.key": btoa(keyPem) };
  await inNamespace(`patch secret causeway-tls -p ${JSON.stringify({ data })}`);
  await inNamespace("delete pods -l app.kubernetes.io/name=causeway");
}

const target = clusters.find(({ id, nodes }) => id === name || nodes.some(({ zone }) => zone === name))!;
if (kind === "zone") await failZone(target);
else if (kind === "certificate") await expireCertificate(target);
else
  for (const other of clusters.filter(({ id }) => (kind === "link" ? id === peer : id !== name)))
    await Promise.all([dropPackets(target, other), dropPackets(other, target)]);
