import { findMember, type JoiningCluster } from "../../setup/join-plan.ts";
import type { Session } from "../common/session.ts";
import { confirmLoss } from "../install/loss-forecast.ts";
import { isInteractive } from "../output.ts";

/** Asks on a terminal before a new cluster is trusted that only a pattern has named: `*prod*` also matches `preprod`. */
export async function confirmTrust(session: Session, clusters: readonly JoiningCluster[]): Promise<void> {
  if (!isInteractive()) return;
  const matched = await session.matchedContexts();
  const untrusted = clusters.filter(
    (cluster) => matched.includes(cluster.context) && clusters.some((here) => isNewTo(here, cluster)),
  );
  if (untrusted.length === 0) return;
  // The members of a clusterset are also new to a single cluster that joins them, but listing them would hide that cluster.
  const newcomers = untrusted.filter(
    (cluster) => !hasPeers(cluster) || clusters.some((here) => hasPeers(here) && isNewTo(here, cluster)),
  );
  const added = newcomers.length > 0 ? newcomers : untrusted;
  session.output.error(
    "! These clusters are new, and you have not named them. Their exports would get traffic from the others:",
    ...added.map(({ identity, context }) => `  ${identity.cluster} (context ${context})`),
  );
  await confirmLoss(session, "Trust them?", false);
}

function isNewTo(here: JoiningCluster, cluster: JoiningCluster): boolean {
  return here !== cluster && findMember(here, cluster.identity.cluster)?.spec?.trustBundle === undefined;
}

function hasPeers({ identity, members }: JoiningCluster): boolean {
  return members.some(({ metadata }) => metadata.name !== identity.cluster);
}
