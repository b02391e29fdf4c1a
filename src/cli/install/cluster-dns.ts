import { type KubeObject, NAMESPACE } from "../kubectl.ts";
import type { ObjectApi } from "../object-api.ts";
import { CONFIG_MAPS_PATH, CUSTOM_KEY, mentionsZone, withBlock, withoutBlock } from "./corefile.ts";
import { readDeployFile } from "./deploy-files.ts";
import type { ConfigMap, Deployment, Service } from "./object-types.ts";

/** A change of one key of a ConfigMap in `kube-system`. */
export interface DnsChange {
  readonly name: string;
  readonly key: string;
  readonly before: string;
  readonly after: string;
  /** Version of the ConfigMap; undefined if it does not exist. */
  readonly resourceVersion: string | undefined;
}

/** If both lists are empty, the cluster's DNS server already forwards the zone. */
export interface DnsPlan {
  readonly changes: readonly DnsChange[];
  /** Manual steps for the user, where an automatic change is unsafe or the platform would revert it. */
  readonly instructions: readonly string[];
}

export interface DnsSetup {
  /** The ClusterIP of Service causeway-dns. */
  readonly address: string;
  readonly configMaps: readonly ConfigMap[];
  readonly coreDnsImage: string;
  readonly openShiftDns: KubeObject | undefined;
}

const MANUAL = "see deploy/manual/dns.md";
const CONFIG_MAPS = ["coredns", "coredns-custom", "kube-dns", "node-local-dns"];

/** Plans the changes that make the cluster's DNS server forward `clusterset.local` to the daemon. */
export async function planClusterDns(api: ObjectApi, namespace = NAMESPACE): Promise<DnsPlan> {
  const address = (await api.get<Service>(`/api/v1/namespaces/${namespace}/services/causeway-dns`))?.spec
    .clusterIP;
  if (!address)
    return instruct(`Service causeway-dns does not exist yet, and DNS needs its address: ${MANUAL}`);
  const found = await Promise.all(
    CONFIG_MAPS.map((name) => api.get<ConfigMap>(`${CONFIG_MAPS_PATH}/${name}`)),
  );
  const configMaps = found.filter((configMap) => configMap !== undefined);
  const coreDns = await api.get<Deployment>("/apis/apps/v1/namespaces/kube-system/deployments/coredns");
  const openShiftDns =
    configMaps.length > 0 ? undefined : await api.get("/apis/operator.openshift.io/v1/dnses/default");
  const coreDnsImage = coreDns?.spec.template.spec.containers[0]?.image ?? "";
  return planDns({ address, configMaps, coreDnsImage, openShiftDns });
}

/** Fails if a ConfigMap has changed since the plan was made. */
export async function applyClusterDns(api: ObjectApi, { changes }: DnsPlan): Promise<void> {
  for (const { name, key, after, resourceVersion } of changes) {
    const path = `${CONFIG_MAPS_PATH}/${name}`;
    const data = { [key]: after };
    if (resourceVersion === undefined)
      await api.save(path, { apiVersion: "v1", kind: "ConfigMap", metadata: { name }, data });
    else await api.patch(path, { metadata: { resourceVersion }, data });
  }
}

export function planDns(setup: DnsSetup): DnsPlan {
  const plan = planServer(setup);
  const cache = findConfigMap(setup, "node-local-dns")?.data?.Corefile;
  if (cache === undefined || forwardsTo(cache, setup.address)) return plan;
  const block = readBlock("node-local-dns", setup.address);
  return {
    ...plan,
    instructions: [
      ...plan.instructions,
      `NodeLocal DNSCache: add this block to ConfigMap kube-system/node-local-dns:\n${block}`,
    ],
  };
}

