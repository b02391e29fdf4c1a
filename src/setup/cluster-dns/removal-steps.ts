/** Finds the forwarding rules that the user must remove by hand: stub domains of kube-dns, and servers of OpenShift's DNS operator. */
import { listText } from "../../text/printable.ts";
import type { ObjectApi } from "../object-api.ts";
import type { ConfigMap, KubeObject } from "../object-types.ts";
import { SYSTEM_NAMESPACE } from "./find-servers.ts";
import { readDaemonAddress, readDnsSettings } from "./forwarding.ts";
import { OPENSHIFT_SERVERS, readOpenShiftServers, serversWithout } from "./openshift-servers.ts";
import type { Forwarded } from "./server-blocks.ts";
import { formatStubDomains, forwardedBy, KUBE_DNS_CONFIG_MAP, parseKubeDnsSettings } from "./stub-domains.ts";

interface Daemon {
  readonly zones: readonly string[];
  /** The address of Service causeway-dns, or undefined if that Service is already deleted. */
  readonly address: string | undefined;
}

const NOT_CHECKED = "the cluster's DNS may keep forwarding to the daemon";
const RISK = "Queries to an address without a server can make kube-dns fail for other names too";

/**
 * Returns the steps that the user must take to stop forwarding to the daemon. Call this before Service causeway-dns is deleted, because it
 * reads that Service's address. A failed read is reported but not thrown, because the steps are only advice.
 */
export async function readRemovalSteps(api: ObjectApi, namespace: string): Promise<readonly string[]> {
  const [configMap, operator] = await Promise.all([
    api.unlessFailed(api.get("ConfigMap", "kube-dns", SYSTEM_NAMESPACE), NOT_CHECKED),
    api.unlessFailed(api.get("DNS", "default"), NOT_CHECKED),
  ]);
  if (configMap?.data === undefined && operator === undefined) return [];
  const daemon = await api.unlessFailed(readDaemon(api, namespace), NOT_CHECKED);
  if (daemon === undefined) return [];
  return [
    ...(configMap ? stubDomainSteps(configMap, daemon) : []),
    ...(operator ? openShiftSteps(operator, daemon) : []),
  ];
}

async function readDaemon(api: ObjectApi, namespace: string): Promise<Daemon> {
  const { zones } = await readDnsSettings(api, namespace);
  return { zones, address: await readDaemonAddress(api, namespace) };
}

function stubDomainSteps({ data = {} }: ConfigMap, daemon: Daemon): readonly string[] {
  const settings = parseKubeDnsSettings(data, false);
  // Always warn about invalid settings, because kube-dns keeps its last valid ones, which may still forward the daemon's zones.
  if (settings.kind === "invalid")
    return [
      `${settings.fault}. Correct it, and remove any stub domain for ${daemon.zones.join(", ")}. ${RISK}`,
    ];
  const { stubDomains } = settings;
  const own = findOwnZones(forwardedBy(stubDomains), daemon);
  if (own.size === 0) return [];
  const kept = new Map([...stubDomains].filter(([zone]) => !own.has(zone)));
  return [
    `${KUBE_DNS_CONFIG_MAP} ${forwardsText(own)}. ${RISK}. ${stepStart(own, daemon)} stubDomains to this:\n${formatStubDomains(kept)}`,
  ];
}

function openShiftSteps(operator: KubeObject, daemon: Daemon): readonly string[] {
  const own = findOwnZones(readOpenShiftServers(operator), daemon);
  if (own.size === 0) return [];
  const kept = JSON.stringify(serversWithout(operator, [...own.keys()]));
  return [`OpenShift ${forwardsText(own)}. ${stepStart(own, daemon)} ${OPENSHIFT_SERVERS} to this:\n${kept}`];
}

/** Returns the daemon's zones, and every other zone that is forwarded only to the daemon, such as a reverse zone. */
function findOwnZones(forwarded: Forwarded, { zones, address }: Daemon): Forwarded {
  // If the daemon's Service is already deleted, assume that its address is the one to which the daemon's zones are forwarded.
  const addresses = address === undefined ? zones.flatMap((zone) => forwarded.get(zone) ?? []) : [address];
  const leadsToDaemon = (servers: readonly string[]) =>
    servers.length > 0 && servers.every((server) => addresses.includes(server));
  return new Map([...forwarded].filter(([zone, servers]) => zones.includes(zone) || leadsToDaemon(servers)));
}

function forwardsText(own: Forwarded): string {
  return `still forwards ${listText([...own.keys()])} to ${listText([...new Set([...own.values()].flat())])}`;
}

/**
 * Adds a caution if a zone is forwarded to an address other than the daemon's. That may be a former address of the daemon, but it may also
 * belong to another DNS server that is still in use.
 */
function stepStart(own: Forwarded, { address }: Daemon): string {
  const isOnlyDaemon = [...own.values()].flat().every((server) => server === address);
  return isOnlyDaemon ? "Set" : "Unless another server answers there, set";
}
