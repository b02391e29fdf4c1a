import { isDialAddress } from "../../config/setting-types.ts";
import type { ClusterId } from "../../model/names.ts";
import { isClusterId } from "../../model/names.ts";
import { items, text } from "../../text/json.ts";
import type { ClusterSetMemberObject } from "../objects/types.ts";

/** Settings in the ClusterSetMembers for connections to other clusters. */
export interface MemberConnections {
  /** CA certificates by cluster, as PEM. */
  readonly trustBundles: ReadonlyMap<ClusterId, string>;
  /** `host:port` by cluster. */
  readonly addresses: ReadonlyMap<ClusterId, readonly string[]>;
}

/** @param self this cluster: its own ClusterSetMember is ignored */
export function readConnections(
  members: Iterable<ClusterSetMemberObject>,
  self: ClusterId,
): MemberConnections {
  const trustBundles = new Map<ClusterId, string>();
  const addresses = new Map<ClusterId, readonly string[]>();
  for (const { meta, spec } of members) {
    const { name } = meta;
    if (!isClusterId(name) || name === self) continue;
    const trustBundle = text(spec.trustBundle);
    if (trustBundle !== "") trustBundles.set(name, trustBundle);
    const valid = items(spec.addresses).map(text).filter(isDialAddress);
    if (valid.length > 0 && spec.revoked !== true) addresses.set(name, valid);
  }
  return { trustBundles, addresses };
}
