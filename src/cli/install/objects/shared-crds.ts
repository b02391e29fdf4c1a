import { FIELD_MANAGER } from "../../../setup/object-api.ts";
import type { KubeObject } from "../../../setup/object-types.ts";
import type { Kubectl } from "../../kubectl.ts";

/**
 * Finds the CRDs of other projects that `install` must keep: those that the cluster has, and that another tool has written. They
 * may be newer. A CRD that only `install` has written is upgraded.
 * @param installed names of the cluster's CRDs
 */
export async function findSharedCrds(
  kubectl: Kubectl,
  objects: readonly KubeObject[],
  installed: ReadonlySet<string>,
): Promise<ReadonlySet<KubeObject>> {
  const candidates = objects.filter(
    ({ kind, metadata: { name } }) =>
      kind === "CustomResourceDefinition" && installed.has(name) && !name.endsWith(".causeway.dev"),
  );
  const areOwn = await Promise.all(candidates.map(({ metadata }) => isOwnCrd(kubectl, metadata.name)));
  return new Set(candidates.filter((_, at) => !areOwn[at]));
}

async function isOwnCrd(kubectl: Kubectl, name: string): Promise<boolean> {
  const crd = await kubectl.api.getExisting("CustomResourceDefinition", name);
  const writers = (crd.metadata.managedFields ?? []).filter(({ subresource }) => subresource !== "status");
  return writers.length > 0 && writers.every(({ manager }) => manager === FIELD_MANAGER);
}
