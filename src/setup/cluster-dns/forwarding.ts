/** Reads and changes the configuration of a cluster's DNS. */

import { DNS_SETTINGS } from "../../config/dns-settings.ts";
import { familyOf, parseAddress } from "../../model/network/address.ts";
import { fields, items, text } from "../../text/json.ts";
import { ApiError, type Failure } from "../api-error.ts";
import { findGroupFault, isUnset, parseSettings, readSetting } from "../daemon-settings.ts";
import type { ObjectApi } from "../object-api.ts";
import { usageError } from "../usage-error.ts";
import {
  type DnsChange,
  type DnsPlan,
  MANUAL,
  NOTHING_TO_DO,
  planCorrection,
  type Wanted,
} from "./dns-plan.ts";
import { findClusterDns } from "./find-servers.ts";
import { planDns } from "./plan-dns.ts";
import { showConfigMap } from "./platforms.ts";
import { IMPORTED_KEY } from "./server-blocks.ts";

/** What a running daemon knows better than the objects of the cluster. */
export interface DaemonView {
  /** The first name server of its pod. */
  readonly resolver?: string | undefined;
  readonly zones?: readonly string[] | undefined;
}

interface DnsSettings extends Pick<Wanted, "zones" | "reverseRanges"> {
  /** The error message if `dns` in the daemon's settings is not a map. The other fields then have their defaults. */
  readonly fault: string | undefined;
}

/** Selects the slices of this cluster's pods. Imported endpoints are in slices of other controllers. */
const OWN_SLICES = "endpointslice.kubernetes.io/managed-by=endpointslice-controller.k8s.io";

/** The statuses with which RBAC, admission webhooks and admission policies deny a write. */
const DENIED: readonly Failure[] = [400, 403, 422];

/** Plans the changes that make the cluster's DNS forward the zones and the reverse ranges of the daemon's settings. */
export async function planClusterDns(
  api: ObjectApi,
  namespace: string,
  view: DaemonView,
  kubectl: Wanted["kubectl"],
  isForced = false,
): Promise<DnsPlan> {
  const [address, settings, dns] = await Promise.all([
    readDaemonAddress(api, namespace),
    readDnsSettings(api, namespace),
    findClusterDns(api, view.resolver),
  ]);
  const { reverseRanges } = settings;
  const zones = view.zones ?? settings.zones;
  if (settings.fault !== undefined)
    return planCorrection(`${settings.fault}. Correct it, and repeat the command`, zones);
  if (address === undefined) {
    const instruction = `Service causeway-dns does not exist yet, and DNS needs its address: ${MANUAL}`;
    return { ...NOTHING_TO_DO, missingZones: zones, instructions: [instruction] };
  }
  const ownRanges = reverseRanges.length === 0 ? [] : await listOwnRanges(api);
  return planDns(dns, { address, zones, reverseRanges, ownRanges, kubectl, isForced });
}

/** Makes the changes of a plan. If the cluster denies them, as AKS Automatic does, the result has them as steps for the user. */
export async function applyDnsPlan(api: ObjectApi, plan: DnsPlan): Promise<DnsPlan> {
  try {
    await applyDnsChanges(api, plan.changes);
    return plan;
  } catch (error) {
    if (!(error instanceof ApiError && DENIED.includes(error.failure))) throw error;
    const steps = plan.changes.map(
      ({ configMap, key, after }) =>
        `An administrator must set key ${key} of ${showConfigMap(configMap)} to this text:\n${after}`,
    );
    const cause = `The cluster denies the change of its DNS: ${MANUAL}. ${error.message}`;
    return { ...plan, changes: [], instructions: [cause, ...steps, ...plan.instructions] };
  }
}

/** Fails if a ConfigMap has changed since the plan was made. */
export async function applyDnsChanges(api: ObjectApi, changes: readonly DnsChange[]): Promise<void> {
  for (const [{ metadata }, ofConfigMap] of Map.groupBy(changes, ({ configMap }) => configMap)) {
    // Other empty files stay: CoreDNS does not start if an `import` or a volume names a missing one.
    const data = Object.fromEntries(
      ofConfigMap.map(({ key, after }) => [key, key === IMPORTED_KEY && after === "" ? null : after]),
    );
    const { resourceVersion } = metadata;
    if (resourceVersion === undefined)
      await api.create({ apiVersion: "v1", kind: "ConfigMap", metadata, data });
    else await api.patch("ConfigMap", metadata, { metadata: { resourceVersion }, data });
  }
}

export async function readDaemonAddress(api: ObjectApi, namespace: string): Promise<string | undefined> {
  const service = await api.get("Service", "causeway-dns", namespace);
  return service?.spec.clusterIP || undefined;
}

export async function readDnsSettings(api: ObjectApi, namespace: string): Promise<DnsSettings> {
  const configMap = await api.get("ConfigMap", "causeway", namespace);
  const settings = configMap?.data?.["daemon.yaml"] ? parseSettings(configMap) : undefined;
  const read = (key: "zones" | "reverseRanges") => {
    const setting = DNS_SETTINGS[key];
    const value = settings && readSetting(settings, `dns.${key}`);
    if (isUnset(value)) return setting.fallback;
    const parsed = setting.parse(value);
    if (parsed.kind === "value") return parsed.value;
    throw usageError(
      `dns.${key} in ConfigMap causeway must be ${setting.form}: got ${JSON.stringify(value)}`,
    );
  };
  return {
    zones: read("zones"),
    reverseRanges: read("reverseRanges"),
    fault: settings && findGroupFault(settings, "dns"),
  };
}

/** Lists the nodes' pod ranges, which many network plugins ignore, and the addresses that have names in the cluster's domain. */
async function listOwnRanges(api: ObjectApi): Promise<readonly string[]> {
  const [podRanges, ...addresses] = await Promise.all([
    api.list("Node", {}, ({ spec }) => spec?.podCIDRs ?? []),
    api.list("Service", {}, ({ spec }) => spec.clusterIPs ?? []),
    api.list("EndpointSlice", { labelSelector: OWN_SLICES }, ({ endpoints }) =>
      items(endpoints).flatMap((endpoint) => items(fields(endpoint).addresses)),
    ),
  ]);
  const hosts = addresses
    .flat(2)
    .map(text)
    .filter((address) => parseAddress(address) !== undefined)
    .map((address) => `${address}/${familyOf(address) === "IPv4" ? 32 : 128}`);
  return [...podRanges.flat(), ...hosts];
}
