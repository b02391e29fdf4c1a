/** Decides what makes the cluster's DNS forward the zones to the daemon. */
import { CorefileError, named } from "./corefile.ts";
import {
  type DnsPlan,
  MANUAL,
  NOTHING_TO_DO,
  planCorrection,
  separateReverseZones,
  type Wanted,
} from "./dns-plan.ts";
import type { ClusterDns } from "./find-servers.ts";
import { OPENSHIFT_SERVERS, planOpenShiftServers, readOpenShiftServers } from "./openshift-servers.ts";
import { findOwnBlocks, isOutdated } from "./own-blocks.ts";
import { findListener, planCoreDns } from "./plan-coredns.ts";
import {
  cacheInstruction,
  importsCustomBlocks,
  KUBESPRAY_CACHE,
  localDnsWarnings,
  showConfigMap,
} from "./platforms.ts";
import {
  type ConfigSource,
  type Forwarded,
  findFiles,
  findServingBlock,
  hostOfUpstream,
  readConfiguration,
  upstreamsOf,
} from "./server-blocks.ts";
import {
  formatStubDomains,
  forwardedBy,
  KUBE_DNS_CONFIG_MAP,
  type KubeDnsSettings,
  parseKubeDnsSettings,
  type StubDomains,
} from "./stub-domains.ts";

/** NodeLocal DNSCache replaces this word by the address of the cluster's DNS server. */
const CLUSTER_DNS_PLACEHOLDER = "__PILLAR__CLUSTER__DNS__";
const CACHE = "NodeLocal DNSCache";

export function planDns(dns: ClusterDns, wanted: Wanted): DnsPlan {
  const { cache } = dns;
  const kubeDns = parseKubeDnsSettings(dns.kubeDnsData, cache !== undefined);
  const server = planServer(dns, kubeDns, wanted);
  const forCache = cache
    ? withSyntaxErrors(cache, wanted, () => planCache(cache, dns, kubeDns, wanted))
    : NOTHING_TO_DO;
  return {
    ...server,
    missingZones: [...new Set([...server.missingZones, ...forCache.missingZones])],
    instructions: [...server.instructions, ...forCache.instructions],
    warnings: [...server.warnings, ...localDnsWarnings(dns.unknownResolver, wanted.zones)],
    outdatedBlocks: [...server.outdatedBlocks, ...forCache.outdatedBlocks],
    hasInvalidSetting: server.hasInvalidSetting || forCache.hasInvalidSetting,
    isDnsmasqUncached: isDnsmasqUncached(dns),
    unknownResolver: dns.unknownResolver,
  };
}

/** Whether pods query the dnsmasq of kube-dns without NodeLocal DNSCache. If it is unknown whether kube-dns has dnsmasq, assumes so. */
function isDnsmasqUncached({ server, cache, unknownResolver }: ClusterDns): boolean {
  const hasDnsmasq = server.kind === "kube-dns" && server.hasDnsmasq !== false;
  return hasDnsmasq && cache === undefined && unknownResolver === undefined;
}

function planServer({ server, cache }: ClusterDns, kubeDns: KubeDnsSettings, wanted: Wanted): DnsPlan {
  const { address } = wanted;
  switch (server.kind) {
    case "CoreDNS": {
      const isKubespray = cache?.mounts.some(
        ({ configMap }) => configMap.data && configMap.metadata.name === KUBESPRAY_CACHE,
      );
      return withSyntaxErrors(server, wanted, () => planCoreDns(server, wanted, isKubespray ?? false));
    }
    case "kube-dns":
      // If NodeLocal DNSCache is installed, name it in the instruction, because it validates the ConfigMap more strictly than kube-dns.
      if (kubeDns.kind === "invalid")
        return planInvalidConfigMap(cache ? CACHE : "kube-dns", kubeDns.fault, wanted);
      return planEntries(forwardedBy(kubeDns.stubDomains), wanted, (zones) =>
        stubDomainsInstruction("kube-dns", kubeDns.stubDomains, zones, address),
      );
    case "OpenShift":
      return planEntries(readOpenShiftServers(server.operator), wanted, (_, zones) => {
        const all = JSON.stringify(planOpenShiftServers(server.operator, zones, address));
        return `OpenShift: set ${OPENSHIFT_SERVERS} to this:\n${all}`;
      });
    case "unknown":
      return planEntries(
        new Map(),
        wanted,
        (zones) =>
          `The DNS server of this cluster is unknown. Make it forward ${zones.join(", ")} to ${address}: ${MANUAL}`,
      );
  }
}

/** Plans for a server that only the user can change. */
function planEntries(
  forwarded: Forwarded,
  wanted: Wanted,
  instruct: (missing: readonly string[], all: readonly string[]) => string,
): DnsPlan {
  const separate = separateReverseZones(wanted);
  const all = [...wanted.zones, ...separate.zones];
  const missing = all.filter((zone) => !forwarded.get(zone)?.includes(wanted.address));
  return {
    ...NOTHING_TO_DO,
    missingZones: [...missing, ...separate.refusedZones],
    instructions: [...(missing.length > 0 ? [instruct(missing, all)] : []), ...separate.instructions],
  };
}

