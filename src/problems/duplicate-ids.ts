/** Finds different clusters with one id. No daemon notices that until both connect to it, but a command with both contexts does. */
import { isMember } from "../model/member.ts";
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

/** Returns a text that is equal for the clusters of one clusterset. A cluster id is unique only among those. */
export function clustersetKey({ trustDomain, clusterset }: Clusterset): string {
  return `${trustDomain}/${clusterset}`;
}

/** Returns the contexts of other clusters that have the same id and the same clusterset name as `own`. */
export function listClustersWithSameId(
  own: IdentifiedContext,
  all: readonly IdentifiedContext[],
): readonly IdentifiedContext[] {
  // Contexts with the same instance lead to one cluster. The instance is empty if the daemon has not read it.
  const instanceOf = ({ context, self }: IdentifiedContext): string => self.instanceUid || context;
  return all.filter(
    (other) =>
      other.self.cluster === own.self.cluster &&
      clustersetKey(other.self) === clustersetKey(own.self) &&
      instanceOf(other) !== instanceOf(own),
  );
}

/** @returns one problem if another cluster of the clusterset has the id of `own`, and otherwise none */
export function findDuplicateId(
  own: IdentifiedContext,
  all: readonly IdentifiedContext[],
): readonly Problem[] {
  const duplicates = listClustersWithSameId(own, all).filter((other) => !haveSeparatePeers(own, other));
  if (duplicates.length === 0) return [];
  const { cluster, clusterset } = own.self;
  const contexts = namesText([own, ...duplicates].map(({ context }) => context).sort(byText));
  const message = `Contexts ${contexts} lead to different clusters with the id ${cluster} in clusterset ${clusterset}. If one replaces the other, stop the daemon of the old cluster`;
  return [problemOf("DuplicateClusterId", cluster, message)];
}

/**
 * Whether both clusters have peers, and share none of them. They are then in two clustersets that only have the same name, as
 * staging and production do if both keep the default name.
 */
function haveSeparatePeers(a: IdentifiedContext, b: IdentifiedContext): boolean {
  // A peer that only dials out has no address, and is then known only by its id.
  const peersOf = ({ peers }: IdentifiedContext): ReadonlySet<string> =>
    new Set(peers.filter(isMember).map(({ cluster, addresses }) => `${cluster} ${addresses.join()}`));
  const [first, second] = [peersOf(a), peersOf(b)];
  return first.size > 0 && second.size > 0 && first.isDisjointFrom(second);
}
