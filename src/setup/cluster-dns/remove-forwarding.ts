import { DNS_SETTINGS } from "../../config/dns-settings.ts";
import { DaemonError, messageOf } from "../../model/errors.ts";
import { isForbidden } from "../api-error.ts";
import type { ObjectApi } from "../object-api.ts";
import type { ConfigMap } from "../object-types.ts";
import { CorefileError } from "./corefile.ts";
import type { DnsChange } from "./dns-plan.ts";
import { CACHE_NAMES, listDnsNamespaces, ONLY_USUAL_NAMES, SYSTEM_NAMESPACE } from "./find-servers.ts";
import { applyDnsChanges, readDaemonAddress, readDnsSettings } from "./forwarding.ts";
import { findOwnBlocks } from "./own-blocks.ts";
import { planRemoval } from "./plan-coredns.ts";
import { isWrittenByEks, RKE2_CONFIG_MAP, showConfigMap } from "./platforms.ts";
import { type ConfigFile, readConfiguration, textOf } from "./server-blocks.ts";

interface Removal {
  readonly changes: readonly DnsChange[];
  readonly warnings: readonly string[];
}

/** The uninstall Job of the chart may read only these ConfigMaps. */
const USUAL_NAMES = ["coredns", "coredns-custom", RKE2_CONFIG_MAP];

/**
 * Removes what Causeway has added to the cluster's DNS. A refused request is only a warning, because the block affects only the
 * daemon's zones.
 * @returns warnings
 */
export async function removeForwarding(api: ObjectApi, namespace: string): Promise<readonly string[]> {
  const leaveToUser = (error: unknown) => [`Remove the block yourself. ${messageOf(error)}`];
  const plans = await planRemovals(api, namespace).catch((error: unknown): readonly Removal[] => {
    if (!isForbidden(error)) throw error;
    return [{ changes: [], warnings: leaveToUser(error) }];
  });
  try {
    await applyDnsChanges(
      api,
      plans.flatMap(({ changes }) => changes),
    );
    return plans.flatMap(({ warnings }) => warnings);
  } catch (error) {
    if (!(error instanceof DaemonError && error.code === "API_REFUSED")) throw error;
    return leaveToUser(error);
  }
}

async function planRemovals(api: ObjectApi, namespace: string): Promise<readonly Removal[]> {
  const effect = "a block for the daemon may stay in the cluster's DNS";
  const address = await api.unlessForbidden(readDaemonAddress(api, namespace), effect);
  const settings = await api.unlessForbidden(readDnsSettings(api, namespace), effect);
  const zones = settings?.zones ?? DNS_SETTINGS.zones.fallback;
  return (await listConfigMaps(api, address)).flatMap((configMap) =>
    Object.keys(configMap.data ?? {})
      .filter((key) => /corefile|\.server$/i.test(key))
      .map((key) => planFileRemoval({ configMap, key }, zones, address)),
  );
}

export function planFileRemoval(
  file: ConfigFile,
  zones: readonly string[],
  address: string | undefined,
): Removal {
  const { configMap, key } = file;
  const stays = `${showConfigMap(configMap)} has settings for ${zones.join(", ")} that install did not add: they stay`;
  try {
    const mounts = [{ folder: "/", configMap, keys: new Map([["Corefile", key]]) }];
    const { blocks } = readConfiguration({ path: "/Corefile", mounts, defaultPort: "53" });
    const isEditedByUser = isWrittenByEks(file) || CACHE_NAMES.includes(configMap.metadata.name);
    const own = findOwnBlocks(isEditedByUser ? [] : blocks, zones, address);
    const isLeft = blocks.some(
      (block) => !own.includes(block) && block.addresses.some(({ zone }) => zones.includes(zone)),
    );
    return { changes: planRemoval(own), warnings: isLeft ? [stays] : [] };
  } catch (error) {
    if (!(error instanceof CorefileError)) throw error;
    const invalid = `Remove the block yourself: ${key} of ${showConfigMap(configMap)} is invalid (${error.message})`;
    return { changes: [], warnings: zones.some((zone) => textOf(file).includes(zone)) ? [invalid] : [] };
  }
}

/** Outside kube-system, a block for another address may belong to a virtual cluster with its own Causeway. */
async function listConfigMaps(api: ObjectApi, address: string | undefined): Promise<readonly ConfigMap[]> {
  const list = async (namespace: string) =>
    (await api.unlessForbidden(api.list("ConfigMap", { namespace }), ONLY_USUAL_NAMES)) ?? [];
  const system = await list(SYSTEM_NAMESPACE);
  if (system.length === 0) return api.getAll("ConfigMap", USUAL_NAMES, SYSTEM_NAMESPACE);
  const namespaces = (await listDnsNamespaces(api)).filter((namespace) => namespace !== SYSTEM_NAMESPACE);
  const hasAddress = ({ data = {} }: ConfigMap) =>
    address !== undefined && Object.values(data).some((file) => file.split(/\s+/).includes(address));
  return [...system, ...(await Promise.all(namespaces.map(list))).flat().filter(hasAddress)];
}
