import { readFileSync } from "node:fs";
import { reverseZonesOf } from "../../../src/model/network/reverse-zones.ts";
import { blockLines } from "../../../src/setup/cluster-dns/own-blocks.ts";
import { templateFor } from "../../../src/setup/cluster-dns/plan-coredns.ts";
import { versionOf } from "../programs/programs.ts";
import { waitFor } from "../wait.ts";
import { DAEMON_DNS_PORT } from "./daemon.ts";
import type { Site } from "./site.ts";
import { type ClusterPlan, hostPort, kubeDnsAddress, nameServerOf } from "./topology.ts";

/** On this port, CoreDNS answers multicluster names itself, for comparison with the daemon. */
export const COREDNS_MULTICLUSTER_PORT = 1153;
const READY_PORT = 8181;
const READY_WITHIN_MS = 60_000;

/**
 * Starts the DNS server that the pods of a cluster use. It answers `cluster.local` from the API server, and forwards
 * `clusterset.local` with the block of deploy/dns to the cluster's daemon, which can start later. A second such block forwards
 * the reverse names of the other clusters' pods, as after `install --reverse-ranges`.
 */
export async function startCoreDns(
  site: Site,
  clusters: readonly ClusterPlan[],
  signal: AbortSignal,
): Promise<void> {
  await site.apply("coredns-role", role());
  const version = await versionOf(site.programs.coredns, ["-version"]);
  const otherPods = clusters.flatMap(({ id, podCidrs }) => (id === site.plan.id ? [] : podCidrs));
  const config = site.write("Corefile", corefile(site, version, reverseZonesOf(otherPods)));
  site.parts.use(site.start(site.programs.coredns, [`-conf=${config}`], { name: "coredns" }));
  await waitFor(`the CoreDNS of ${site.plan.id}`, () => checkReady(site), {
    timeoutMs: READY_WITHIN_MS,
    signal,
  });
}

/** Runs CoreDNS as a Deployment that reads the ConfigMap `kube-system/coredns`. It does not forward `clusterset.local`. */
export async function deployCoreDns(site: Site, signal: AbortSignal): Promise<void> {
  await site.apply("coredns-role", role());
  const manifests = readFileSync(new URL("coredns.yaml", import.meta.url), "utf8")
    .replace("NODE", site.plan.nodes[0].name)
    .replace("CLUSTER_IP", site.plan.hasOverlay ? kubeDnsAddress(site.plan) : '""')
    .replace("HOST_NETWORK", String(!site.plan.hasOverlay))
    .replace("VERSION", await versionOf(site.programs.coredns, ["-version"]));
  await site.kubectl(["create", "-f", site.write("coredns.yaml", manifests)]);
  await waitFor(`the CoreDNS of ${site.plan.id}`, () => checkReady(site), {
    timeoutMs: READY_WITHIN_MS,
    signal,
  });
}

function checkReady(site: Site): Promise<string> {
  const name = "kubernetes.default.svc.cluster.local.";
  return site.runInside(["nslookup", "-timeout=1", name, nameServerOf(site.plan)]);
}

function corefile(site: Site, version: string, reverseZones: readonly string[]): string {
  const { address } = site;
  const forwarded = (zones: readonly string[]): string => {
    const [first, ...body] = blockLines({
      template: templateFor(version),
      zones,
      port: "53",
      binds: [],
      address: hostPort(address, DAEMON_DNS_PORT),
    });
    return [first, `bind ${address}`, ...body].join("\n");
  };
  const kubernetes = `kubeconfig ${site.writeKubeconfig("coredns")}`;
  return `
cluster.local:53 in-addr.arpa:53 ip6.arpa:53 {
  bind ${address}
  errors
  ready ${hostPort(address, READY_PORT)}
  kubernetes cluster.local in-addr.arpa ip6.arpa {
    ${kubernetes}
  }
}
${forwarded(["clusterset.local"])}
${reverseZones.length > 0 ? forwarded(reverseZones) : ""}
clusterset.local:${COREDNS_MULTICLUSTER_PORT} {
  bind ${address}
  errors
  kubernetes clusterset.local {
    ${kubernetes}
    multicluster clusterset.local
  }
}
`;
}

function role(): readonly object[] {
  const read = (apiGroup: string, resources: readonly string[]) => ({
    apiGroups: [apiGroup],
    resources,
    verbs: ["get", "list", "watch"],
  });
  const rbac = "rbac.authorization.k8s.io";
  return [
    {
      apiVersion: `${rbac}/v1`,
      kind: "ClusterRole",
      metadata: { name: "coredns" },
      rules: [
        read("", ["endpoints", "services", "pods", "namespaces"]),
        read("discovery.k8s.io", ["endpointslices"]),
        read("multicluster.x-k8s.io", ["serviceimports"]),
      ],
    },
    {
      apiVersion: `${rbac}/v1`,
      kind: "ClusterRoleBinding",
      metadata: { name: "coredns" },
      roleRef: { apiGroup: rbac, kind: "ClusterRole", name: "coredns" },
      subjects: [
        { apiGroup: rbac, kind: "User", name: "coredns" },
        { kind: "ServiceAccount", namespace: "kube-system", name: "coredns" },
      ],
    },
  ];
}
