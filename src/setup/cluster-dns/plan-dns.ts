/** Decides what makes the cluster's DNS forward the zones to the daemon. */
import { isInZone } from "../../model/network/reverse-zones.ts";
import { CorefileError, named } from "./corefile.ts";
import {
  type DnsPlan,
  MANUAL,
  NOTHING_TO_DO,
  type Override,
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
import { type Destination, findOverrides } from "./zone-claims.ts";

/** NodeLocal DNSCache replaces this word by the address of the cluster's DNS server. */
const CLUSTER_DNS_PLACEHOLDER = "__PILLAR__CLUSTER__DNS__";
const CACHE = "NodeLocal DNSCache";
const STUB_DOMAIN = `a stub domain in ${KUBE_DNS_CONFIG_MAP}`;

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
    divertedZones: [...server.divertedZones, ...forCache.divertedZones],
    overrides: [...server.overrides, ...forCache.overrides],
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
      return planEntries(forwardedBy(kubeDns.stubDomains), STUB_DOMAIN, wanted, (zones) =>
        stubDomainsInstruction("kube-dns", kubeDns.stubDomains, zones, address),
      );
    case "OpenShift":
      return planEntries(
        readOpenShiftServers(server.operator),
        `an entry of ${OPENSHIFT_SERVERS}`,
        wanted,
        (_, zones) => {
          const all = JSON.stringify(planOpenShiftServers(server.operator, zones, address));
          return `OpenShift: set ${OPENSHIFT_SERVERS} to this:\n${all}`;
        },
      );
    case "unknown":
      return planEntries(
        new Map(),
        "",
        wanted,
        (zones) =>
          `The DNS server of this cluster is unknown. Make it forward ${zones.join(", ")} to ${address}: ${MANUAL}`,
      );
  }
}

/**
 * Plans for a server that only the user can change.
 * @param setting what and where an entry of `forwarded` is
 */
function planEntries(
  forwarded: Forwarded,
  setting: string,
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
    divertedZones: wanted.zones.filter((zone) => missing.includes(zone) && forwarded.has(zone)),
    overrides: findOverridingEntries(forwarded, setting, { zones: wanted.zones, servers: [wanted.address] }),
  };
}

/** The entry with the longest matching zone gets a query. */
function findOverridingEntries(
  forwarded: Forwarded,
  setting: string,
  { zones, servers }: Destination,
): readonly Override[] {
  const elsewhere = [...forwarded]
    .filter(([name, upstreams]) => !zones.includes(name) && !upstreams.some((each) => servers.includes(each)))
    .map(([name]) => name);
  return zones.flatMap((zone) =>
    elsewhere.filter((name) => isInZone(name, zone)).map((name) => ({ zone, names: [name], setting })),
  );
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
  const servers = [wanted.address, CLUSTER_DNS_PLACEHOLDER, ...dns.serviceAddresses];
  const leadsToDaemon = (upstream: string) => servers.includes(upstream);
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
  const destination = { zones: wanted.zones, servers };
  // The block of a stub domain takes its zone from the wider blocks.
  const reached = blocks.filter(({ addresses }) =>
    addresses.some(({ zone: name }) =>
      wanted.zones.some((zone) => !isStubDomain(zone) || isInZone(name, zone)),
    ),
  );
  const ownStubDomains = dns.server.kind === "kube-dns" ? new Map() : forwardedBy(stubDomains);
  return {
    ...NOTHING_TO_DO,
    missingZones: [...missingZones, ...staleZones],
    divertedZones: [...missingZones.filter(hasBlock), ...staleZones].filter((zone) =>
      wanted.zones.includes(zone),
    ),
    overrides: [
      ...findOverrides(reached, port, destination),
      ...findOverridingEntries(ownStubDomains, STUB_DOMAIN, destination),
    ],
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
