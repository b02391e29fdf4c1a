import { findMember, type JoiningCluster } from "../../setup/join-plan.ts";
import { confirmLoss } from "../install/loss-forecast.ts";
import type { Session } from "../operate/session.ts";
import { isInteractive } from "../output.ts";

/** Asks on a terminal before a new cluster is trusted that only a pattern has named: `*prod*` also matches `preprod`. */
export async function confirmTrust(session: Session, clusters: readonly JoiningCluster[]): Promise<void> {
  if (!isInteractive()) return;
  const matched = await session.matchedContexts();
  const added = clusters.filter(
    (cluster) => matched.includes(cluster.context) && clusters.some((here) => isNewTo(here, cluster)),
  );
  if (added.length === 0) return;
  session.output.error(
    "! These clusters are new, and you have not named them. Their exports would get traffic from the others:",
    ...added.map(({ identity, context }) => `  ${identity.cluster} (context ${context})`),
  );
  await confirmLoss(session, "Trust them?", false);
}

/** If a single cluster joins a clusterset, only that cluster counts as new. */
function isNewTo(here: JoiningCluster, cluster: JoiningCluster): boolean {
  if (here === cluster || findMember(here, cluster.identity.cluster)?.spec?.trustBundle !== undefined)
    return false;
  return hasPeers(here) || !hasPeers(cluster);
}

function hasPeers({ identity, members }: JoiningCluster): boolean {
  return members.some(({ metadata }) => metadata.name !== identity.cluster);
}
