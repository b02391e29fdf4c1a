/** The agent's commands for `nft`. D57 in ../DECISIONS.md has the reasons for the rule. */
import { familyOf } from "../model/network/address.ts";
import type { Heartbeat } from "./heartbeat.ts";

/** How long a segment must be unacknowledged, and its server silent, before a reset. */
const WAIT_SECONDS = 5;
/** The rules reset connections only for this time after a heartbeat. */
export const ALIVE_SECONDS = 9;
/** Linux repeats a segment within 120 s. */
const SENT_SECONDS = 130;
/** IP and TCP headers with all options. A longer packet has data. */
const MAX_HEADER_BYTES = 100;
const MAX_SET_SIZE = 65_535;

const TABLE = "inet causeway";
/** The same for every packet. `nft` would list a constant in a form that it cannot load again. */
const ALIVE_KEY = "meta mark & 0";
const FAMILIES = [
  { family: "IPv4", ip: "ip", type: "ipv4_addr", ttl: "ttl" },
  { family: "IPv6", ip: "ip6", type: "ipv6_addr", ttl: "hoplimit" },
] as const;

type Family = (typeof FAMILIES)[number];

function inEachFamily(commandsOf: (family: Family) => string): string {
  return FAMILIES.map(commandsOf).join("\n");
}

function expiringAfter(seconds: number): string {
  return `flags dynamic, timeout; timeout ${seconds}s; size ${MAX_SET_SIZE};`;
}

function rulesOf({ ip, type, ttl }: Family): string {
  // With IPVS, a packet passes the hooks before and after its translation. It must not look like a retransmission.
  const connection = `ct original ${ip} saddr . tcp sport . ct original ${ip} daddr`;
  const toListed = `ct reply ${ip} saddr @listed_${ip} ct direction original`;
  // From a pod's kind of device, not yet routed, and not to a node port. Several kernels lack `fib`, so a set has the node's addresses.
  const fromLocalPod = `meta iifkind { "veth", "bridge" } ${ip} ${ttl} { 64, 127, 255 } ${ip} daddr != @own_${ip}`;
  return `
  # Ports of listed addresses that have sent something.
  set active_${ip} { type ${type} . inet_service; ${expiringAfter(WAIT_SECONDS)} }
  # Connections whose last sample is too recent to compare.
  set waiting_${ip} { type ${type} . inet_service . ${type}; ${expiringAfter(WAIT_SECONDS)} }

  chain sample_${ip} {
    ${ALIVE_KEY} != @alive return
    ${connection} @waiting_${ip} return
    tcp sport . tcp sequence @sent update @resets { meta nfproto counter } reject with tcp reset
    add @waiting_${ip} { ${connection} } add @sent { tcp sport . tcp sequence }
  }
  chain request_${ip} {
    meta l4proto tcp ct reply ${ip} saddr . ct reply proto-src @active_${ip} return
    # Only handshakes and data count: a healthy client also repeats empty segments.
    tcp flags & (syn | psh) != 0 goto sample_${ip}
    meta l4proto tcp meta length > ${MAX_HEADER_BYTES} goto sample_${ip}
  }
  # After connection tracking, but before DNAT: behind a bridge, Linux would not translate the source of a reset back.
  chain prerouting_${ip} {
    type filter hook prerouting priority -140;
    # A server that is short of memory responds to a segment without accepting it, so a response also deletes the sample.
    ${ip} saddr @listed_${ip} iif != lo update @active_${ip} { ${ip} saddr . tcp sport } delete @sent { ct original proto-src . tcp ackseq }
    ${toListed} ${fromLocalPod} goto request_${ip}
  }
  chain output_${ip} {
    type filter hook output priority -140;
    # IPVS also sends forwarded packets through this hook. Only packets of the node's own sockets have a user.
    ${toListed} meta skuid >= 0 goto request_${ip}
  }`;
}

/** Each batch declares these sets, because {@link LIST_RESETS} keeps `nft` from reading them from the kernel. */
const DECLARE_SETS = `table ${TABLE} {
  set resets { type nf_proto; flags dynamic; size ${FAMILIES.length}; }
  ${inEachFamily(({ ip, type }) => `set listed_${ip} { type ${type}; }`)}
  ${inEachFamily(({ ip, type }) => `set own_${ip} { type ${type}; }`)}
}`;

export const DELETE_TABLE = `add table ${TABLE}\ndelete table ${TABLE}`;

/** Leaves a table without hooks. */
export const REMOVE_RULES = `${DELETE_TABLE}\n${DECLARE_SETS}`;

export function addRules(heartbeat: Heartbeat): string {
  return `${REMOVE_RULES}
table ${TABLE} {
  # Sampled segments. With "ct id" in this key, nft 0.9.8 could not list the node's rules.
  set sent { typeof tcp sport . tcp sequence; ${expiringAfter(SENT_SECONDS)} }
  # Has one element while the agent runs.
  set alive { type mark; ${expiringAfter(ALIVE_SECONDS)} }
  # Before connection tracking and the node's firewall.
  chain heartbeat {
    type filter hook output priority -450;
    ${heartbeat.match} update @alive { ${ALIVE_KEY} } drop
  }
  chain present {}
  ${inEachFamily(rulesOf)}
}`;
}

/** Only for `nft --check`. */
export function addTrialRule(rule: string): string {
  return `${REMOVE_RULES}
add chain ${TABLE} trial { type filter hook output priority 0; }
add rule ${TABLE} trial ${rule}`;
}

/** Fails if another program has deleted the table. */
export const KEEP_RULES = `${DECLARE_SETS}\nflush chain ${TABLE} present`;

/**
 * Prints the counters. As the last command of a batch, it also makes nft 1.0.6 read only this set: the sets of newer versions
 * can crash it (kubernetes/kubernetes#136786).
 */
export const LIST_RESETS = `list set ${TABLE} resets`;

/** @param addresses must have been parsed */
export function replaceAddresses(name: "listed" | "own", addresses: readonly string[]): string {
  return inEachFamily(({ family, ip }) => {
    const set = `${TABLE} ${name}_${ip}`;
    const elements = addresses.filter((address) => familyOf(address) === family).join();
    return `flush set ${set}\n${elements && `add element ${set} { ${elements} }`}`;
  });
}
