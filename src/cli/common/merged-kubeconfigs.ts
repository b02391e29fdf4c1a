/** Installers such as k3s give every cluster the same name. If such kubeconfigs are merged, all contexts lead to the first cluster. */

import { findShadowedClusters, kubeconfigFiles } from "../../kubernetes/client/kubeconfig.ts";
import { DaemonError } from "../../model/errors.ts";

/** Returns a warning for each of these contexts that leads to the cluster of another file. `--kubeconfig` has set the variable. */
export function mergedKubeconfigWarnings(contexts: readonly string[]): readonly string[] {
  const files = kubeconfigFiles(process.env);
  if (files.length < 2) return [];
  try {
    return [...findShadowedClusters(files)]
      .filter(([context]) => contexts.includes(context))
      .map(
        ([context, { name, file, earlierFile }]) =>
          `! Context "${context}" of kubeconfig ${file} leads to the cluster of ${earlierFile}, because both files call their cluster "${name}". Give the cluster and the user of each file their own names`,
      );
  } catch (error) {
    // kubectl decides whether a file is valid, and reports its own error.
    if (error instanceof DaemonError) return [];
    throw error;
  }
}
