import { test } from "node:test";
import type { DataPlane } from "../../../src/model/data-plane.ts";
import { facts } from "../../http/facts.ts";
import { expectCommand } from "../common/expect-command.ts";
import { NOT_FOUND } from "../common/fake-api.ts";
import { type FakeCluster, fakeCluster, podWith } from "../common/fake-cluster.ts";

const READY = { status: { desiredNumberScheduled: 2, numberAvailable: 2 } };
const SETTINGS = { data: { "daemon.yaml": "nodeAgent: {namespace: causeway-node-agent}" } };

function check(code: number, ...patterns: readonly RegExp[]): Promise<string> {
  return expectCommand("check --only daemon", code, ...patterns);
}

function clusterWith(name: DataPlane): Promise<FakeCluster> {
  return fakeCluster({ leader: { status: () => facts({ dataPlane: { name, basis: "recognised" } }) } });
}

test("check counts the nodes of the agent, and warns if the DaemonSet or the daemon's setting is missing", async () => {
  await using cluster = await clusterWith("kube-proxy");
  cluster.answer("/daemonsets/causeway-node-agent", READY);
  cluster.answer("/configmaps/causeway", {});
  await check(1, /! NodeAgent: .* lacks the setting.*\n +repair: .* install --node-agent on/);
  cluster.answer("/configmaps/causeway", { data: { "daemon.yaml": "nodeAgent: [" } });
  await check(0, /may be overlooked\. daemon\.yaml in ConfigMap causeway is invalid/);
  const containers = [{ args: ["--node-agent-namespace=causeway-node-agent"] }];
  cluster.answer("/daemonsets/causeway-node-agent", NOT_FOUND);
  cluster.answer("/deployments/causeway ", { spec: { template: { spec: { containers } } } });
  await check(1, /! NodeAgent: DaemonSet causeway-node-agent is missing/);
  cluster.answer("/daemonsets/causeway-node-agent", READY);
  await check(0, /✓ the node agent is ready on 2 of 2 nodes/);
});

test("check names the nodes on which the agent fails or has an old kernel", async () => {
  await using cluster = await clusterWith("kube-proxy");
  const pod = podWith(
    { state: { terminated: { reason: "Error", exitCode: 3, message: "nft failed" } } },
    "node-agent",
  );
  cluster.answer("/configmaps/causeway", SETTINGS);
  cluster.answer("/daemonsets/causeway-node-agent", { status: { desiredNumberScheduled: 2 } });
  cluster.answer("name=causeway-node-agent", {
    items: ["a", "b"].map((nodeName) => ({ ...pod, spec: { nodeName, containers: [] } })),
  });
  const kernels = Object.entries({ a: "5.4.0-200", b: "5.13.0", "without-agent": "4.19.0" });
  cluster.answer("/nodes", {
    items: kernels.map(([name, kernelVersion]) => ({
      metadata: { name },
      status: { nodeInfo: { kernelVersion } },
    })),
  });
  await check(
    1,
    /ready on 0 of 2 nodes\n +a: .*nft failed/,
    /needs Linux 5\.13 .* on 1 node\n +a: 5\.4\.0\n +next:/,
  );
});

test("check warns of a data plane that bypasses the agent", async () => {
  for (const [dataPlane, name, sign] of [
    ["ovn-kubernetes", "OVN"],
    ["kube-proxy", "Calico", "/crd.projectcalico.org/v1/felixconfigurations"],
    ["kube-proxy", "Calico", "/projectcalico.org/v3/felixconfigurations"],
    ["kube-proxy", "Antrea", "kube-system/daemonsets/antrea-agent"],
    ["kube-proxy", "kube-ovn", "kube-system/daemonsets/kube-ovn-cni"],
  ] as const) {
    await using cluster = await clusterWith(dataPlane);
    cluster.answer("/configmaps/causeway", SETTINGS);
    cluster.answer("/daemonsets/causeway-node-agent", READY);
    if (sign) cluster.answer(sign, { spec: { bpfEnabled: true } });
    await check(1, new RegExp(`no effect of the node agent: ${name}.*\n +repair: .* --node-agent off`));
  }
});

test("check advises against the agent on Cilium only with BPF host routing", async () => {
  const replacing = { "kube-proxy-replacement": "true", "enable-ipv6": "false" };
  const masquerading = { ...replacing, "enable-bpf-masquerade": "true" };
  for (const [data, isBypassed] of [
    [replacing, false],
    [masquerading, true],
    [{ ...replacing, "enable-ipv4-masquerade": "false" }, true],
    [{ ...masquerading, "enable-host-legacy-routing": "true" }, false],
    [{ ...masquerading, "kube-proxy-replacement": "false" }, false],
  ] as const) {
    await using cluster = await clusterWith("cilium");
    cluster.answer("/configmaps/causeway", SETTINGS);
    cluster.answer("/daemonsets/causeway-node-agent", READY);
    cluster.answer("kube-system/configmaps/cilium-config", { data });
    await (isBypassed ? check(1, /no effect of the node agent: Cilium with BPF host routing/) : check(0));
  }
});

test("check says that it has not checked the routing of a Cilium in another namespace", async () => {
  await using cluster = await clusterWith("cilium");
  cluster.answer("/configmaps/causeway", SETTINGS);
  cluster.answer("/daemonsets/causeway-node-agent", READY);
  await check(0, /may be overlooked.*cilium-config was not found in kube-system/);
});

test("check prefers Calico's variable for eBPF to the FelixConfiguration", async () => {
  for (const value of ["True", "false"]) {
    await using cluster = await clusterWith("kube-proxy");
    cluster.answer("/configmaps/causeway", SETTINGS);
    cluster.answer("/daemonsets/causeway-node-agent", READY);
    cluster.answer("/felixconfigurations/", { spec: { bpfEnabled: value === "false" } });
    const containers = [{ env: [{ name: "FELIX_BPFENABLED", value }] }];
    cluster.answer("kube-system/daemonsets/calico-node", { spec: { template: { spec: { containers } } } });
    await (value === "false" ? check(0) : check(1, /no effect of the node agent: Calico with eBPF/));
  }
});
