import { readFacts } from "../harness/facts.ts";
import { compareVersions } from "../programs/programs.ts";

/** Whether the clusters run this version of Kubernetes or a newer one. */
export function hasKubernetes(oldest: string): boolean {
  return compareVersions(oldest, readFacts().kubernetes) <= 0;
}

/** Returns the options of a test that is skipped if the clusters are older than a feature of Kubernetes. */
export function needsKubernetes(oldest: string): { readonly skip: string | false } {
  return { skip: !hasKubernetes(oldest) && `needs Kubernetes ${oldest}` };
}