function stubDomainsInstruction(
  reader: string,
  present: StubDomains,
  zones: readonly string[],
  address: string,
): string {
  const all = new Map([...present, ...zones.map((zone) => [zone, [address]] as const)]);
  return `${reader}: set stubDomains of ${KUBE_DNS_CONFIG_MAP} to this:\n${formatStubDomains(all)}`;
}

function planInvalidConfigMap(reader: string, fault: string, { zones }: Wanted): DnsPlan {
  const instruction = `${fault}, so ${reader} ignores the whole ConfigMap: correct it, and repeat the command`;
  return planCorrection(instruction, zones);
}

/** The cache is never edited: a mistake there ends DNS on all nodes at once. */
function planCache(cache: ConfigSource, dns: ClusterDns, kubeDns: KubeDnsSettings, wanted: Wanted): DnsPlan {
  if (kubeDns.kind === "valid") return planCacheZones(cache, dns, kubeDns.stubDomains, wanted);
  const plan = planCacheZones(cache, dns, new Map(), wanted);
  // If the cluster's DNS server is kube-dns, `planServer` already reports that ConfigMap kube-dns is invalid.
  if (dns.server.kind === "kube-dns") return plan;
  // Report the invalid ConfigMap only if it affects Causeway: a zone of the daemon is not forwarded, or appears in `stubDomains`.
  const written = dns.kubeDnsData.stubDomains?.toLowerCase() ?? "";
  const isAffected = plan.missingZones.length > 0 || wanted.zones.some((zone) => written.includes(zone));
  return isAffected ? planInvalidConfigMap(CACHE, kubeDns.fault, wanted) : plan;
}

function planCacheZones(
  cache: ConfigSource,
  dns: ClusterDns,
  stubDomains: StubDomains,
  wanted: Wanted,
): DnsPlan {
  const { blocks } = readConfiguration(cache);
  const listener = findListener(blocks, "53");
  if (listener === undefined || importsCustomBlocks(listener.main.file)) return NOTHING_TO_DO;
  const { main, port } = listener;
  const subject = showConfigMap(main.file.configMap);
  const zones = [...wanted.zones, ...separateReverseZones(wanted).zones];
  const hasBlock = (zone: string) =>
    blocks.some(({ addresses }) => addresses.some((each) => each.zone === zone));
  // The cache generates a block for each stub domain, and does not start with a second one.
  const isStubDomain = (zone: string) => dns.server.kind === "kube-dns" || stubDomains.has(zone);
  const duplicates = zones
    .filter((zone) => isStubDomain(zone) && hasBlock(zone))
    .map(
      (zone) =>
        `${CACHE}: remove the block for ${zone} from ${subject}. With the stub domain as well, the cache does not start`,
    );
  const leadsToDaemon = (upstream: string) =>
    [wanted.address, CLUSTER_DNS_PLACEHOLDER, ...dns.serviceAddresses].includes(upstream);
  const missingZones = zones.filter(
    (zone) =>
      !isStubDomain(zone) && !upstreamsOf(findServingBlock(blocks, zone, port), zone).some(leadsToDaemon),
  );
  // Find the zones whose stub domain does not point to the daemon. If the DNS server is kube-dns, `planServer` already finds them.
  const staleZones = zones.filter(
    (zone) =>
      dns.server.kind !== "kube-dns" &&
      stubDomains.get(zone)?.map(hostOfUpstream).some(leadsToDaemon) === false,
  );
  const corrected =
    staleZones.length > 0 ? [stubDomainsInstruction(CACHE, stubDomains, staleZones, wanted.address)] : [];
  const misdirected = missingZones
    .filter(hasBlock)
    .map((zone) => `${CACHE}: make the block for ${zone} in ${subject} forward to ${wanted.address}`);
  const block = {
    template: "node-local-dns",
    zones: missingZones.filter((zone) => !hasBlock(zone)),
    port,
    binds: named(main.directives, "bind"),
    address: wanted.address,
  } as const;
  const added = block.zones.length > 0 ? [cacheInstruction(main.file.configMap, block)] : [];
  const outdatedBlocks = findOwnBlocks(blocks, wanted.zones, wanted.address)
    .filter(isOutdated)
    .map(({ file }) => ({ place: showConfigMap(file.configMap), isChanged: false }));
  return {
    ...NOTHING_TO_DO,
    missingZones: [...missingZones, ...staleZones],
    instructions: [...duplicates, ...corrected, ...misdirected, ...added],
    outdatedBlocks,
  };
}

function withSyntaxErrors({ mounts, path }: ConfigSource, { zones }: Wanted, plan: () => DnsPlan): DnsPlan {
  try {
    return plan();
  } catch (error) {
    if (!(error instanceof CorefileError)) throw error;
    const subject = showConfigMap(findFiles(mounts, path)[0]!.configMap);
    const instruction = `The Corefile of ${subject}, or a file that it imports, is invalid (${error.message}): correct it, and repeat the command`;
    return planCorrection(instruction, zones);
  }
}
