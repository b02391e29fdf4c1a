import { readFileSync } from "node:fs";
import type { Authority } from "../../../../src/certificates/authority.ts";
import { versionOf } from "../../programs/programs.ts";
import { waitFor } from "../../wait.ts";
import type { Site } from "../site.ts";
import { Supervised } from "../supervised.ts";
import { kubeDnsAddress, type NodePlan } from "../topology.ts";
import { Cilium } from "./cilium.ts";
import { CONTAINERD_SOCKET, initConfiguration, joinConfiguration, nodeFiles, PKI } from "./configuration.ts";
import { findPackages, Machine } from "./machine.ts";

const CONFIGURATION = "/etc/kubeadm.yaml";
const READY_WITHIN_MS = 300_000;

interface NodeContents {
  /** Files besides those that every node has, by their paths. */
  readonly files: Readonly<Record<string, string>>;
  readonly cilium: Cilium | undefined;
}

/** Creates a cluster with kubeadm, and waits until its nodes and its DNS are ready. */
export async function startWithKubeadm(site: Site, authority: Authority, signal: AbortSignal): Promise<void> {
  const { plan, programs } = site;
  const [first, ...others] = plan.nodes;
  const versions = {
    etcd: await versionOf(programs.etcd, ["--version"]),
    coredns: await versionOf(programs.coredns, ["-version"]),
  };
  const files = {
    [CONFIGURATION]: initConfiguration(site, versions),
    [`${PKI}/ca.crt`]: authority.certificatePem,
    [`${PKI}/ca.key`]: await authority.exportKey(),
    [`${PKI}/tokens.csv`]: readFileSync(site.writeTokens(), "utf8"),
  };
  const cilium = plan.hasCilium ? await Cilium.create(site) : undefined;
  await addNode(site, first, "init", { files, cilium }, signal);
  for (const node of others) {
    const joinFiles = { [CONFIGURATION]: joinConfiguration(site, node) };
    await addNode(site, node, "join", { files: joinFiles, cilium }, signal);
  }
  const isReady = async () => {
    await site.kubectl(["wait", "--for=condition=Ready", "nodes,pods", "--all", "-A"], { signal });
    // Cilium translates a ClusterIP only for processes in the node's cgroup.
    if (plan.hasCilium) return true;
    return site.runInside([
      "nslookup",
      "-timeout=1",
      "kubernetes.default.svc.cluster.local.",
      kubeDnsAddress(plan),
    ]);
  };
  await waitFor(`the pods of ${plan.id}`, isReady, { timeoutMs: READY_WITHIN_MS, everyMs: 1_000, signal });
}

/** Starts a node, and runs kubeadm on it. If a test kills the node, it boots again. */
async function addNode(
  site: Site,
  node: NodePlan,
  command: "init" | "join",
  { files, cilium }: NodeContents,
  signal: AbortSignal,
): Promise<void> {
  const machine = new Machine(node.name, site.namespaceOf(node), site.folder, site.programs);
  const allFiles = { ...nodeFiles(node, site.plan), ...cilium?.nodeFiles(node), ...files };
  for (const [path, text] of Object.entries(allFiles)) machine.write(path, text);
  const boot = machine.bootArguments(await findPackages());
  const options = { name: "kubelet", node, environment: machine.environment, keepsMounts: true };
  await machine.resetCgroups();
  const { pid } = site.parts.use(
    new Supervised({
      start: (onUnexpectedExit) => site.start("unshare", boot, { ...options, onUnexpectedExit }),
      beforeRestart: () => machine.resetCgroups(),
      pidFile: site.pidFile(node.name),
      onFailure: site.onUnexpectedExit,
    }),
  );
  const wait = { timeoutMs: READY_WITHIN_MS, signal };
  // Before its mounts are complete, the node would see the socket of the machine's own containerd.
  const hasBooted = ["test", "-f", "/run/booted", "-a", "-S", CONTAINERD_SOCKET];
  await waitFor(`containerd on ${node.name}`, () => machine.run(pid, hasBooted), wait);
  await machine.run(pid, ["kubeadm", command, `--config=${CONFIGURATION}`], wait);
  const patch = JSON.stringify({ spec: { podCIDR: node.podCidrs[0], podCIDRs: node.podCidrs } });
  await waitFor(`Node ${node.name}`, () => site.kubectl(["patch", "node", node.name, "-p", patch]), wait);
  await cilium?.start(machine, node, wait);
}
