import type { Kubernetes } from "../../kubernetes/kubernetes.ts";
import type { MemberView } from "../../model/member.ts";
import { isClusterId } from "../../model/names.ts";
import { sortEndpoints } from "../../model/network/address.ts";
import { formatHostPort, parseHostPort } from "../../model/network/host-port.ts";
import { Translations } from "../../model/network/translation.ts";
import type { ServiceExportState } from "../../model/record.ts";

/**
 * Reads `spec.translatedRanges` of the ClusterSetMembers. That of this cluster is ignored, so that all clusters can apply the same
 * files. That of a revoked member is ignored, so that its successor can use the same range.
 */
export function readTranslations(kubernetes: Kubernetes): Translations {
  const members = [...kubernetes.retained.members.values()].flatMap(({ meta: { name } }) => {
    if (!isClusterId(name) || name === kubernetes.cluster) return [];
    const { revoked, translatedRanges } = kubernetes.policyOf(name);
    return revoked || translatedRanges === undefined ? [] : [[name, translatedRanges] as const];
  });
  return members.length === 0
    ? Translations.none
    : new Translations(new Map(members), kubernetes.local.ownRanges);
}

/** Returns a member as the health check must see it: with the addresses at which this cluster reaches its daemons. */
export function withTranslatedDaemons(member: MemberView, translations: Translations): MemberView {
  const { cluster, record } = member;
  if (record === undefined || !translations.has(cluster)) return member;
  const checkAddresses = record.checkAddresses
    ?.flatMap((address) => parseHostPort(address) ?? [])
    .map(({ host, port }) => formatHostPort({ host: translations.translate(cluster, host), port }));
  return { ...member, record: { ...record, network: "", ...(checkAddresses && { checkAddresses }) } };
}

/**
 * Reverses the translation of an export that was restored from EndpointSlices. The store then has only addresses as their clusters
 * published them, so a later change of the translation also applies while the cluster is unreachable.
 */
export function withOriginalAddresses(
  state: ServiceExportState,
  translations: Translations,
): ServiceExportState {
  const { cluster } = state;
  if (!translations.has(cluster)) return state;
  const endpoints = state.endpoints.map((each) => ({
    ...each,
    address: translations.originalOf(cluster, each.address),
  }));
  return { ...state, endpoints: sortEndpoints(endpoints) };
}