function planServer(setup: DnsSetup): DnsPlan {
  const { address, openShiftDns } = setup;
  if (openShiftDns !== undefined) {
    if (forwardsTo(JSON.stringify(openShiftDns.spec ?? {}), address)) return instruct();
    const server = { name: "causeway", zones: ["clusterset.local"], forwardPlugin: { upstreams: [address] } };
    return instruct(
      `OpenShift: add this entry to spec.servers of dns.operator/default:\n${JSON.stringify(server)}`,
    );
  }
  const coreDns = findConfigMap(setup, "coredns");
  if (coreDns?.data?.Corefile !== undefined) return planCoreDns(setup, coreDns, coreDns.data.Corefile);
  const kubeDns = findConfigMap(setup, "kube-dns");
  if (kubeDns === undefined)
    return instruct(
      `The DNS server of this cluster is unknown. Make it forward clusterset.local to ${address}: ${MANUAL}`,
    );
  if (forwardsTo(kubeDns.data?.stubDomains ?? "", address)) return instruct();
  return instruct(
    `kube-dns: add this entry to stubDomains of ConfigMap kube-system/kube-dns:\n{"clusterset.local": ["${address}"]}`,
  );
}

function planCoreDns(setup: DnsSetup, { metadata }: ConfigMap, corefile: string): DnsPlan {
  const { address, coreDnsImage } = setup;
  const custom = findConfigMap(setup, "coredns-custom");
  const { [CUSTOM_KEY]: customBlock = "", ...customFiles } = custom?.data ?? {};
  // Do not add a second block for the zone: CoreDNS would not start.
  const foreign = [withoutBlock(corefile), ...Object.values(customFiles)].find(mentionsZone);
  if (foreign !== undefined)
    return forwardsTo(foreign, address)
      ? instruct()
      : instruct(
          `CoreDNS has other settings for clusterset.local. Make them forward to ${address}: ${MANUAL}`,
        );
  // Choose the block by version: CoreDNS does not start with an option that it does not know.
  const version = /:v?(\d+\.\d+\.\d+)/.exec(coreDnsImage)?.[1] ?? "1.9.4";
  const isBefore = (other: string) => version.localeCompare(other, "en", { numeric: true }) < 0;
  if (isBefore("1.9.4"))
    return instruct(`CoreDNS ${version} is too old: update it to 1.9.4 or newer, and repeat the command`);
  const block = readBlock(isBefore("1.14.4") ? "coredns" : "coredns-1.14.4", address);
  if (metadata.labels?.["eks.amazonaws.com/component"] !== undefined)
    return instruct(
      `EKS: set "corefile" in the configuration of the CoreDNS add-on to the present Corefile and this block:\n${block}`,
    );
  const isImported =
    /^\s*import\s+\S*custom\/\*\.server\b/m.test(corefile) && withoutBlock(corefile) === corefile;
  const change = isImported
    ? {
        name: "coredns-custom",
        key: CUSTOM_KEY,
        before: customBlock,
        after: block,
        resourceVersion: custom?.metadata.resourceVersion,
      }
    : {
        name: "coredns",
        key: "Corefile",
        before: corefile,
        after: withBlock(corefile, block),
        resourceVersion: metadata.resourceVersion,
      };
  if (change.before === change.after) return instruct();
  const restart =
    "CoreDNS does not reload its Corefile: run kubectl -n kube-system rollout restart deployment coredns";
  return { changes: [change], instructions: /^\s*reload\b/m.test(corefile) ? [] : [restart] };
}

function instruct(...instructions: readonly string[]): DnsPlan {
  return { changes: [], instructions };
}

function findConfigMap({ configMaps }: DnsSetup, name: string): ConfigMap | undefined {
  return configMaps.find(({ metadata }) => metadata.name === name);
}

function forwardsTo(settings: string, address: string): boolean {
  return mentionsZone(settings) && new RegExp(`\\b${address.replaceAll(".", "\\.")}\\b`).test(settings);
}

function readBlock(name: string, address: string): string {
  return readDeployFile(`dns/${name}.Corefile`)
    .replaceAll(/^ *#.*\n/gm, "")
    .replaceAll("CAUSEWAY_DNS_IP", address);
}
