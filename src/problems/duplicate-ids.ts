/**
 * Finds different clusters that have the same id. A daemon notices this only after both clusters connect to it, but a command can notice
 * it earlier if it queries both contexts.
 */
import { isInContact, isMember } from "../model/member.ts";
import { byText } from "../model/names.ts";
import type { SelfFacts } from "./facts.ts";
import { namesText } from "./incident-text.ts";
import { type Problem, problemOf } from "./problem.ts";

type Clusterset = Pick<SelfFacts, "trustDomain" | "clusterset">;

/** A context, with the identity and the peers that its daemon reports. */
export interface IdentifiedContext {
  readonly context: string;
  readonly self: Clusterset & Pick<SelfFacts, "cluster" | "instanceUid">;
  readonly peers: readonly {
    readonly cluster: string;
    readonly verdict: string;
    readonly addresses: readonly string[];
  }[];
}

/** Returns a key that is the same for all clusters of one clusterset. Cluster ids are unique only within a clusterset. */
export function clustersetKey({ trustDomain, clusterset }: Clusterset): string {
  return `${trustDomain}/${clusterset}`;
}

/** Returns the contexts of other clusters that have the same id, clusterset name and trust domain as `own`. */
export function listClustersWithSameId(
  own: IdentifiedContext,
  all: readonly IdentifiedContext[],
): readonly IdentifiedContext[] {
  // Contexts with the same instance UID lead to the same cluster. If the daemon has not read the UID, use the context's name instead.
  const instanceOf = ({ context, self }: IdentifiedContext): string => self.instanceUid || context;
  return all.filter(
    (other) =>
      other.self.cluster === own.self.cluster &&
      clustersetKey(other.self) === clustersetKey(own.self) &&
      instanceOf(other) !== instanceOf(own),
  );
}

/** Returns one problem if another cluster of the clusterset has the same id as `own`, and otherwise an empty list. */
export function findDuplicateId(
  own: IdentifiedContext,
  all: readonly IdentifiedContext[],
): readonly Problem[] {
  const duplicates = listClustersWithSameId(own, all).filter(
    (other) => !areBothInContact(own, other) && !haveSeparatePeers(own, other),
  );
  if (duplicates.length === 0) return [];
  const { cluster, clusterset } = own.self;
  const contexts = namesText([own, ...duplicates].map(({ context }) => context).sort(byText));
  const message = `Contexts ${contexts} lead to different clusters with the id ${cluster} in clusterset ${clusterset}. If one replaces the other, stop the daemon of the old cluster`;
  return [problemOf("DuplicateClusterId", cluster, message)];
}

/**
 * Whether each cluster is in contact with a peer. Either they belong to separate clustersets, or they share that peer, which then
 * reports the duplicate id itself.
 */
function areBothInContact(a: IdentifiedContext, b: IdentifiedContext): boolean {
  return a.peers.some(isInContact) && b.peers.some(isInContact);
}

/**
 * Whether both clusters have peers, but none in common. They then belong to separate clustersets that happen to have the same name, for
 * example if staging and production both keep the default name.
 */
function haveSeparatePeers(a: IdentifiedContext, b: IdentifiedContext): boolean {
  // Peers are compared by id and addresses. A peer that only dials out has no address, so only its id is compared.
  const peersOf = ({ peers }: IdentifiedContext): ReadonlySet<string> =>
    new Set(peers.filter(isMember).map(({ cluster, addresses }) => `${cluster} ${addresses.join()}`));
  const [first, second] = [peersOf(a), peersOf(b)];
  return first.size > 0 && second.size > 0 && first.isDisjointFrom(second);
}
