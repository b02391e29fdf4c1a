/** Finds different clusters with one id. No daemon notices that until both connect to it, but a command with both contexts does. */
import { byText } from "../model/names.ts";
import type { SelfFacts } from "./facts.ts";
import { namesText } from "./incident-text.ts";
import { type Problem, problemOf } from "./problem.ts";

type Clusterset = Pick<SelfFacts, "trustDomain" | "clusterset">;

/** A context, and the identity that its daemon reports. */
export interface IdentifiedContext {
  readonly context: string;
  readonly self: Clusterset & Pick<SelfFacts, "cluster" | "instanceUid">;
}

/** Returns a text that is equal for the clusters of one clusterset. A cluster id is unique only among those. */
export function clustersetKey({ trustDomain, clusterset }: Clusterset): string {
  return `${trustDomain}/${clusterset}`;
}

/** @returns one problem if another cluster of the clusterset has the id of `own`, and otherwise none */
export function findDuplicateId(
  { self: own }: Pick<IdentifiedContext, "self">,
  all: readonly IdentifiedContext[],
): readonly Problem[] {
  const sameId = all.filter(
    ({ self }) => self.cluster === own.cluster && clustersetKey(self) === clustersetKey(own),
  );
  // Contexts with the same instance lead to one cluster. The instance is empty if the daemon has not read it.
  const instances = new Set(sameId.map(({ context, self }) => self.instanceUid || context));
  if (instances.size < 2) return [];
  const contexts = namesText(sameId.map(({ context }) => context).sort(byText));
  const message = `Contexts ${contexts} lead to different clusters with the id ${own.cluster} in clusterset ${own.clusterset}. If one replaces the other, stop the daemon of the old cluster`;
  return [problemOf("DuplicateClusterId", own.cluster, message)];
}
