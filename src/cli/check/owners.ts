import { MEMBERS } from "../../setup/members.ts";
import { findOwner, type Owner } from "../../setup/owner.ts";
import type { DaemonClient } from "../common/daemon-client.ts";

/** The deployment tools that manage the objects which the repairs of `check` change. */
export interface Owners {
  readonly installation: Owner | undefined;
  /** By the name of the ClusterSetMember. */
  readonly members: ReadonlyMap<string, Owner | undefined>;
}

/** The result is only advice, so an object that cannot be read has no owner. */
export async function readOwners({ kubectl, namespace }: DaemonClient): Promise<Owners> {
  const [[installed], members] = await Promise.all([
    kubectl.getAll(["deployment/causeway", "clusterrolebinding/causeway"], namespace).catch(() => []),
    kubectl.list(MEMBERS).catch(() => []),
  ]);
  return {
    installation: findOwner(installed),
    members: new Map(members.map((member) => [member.metadata.name, findOwner(member)])),
  };
}
