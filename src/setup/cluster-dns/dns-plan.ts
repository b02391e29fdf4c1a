import { isInZone, reverseZonesOf } from "../../model/network/reverse-zones.ts";
import { listText } from "../../text/printable.ts";
import type { ConfigFile } from "./server-blocks.ts";

/** What the cluster's DNS should forward, and where to. */
export interface Wanted {
  /** The ClusterIP of Service causeway-dns. */
  readonly address: string;
  readonly zones: readonly string[];
  readonly reverseRanges: readonly string[];
  /** Addresses and ranges of this cluster's pods and Services. Needed only with `reverseRanges`. */
  readonly ownRanges: readonly string[];
  /** The start of a suggested kubectl command, with the flags that select this cluster. */
  readonly kubectl: string;
  /** Whether to change a ConfigMap although a deployment tool would undo the change. */
  readonly isForced: boolean;
}

export interface DnsChange extends ConfigFile {
  readonly after: string;
}

/** One of Causeway's blocks with which cached names fail while the daemon drops packets. */
export interface OutdatedBlock {
  /** Where the block is configured, such as `ConfigMap kube-system/coredns`. */
  readonly place: string;
  /** Whether the changes of the plan update it. */
  readonly isChanged: boolean;
}

/** A setting that keeps the queries for names in a zone from the daemon. */
export interface Override {
  readonly zone: string;
  /** Each can also stand for the names below it. */
  readonly names: readonly string[];
  /** What and where it is, such as `a stub domain in ConfigMap kube-system/kube-dns`. */
  readonly setting: string;
}

export interface DnsPlan {
  /** The zones that the configuration does not forward to the daemon before the changes. */
  readonly missingZones: readonly string[];
  readonly changes: readonly DnsChange[];
  /** Steps that the user must take before all zones are forwarded. */
  readonly instructions: readonly string[];
  /** What the user must do, or the platform will revert the changes or serve outdated answers. */
  readonly warnings: readonly string[];
  /** What else must be true for a correct configuration to take effect. The objects do not show whether it is. */
  readonly requirements: readonly string[];
  readonly outdatedBlocks: readonly OutdatedBlock[];
  /** The missing zones that a setting gives to another plugin or server. */
  readonly divertedZones: readonly string[];
  /** The missing zones that get no block, because it would hide a setting for some of their names. */
  readonly partlyServedZones: readonly string[];
  /** These settings stay in effect after the changes. */
  readonly overrides: readonly Override[];
  /** Whether a setting is invalid. The DNS server may still work with its last valid settings, but only until it restarts. */
  readonly hasInvalidSetting: boolean;
  /** Whether pods query the dnsmasq of kube-dns directly, without NodeLocal DNSCache. {@link DNSMASQ_NOTICE} describes the risk. */
  readonly isDnsmasqUncached: boolean;
  /** The address that pods query, if it is neither a Service nor a node cache. The plan is then for the usual server. */
  readonly unknownResolver?: string | undefined;
}

export const NOTHING_TO_DO: DnsPlan = {
  missingZones: [],
  changes: [],
  instructions: [],
  warnings: [],
  requirements: [],
  outdatedBlocks: [],
  divertedZones: [],
  partlyServedZones: [],
  overrides: [],
  hasInvalidSetting: false,
  isDnsmasqUncached: false,
};
export const MANUAL = "see deploy/manual/reference/dns.md";
/**
 * dnsmasq (part of kube-dns) retries a query from the same source port. Connection tracking therefore sends each retry to the same replica
 * of the daemon, even if that replica does not respond.
 */
export const DNSMASQ_NOTICE =
  "with kube-dns, most lookups of a busy name can fail while one replica of the daemon is silent. NodeLocal DNSCache prevents that";
export const OVERRIDE_STEP =
  "Clients of these names do not fail over. Unless you intend that, remove the setting for these names";
export const UPDATE_STEP = "In that block, replace force_tcp by prefer_udp";

/** Returns a plan that asks the user to fix an invalid DNS setting. It suggests no replacement, which could lose parts of the setting. */
export function planCorrection(instruction: string, zones: readonly string[]): DnsPlan {
  return { ...NOTHING_TO_DO, missingZones: zones, instructions: [instruction], hasInvalidSetting: true };
}

/**
 * Returns the reverse zones of the ranges without own addresses, and an instruction for each other range: a forwarded zone hides
 * the names that its addresses have in the cluster's domain.
 */
export function separateReverseZones({ reverseRanges, ownRanges }: Wanted): {
  readonly zones: readonly string[];
  readonly refusedZones: readonly string[];
  readonly instructions: readonly string[];
} {
  const findOwn = (range: string) => {
    const zones = reverseZonesOf([range]);
    const overlaps = (own: string) => zones.some((zone) => isInZone(own, zone) || isInZone(zone, own));
    return ownRanges.find((own) => reverseZonesOf([own]).some(overlaps));
  };
  const refused = new Map(
    reverseRanges.map((range) => [range, findOwn(range)] as const).filter(([, own]) => own),
  );
  return {
    zones: reverseZonesOf(reverseRanges.filter((range) => !refused.has(range))),
    refusedZones: reverseZonesOf([...refused.keys()]),
    instructions: [...refused].map(
      ([range, own]) =>
        `Reverse names of ${range} are not forwarded: this cluster uses ${own}, and its pods or Services would lose their names. List only the ranges of other clusters: ${MANUAL}`,
    ),
  };
}

/** Returns the possible reasons why queries fail although the settings are correct. */
export function likelyCauses({ requirements, unknownResolver }: DnsPlan): readonly string[] {
  const unknown = `Pods query ${unknownResolver}, which is neither a Service nor a node cache, and may be another server: ${MANUAL}`;
  return unknownResolver === undefined ? requirements : [...requirements, unknown];
}

/** Returns what the user should do after the changes of a plan. */
export function stepsOf({
  changes,
  instructions,
  warnings,
  requirements,
  outdatedBlocks,
  overrides,
}: DnsPlan): readonly string[] {
  const updates = outdatedBlocks
    .filter(({ isChanged }) => !isChanged)
    .map((block) => `${outdatedText(block)}. ${UPDATE_STEP}`);
  const removals = overrides.map((override) => `${overrideText(override)}. ${OVERRIDE_STEP}`);
  return [...instructions, ...removals, ...warnings, ...updates, ...(changes.length > 0 ? requirements : [])];
}

/** Whether a setting applies to the names of all services. */
export function isWholeZone({ zone, names }: Pick<Override, "zone" | "names">): boolean {
  return names.includes(zone) || names.includes(`svc.${zone}`);
}

/**
 * Whether a setting gives a zone to another plugin or server. The daemon's check can pass all the same, because the SOA record of
 * CoreDNS equals the daemon's.
 */
export function isDiverted({ divertedZones, overrides }: DnsPlan): boolean {
  return divertedZones.length > 0 || overrides.some(isWholeZone);
}

export function overrideText({ names, setting }: Override): string {
  return `Queries for ${listText(names)} do not reach the daemon, because of ${setting}`;
}

export function outdatedText({ place }: OutdatedBlock): string {
  return `Causeway's block in ${place} is outdated: cached names fail while the daemon drops packets`;
}
