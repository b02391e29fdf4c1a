import { findOwner, type Owner } from "../../setup/owner.ts";
import type { DaemonClient } from "../common/daemon-client.ts";
import { readBinding } from "../common/daemon-namespace.ts";

/** The deployment tools that manage the objects which the repairs of `check` change. */
export interface Owners {
  readonly installation: Owner | undefined;
  /** By the name of the ClusterSetMember. */
  readonly members: ReadonlyMap<string, Owner | undefined>;
}

/** The result is only advice, so a failed read is tolerated. */
export async function readOwners({ kubectl: { api }, namespace }: DaemonClient): Promise<Owners> {
  const effect = "the repairs may be wrong if a tool such as Helm manages Causeway";
  const [deployment, members = []] = await Promise.all([
    api.unlessFailed(api.get("Deployment", "causeway", namespace), effect),
    api.unlessFailed(api.listIfServed("ClusterSetMember"), effect),
  ]);
  const installed = deployment ?? (await api.unlessFailed(readBinding(api), effect));
  return {
    installation: findOwner(installed),
    members: new Map(members.map((member) => [member.metadata.name, findOwner(member)])),
  };
}
