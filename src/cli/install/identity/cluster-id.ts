import { delimiter } from "node:path";
import { kubeconfigFiles } from "../../../kubernetes/client/kubeconfig.ts";
import { CLUSTER_ID_PROPERTY } from "../../../kubernetes/clusterset-member/cluster-property-controller.ts";
import { isClusterId } from "../../../model/names.ts";
import { parseSettings } from "../../../setup/daemon-settings.ts";
import { usageError } from "../../../setup/usage-error.ts";
import { text } from "../../../text/json.ts";
import type { DaemonClient } from "../../common/daemon-client.ts";
import { mergedKubeconfigWarnings } from "../../common/merged-kubeconfigs.ts";
import type { Session } from "../../common/session.ts";
import { findObject, HELM_ID_CONFIG_MAP, type Installation } from "../installation.ts";

/** Installers give these names to the context of every cluster. */
const COMMON_CONTEXT_NAMES: ReadonlySet<string> = new Set([
  "admin",
  "default",
  "docker-desktop",
  "k0s",
  "kind-kind",
  "kubernetes",
  "local",
  "microk8s",
  "minikube",
  "rancher-desktop",
]);

const CONTEXT_FORMS: readonly RegExp[] = [
  /^arn:.*:cluster\/(.+)$/, // EKS
  /^gke_.*_(.+)$/,
  /\/(?:api-)?([^/]+):\d+\//, // OpenShift
  /@([^@.]+)[^@]*$/, // eksctl, kubeadm, Talos
];

/**
 * Chooses the id: `--cluster-id`, else the id that the cluster has, else the name of the context.
 * @throws DaemonError CONFIG_INVALID with the steps that change an id, if the cluster has another one
 */
export function chooseClusterId(
  session: Session,
  { context, namespace }: DaemonClient,
  requested: string | undefined,
  found: Installation,
): string {
  const present = presentId(found);
  const id = requested ?? (present || context);
  if (!isClusterId(id))
    throw usageError(
      `${JSON.stringify(id)} is not a valid cluster id: choose a unique one, such as --cluster-id ${proposeId(id)}`,
    );
  if (requested === undefined && present === "" && COMMON_CONTEXT_NAMES.has(id))
    session.output.error(
      `! The cluster id will be "${id}", the name of the context. Many clusters have a context of this name, and each needs its own id: see --cluster-id`,
    );
  if (present === "" || id === present) return id;
  const files = kubeconfigFiles(process.env).join(delimiter);
  const destination = `Context "${context}" of kubeconfig ${files} leads to the cluster "${present}"`;
  if (mergedKubeconfigWarnings([context]).length > 0)
    throw usageError(`${destination}. Correct the kubeconfig, and repeat this command`);
  if (context !== present)
    session.output.error(
      `! ${destination}. If you meant another cluster, correct the kubeconfig, and run none of the commands below`,
    );
  const kubectl = (...words: readonly string[]) => session.suggestKubectl(context, ...words);
  const steps = [
    ...(found.objects.has("Deployment/causeway") ? [session.suggest(context, "uninstall", "--yes")] : []),
    kubectl("delete", "namespace", namespace, "--ignore-not-found"),
    ...(found.propertyId === present
      ? [kubectl("delete", "clusterproperties.about.k8s.io", CLUSTER_ID_PROPERTY)]
      : []),
  ];
  throw usageError(
    `This cluster has the id "${present}", which cannot change to "${id}" while its keys and settings exist. These commands delete them:`,
    ...steps.map((step) => `  ${step}`),
    `Then repeat this command, and join the clusters again. Unless another cluster also has the id "${present}", remove it from each other cluster:`,
    `  ${session.suggestKubectl("OTHER", "delete", "clustersetmembers.causeway.dev", present)}`,
  );
}

/** Finds the cluster's name in that of a context. It is only a proposal, because clusters in different regions can have the same name. */
function proposeId(context: string): string {
  const name = CONTEXT_FORMS.map((form) => form.exec(context)?.[1]).find(Boolean) ?? context;
  const id = name
    .toLowerCase()
    .replaceAll(/[^a-z0-9]+/g, "-")
    .replaceAll(/^-|-$/g, "");
  return isClusterId(id) && !COMMON_CONTEXT_NAMES.has(id) ? id : "east";
}

/** @returns an empty text if the cluster has no id */
function presentId(found: Installation): string {
  const settings = findObject(found, "ConfigMap", "causeway");
  const isRunning = found.objects.has("Deployment/causeway");
  return (
    text(settings && parseSettings(settings).get("clusterId")) ||
    findObject(found, "ConfigMap", HELM_ID_CONFIG_MAP)?.data?.clusterId ||
    found.propertyId ||
    // If the id is set by a flag or an environment variable, only the daemon's own ClusterSetMember shows it.
    (isRunning ? (found.ownMembers[0]?.metadata.name ?? "") : "")
  );
}
