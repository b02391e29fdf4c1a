/** The configuration of containerd, the pod network and kubeadm on a real node. */
import { hash } from "node:crypto";
import { stringify } from "yaml";
import { POD_BRIDGE } from "../overlay.ts";
import { API_PORT, type Site } from "../site.ts";
import { type ClusterPlan, familyOf, hostPort, type NodePlan, UPSTREAM_ADDRESS } from "../topology.ts";

const KUBEADM = "kubeadm.k8s.io/v1beta4";
export const PKI = "/etc/kubernetes/pki";
export const CONTAINERD_SOCKET = "/run/containerd/containerd.sock";
/** The kube-proxy of this cluster uses nftables, and that of the others iptables. */
const NFTABLES_CLUSTER = "west";
/** As flannel configures it. The MTU leaves room for VXLAN. */
const BRIDGE_PLUGIN = { type: "bridge", bridge: POD_BRIDGE, isGateway: true, hairpinMode: true, mtu: 1_450 };

const CONTAINERD = `version = 2
[plugins."io.containerd.grpc.v1.cri"]
restrict_oom_score_adj = true
disable_apparmor = true
disable_hugetlb_controller = true
cni.bin_dir = "/usr/lib/cni"
cni.conf_dir = "/etc/cni/test.d"
registry.mirrors."*".endpoint = ["http://${UPSTREAM_ADDRESS}"]
`;

/** Returns the files that every node has, by their paths. */
export function nodeFiles(
  { name, podCidrs }: NodePlan,
  { hasOverlay, hasCilium }: ClusterPlan,
): Readonly<Record<string, string>> {
  const ipam = {
    type: "host-local",
    // A reboot empties this folder, and so frees the addresses.
    dataDir: "/run/cni-addresses",
    ranges: podCidrs.map((subnet) => [{ subnet }]),
    routes: podCidrs.map((range) => ({ dst: familyOf(range) === "IPv4" ? "0.0.0.0/0" : "::/0" })),
  };
  const plugin = hasOverlay ? BRIDGE_PLUGIN : { type: "ptp" };
  const network = { cniVersion: "0.4.0", name: "pods", plugins: [{ ...plugin, ipam }] };
  return {
    "/etc/containerd/config.toml": CONTAINERD,
    // Cilium writes its own file when it is ready.
    ...(!hasCilium && { "/etc/cni/test.d/pods.conflist": JSON.stringify(network) }),
    "/etc/hosts": `127.0.0.1 localhost ${name}\n`,
    "/etc/resolv.conf": `nameserver ${UPSTREAM_ADDRESS}\n`,
    "/etc/machine-id": `${hash("md5", name)}\n`,
  };
}

/** Returns the configuration for `kubeadm init`. */
export function initConfiguration(site: Site, versions: Record<"etcd" | "coredns", string>): string {
  const { plan, address, programs } = site;
  const init = {
    apiVersion: KUBEADM,
    kind: "InitConfiguration",
    bootstrapTokens: [{ token: bootstrapToken(site) }],
    localAPIEndpoint: { advertiseAddress: address, bindPort: API_PORT },
    ...registration(site, plan.nodes[0]),
  };
  const cluster = {
    apiVersion: KUBEADM,
    kind: "ClusterConfiguration",
    kubernetesVersion: `v${programs.kubernetesVersion}`,
    encryptionAlgorithm: "ECDSA-P256",
    networking: { podSubnet: plan.podCidrs.join(), serviceSubnet: plan.serviceCidrs.join() },
    etcd: { local: { imageTag: `${versions.etcd}-0`, extraArgs: flags({ "unsafe-no-fsync": "true" }) } },
    dns: { imageTag: `v${versions.coredns}` },
    ...(plan.hasCilium && { proxy: { disabled: true } }),
    apiServer: { certSANs: ["127.0.0.1"], extraArgs: flags({ "token-auth-file": `${PKI}/tokens.csv` }) },
    // The plan has the pod ranges of the nodes.
    controllerManager: { extraArgs: flags({ "leader-elect": "false", "allocate-node-cidrs": "false" }) },
    scheduler: { extraArgs: flags({ "leader-elect": "false" }) },
  };
  const kubelet = {
    apiVersion: "kubelet.config.k8s.io/v1beta1",
    kind: "KubeletConfiguration",
    cgroupDriver: "cgroupfs",
    failCgroupV1: false,
    failSwapOn: false,
    protectKernelDefaults: true,
    oomScoreAdj: 0,
    resolvConf: "/etc/resolv.conf",
    serializeImagePulls: false,
    imageGCHighThresholdPercent: 100,
    evictionHard: { "nodefs.available": "0%", "nodefs.inodesFree": "0%", "imagefs.available": "0%" },
  };
  const proxy = {
    apiVersion: "kubeproxy.config.k8s.io/v1alpha1",
    kind: "KubeProxyConfiguration",
    mode: plan.id === NFTABLES_CLUSTER ? "nftables" : "iptables",
    oomScoreAdj: 0,
    // With other values, kube-proxy would change settings of the whole machine.
    conntrack: { maxPerCore: 0, tcpEstablishedTimeout: "0s", tcpCloseWaitTimeout: "0s" },
  };
  return [init, cluster, kubelet, proxy].map((each) => stringify(each)).join("---\n");
}

/** Returns the configuration for `kubeadm join`. */
export function joinConfiguration(site: Site, node: NodePlan): string {
  const apiServerEndpoint = hostPort(site.address, API_PORT);
  return stringify({
    apiVersion: KUBEADM,
    kind: "JoinConfiguration",
    discovery: {
      bootstrapToken: { apiServerEndpoint, token: bootstrapToken(site), unsafeSkipCAVerification: true },
    },
    ...registration(site, node),
  });
}

function registration({ plan }: Site, { name, zone, addresses }: NodePlan): object {
  const kubeletExtraArgs = flags({
    "node-ip": addresses.join(),
    "node-labels": `topology.kubernetes.io/region=${plan.region},topology.kubernetes.io/zone=${zone}`,
  });
  return {
    skipPhases: ["preflight"],
    nodeRegistration: { name, criSocket: `unix://${CONTAINERD_SOCKET}`, taints: [], kubeletExtraArgs },
  };
}

function bootstrapToken(site: Site): string {
  return `joiner.${hash("sha256", site.tokenOf("kubelet")).slice(0, 16)}`;
}

function flags(values: Readonly<Record<string, string>>): readonly object[] {
  return Object.entries(values).map(([name, value]) => ({ name, value }));
}
