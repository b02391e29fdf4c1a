import { readConnections } from "../../kubernetes/clusterset-member/member-connections.ts";
import type { ClusterSetMemberObject } from "../../kubernetes/objects/types.ts";
import { readRestoredMember } from "../../kubernetes/restore/restored-member.ts";
import type { MemberView } from "../../model/member.ts";
import { byText, type ClusterId, isClusterId } from "../../model/names.ts";
import type { NeverConnectedFacts, SeedFacts } from "../../problems/facts.ts";

/** Lists the clusters that have a ClusterSetMember here and are not revoked, but are unknown to gossip because they never connected. */
export function findNeverConnected(
  objects: Iterable<ClusterSetMemberObject>,
  self: ClusterId,
  members: readonly MemberView[],
  seeds: readonly SeedFacts[],
): readonly NeverConnectedFacts[] {
  const known = new Set<string>([self, ...members.map(({ cluster }) => cluster)]);
  const unknown = [...objects].filter(
    (object) =>
      !known.has(object.meta.name) &&
      object.spec.revoked !== true &&
      readRestoredMember(object) === undefined,
  );
  const connections = readConnections(unknown, self);
  const clusters = unknown.map(({ meta }) => meta.name).filter(isClusterId);
  return clusters.sort(byText).map((cluster) => {
    const addresses = connections.addresses.get(cluster) ?? [];
    const { problem } = seeds.find((seed) => seed.problem && addresses.includes(seed.address)) ?? {};
    return { cluster, addresses, ...(problem && { problem }) };
  });
}
