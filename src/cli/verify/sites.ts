import { usageError } from "../../setup/usage-error.ts";
import { identifyClusters } from "../common/clusterset.ts";
import type { DaemonClient } from "../common/daemon-client.ts";
import type { Session } from "../common/session.ts";
import { EXPORTS, POLICIES } from "../inspect/namespace-objects.ts";
import { isForbidden, type Kubectl, mayCreate } from "../kubectl.ts";

/** A cluster in which `verify` starts a probe. */
export interface Site {
  /** The cluster id, or the name of the context if the user may not query the daemon. */
  readonly id: string;
  readonly kubectl: Kubectl;
  /** Undefined if the user may not query it. */
  readonly daemon: DaemonClient | undefined;
  /** Empty if the cluster has none, or it is unknown. */
  readonly network: string;
  readonly mayExport: boolean;
  readonly mayCreatePolicy: boolean;
}

/** @param namespace the value of `--namespace` */
export async function findSites(session: Session, namespace: string | undefined): Promise<readonly Site[]> {
  try {
    return (await identifyClusters(session)).map(({ id, daemon, self }) => ({
      id,
      kubectl: daemon.kubectl,
      daemon,
      network: self.network,
      mayExport: true,
      mayCreatePolicy: true,
    }));
  } catch (error) {
    if (!isForbidden(error)) throw error;
    if (namespace === undefined)
      throw usageError("You may not query the daemon: name your namespace with -n");
    return Promise.all(
      (await session.contexts()).map((context) => siteOfUser(session.kubectl(context), namespace)),
    );
  }
}

async function siteOfUser(kubectl: Kubectl, namespace: string): Promise<Site> {
  const [mayExport, mayCreatePolicy] = await Promise.all([
    mayCreate(kubectl, EXPORTS, namespace),
    mayCreate(kubectl, POLICIES, namespace),
  ]);
  return { id: kubectl.context, kubectl, daemon: undefined, network: "", mayExport, mayCreatePolicy };
}
