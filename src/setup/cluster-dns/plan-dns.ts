/** Decides what makes the cluster's DNS forward the zones to the daemon. */
import { fields, items, parseJson, text } from "../../text/json.ts";
import type { KubeObject } from "../object-types.ts";
import { CorefileError, named } from "./corefile.ts";
import { type DnsPlan, MANUAL, NOTHING_TO_DO, separateReverseZones, type Wanted } from "./dns-plan.ts";
import type { ClusterDns } from "./find-servers.ts";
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
  findFiles,
  findServingBlock,
  hostOfUpstream,
  readConfiguration,
  upstreamsOf,
  zonesOf,
} from "./server-blocks.ts";

/** The servers of each forwarded zone. */
type Forwarded = ReadonlyMap<string, readonly string[]>;

/** NodeLocal DNSCache replaces this word by the address of the cluster's DNS server. */
const CLUSTER_DNS_PLACEHOLDER = "__PILLAR__CLUSTER__DNS__";

export function planDns(dns: ClusterDns, wanted: Wanted): DnsPlan {
  const { cache } = dns;
  const server = planServer(dns, wanted);
  const forCache = cache
    ? withSyntaxErrors(cache, wanted, () => planCache(cache, dns, wanted))
    : NOTHING_TO_DO;
  return {
    ...server,
    missingZones: [...new Set([...server.missingZones, ...forCache.missingZones])],
    instructions: [...server.instructions, ...forCache.instructions],
    warnings: [...server.warnings, ...localDnsWarnings(dns.unknownResolver, wanted.zones)],
    outdatedBlocks: [...server.outdatedBlocks, ...forCache.outdatedBlocks],
    unknownResolver: dns.unknownResolver,
  };
}

function planServer({ server, cache, stubDomains }: ClusterDns, wanted: Wanted): DnsPlan {
  const { address } = wanted;
  switch (server.kind) {
    case "CoreDNS": {
      const isKubespray = cache?.mounts.some(
        ({ configMap }) => configMap.data && configMap.metadata.name === KUBESPRAY_CACHE,
      );
      return withSyntaxErrors(server, wanted, () => planCoreDns(server, wanted, isKubespray ?? false));
    }
    case "kube-dns":
      return planEntries(readStubDomains(stubDomains), wanted, (zones) => {
        const added = Object.fromEntries(zones.map((zone) => [zone, [address]]));
        const others = Object.entries(fields(parseJson(stubDomains))).filter(
          ([zone]) => !isAmong(zone, zones),
        );
        const all = JSON.stringify({ ...Object.fromEntries(others), ...added });
        return `kube-dns: set stubDomains of ConfigMap kube-system/kube-dns to this:\n${all}`;
      });
    case "OpenShift":
      return planEntries(readOpenShiftServers(server.operator), wanted, (_, zones) => {
        const all = JSON.stringify(planOpenShiftServers(server.operator, zones, address));
        return `OpenShift: set spec.servers of dns.operator/default to this:\n${all}`;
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

/** The cache is never edited: a mistake there ends DNS on all nodes at once. */
function planCache(cache: ConfigSource, dns: ClusterDns, wanted: Wanted): DnsPlan {
  const { blocks } = readConfiguration(cache);
  const listener = findListener(blocks, "53");
  if (listener === undefined || importsCustomBlocks(listener.main.file)) return NOTHING_TO_DO;
  const { main, port } = listener;
  const subject = showConfigMap(main.file.configMap);
  const zones = [...wanted.zones, ...separateReverseZones(wanted).zones];
  const hasBlock = (zone: string) =>
    blocks.some(({ addresses }) => addresses.some((each) => each.zone === zone));
  // The cache generates a block for each stub domain, and does not start with a second one.
  const stubDomains = readStubDomains(dns.stubDomains);
  const isStubDomain = (zone: string) => dns.server.kind === "kube-dns" || stubDomains.has(zone);
  const duplicates = zones
    .filter((zone) => isStubDomain(zone) && hasBlock(zone))
    .map(
      (zone) =>
        `NodeLocal DNSCache: remove the block for ${zone} from ${subject}. With the stub domain as well, the cache does not start`,
    );
  const leadsToDaemon = (upstream: string) =>
    [wanted.address, CLUSTER_DNS_PLACEHOLDER, ...dns.serviceAddresses].includes(upstream);
  const missingZones = zones.filter(
    (zone) =>
      !isStubDomain(zone) && !upstreamsOf(findServingBlock(blocks, zone, port), zone).some(leadsToDaemon),
  );
  const misdirected = missingZones
    .filter(hasBlock)
    .map(
      (zone) => `NodeLocal DNSCache: make the block for ${zone} in ${subject} forward to ${wanted.address}`,
    );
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
    missingZones,
    instructions: [...duplicates, ...misdirected, ...added],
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
    return { ...NOTHING_TO_DO, missingZones: zones, instructions: [instruction] };
  }
}

function readStubDomains(json: string): Forwarded {
  return new Map(
    Object.entries(fields(parseJson(json))).flatMap(([zone, servers]) => entriesOf([zone], items(servers))),
  );
}

function readOpenShiftServers({ spec }: KubeObject): Forwarded {
  return new Map(
    items(fields(spec).servers)
      .map(fields)
      .flatMap(({ zones, forwardPlugin }) => entriesOf(items(zones), items(fields(forwardPlugin).upstreams))),
  );
}

/** Takes the zones out of all other entries, because CoreDNS does not start with two blocks for a zone. */
function planOpenShiftServers(
  { spec }: KubeObject,
  zones: readonly string[],
  address: string,
): readonly object[] {
  const servers = items(fields(spec).servers).map(fields);
  const own = servers.find(({ name }) => name === "causeway");
  const others = servers
    .filter((server) => server !== own)
    .map((server) => ({
      ...server,
      zones: items(server.zones).filter((zone) => !isAmong(text(zone), zones)),
    }))
    .filter((server) => server.zones.length > 0);
  return [
    ...others,
    { name: "causeway", zones, forwardPlugin: { ...fields(own?.forwardPlugin), upstreams: [address] } },
  ];
}

function isAmong(written: string, zones: readonly string[]): boolean {
  return zonesOf(written).every((zone) => zones.includes(zone));
}

function entriesOf(
  zones: readonly unknown[],
  servers: readonly unknown[],
): readonly [string, readonly string[]][] {
  const upstreams = servers.map((server) => hostOfUpstream(text(server)));
  return zones.flatMap((zone) => zonesOf(text(zone))).map((zone) => [zone, upstreams]);
}
