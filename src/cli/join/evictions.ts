import { findEviction, type JoiningCluster } from "../../setup/join-plan.ts";
import type { Session } from "../common/session.ts";

/** Returns a warning if the join would replace a connected member with a different cluster that has the same id. */
export function evictionLines(session: Session, clusters: readonly JoiningCluster[]): readonly string[] {
  return clusters.flatMap((newcomer) => {
    const { context, identity } = newcomer;
    const evictions = clusters.flatMap((here) => findEviction(here, newcomer) ?? []);
    if (evictions.length === 0) return [];
    const effect = evictions.some(({ hasOtherCa }) => hasOtherCa)
      ? `--replace evicts the running "${identity.cluster}" and its exports, and accepts the cluster of context "${context}" in its place.`
      : `This join replaces the addresses of the running "${identity.cluster}" by those of context "${context}".`;
    return [
      ...evictions.map(({ message }) => `! ${message}`),
      `  ${effect}`,
      "  If both clusters are to stay, the new one needs its own id. To see the steps that change it:",
      `    ${session.suggest(context, "install", "--cluster-id", "NEW_ID")}`,
    ];
  });
}
