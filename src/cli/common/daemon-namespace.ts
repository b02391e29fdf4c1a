import { isDnsLabel } from "../../model/names.ts";
import { NAMESPACE } from "../../setup/deploy-files.ts";
import { fields, items, text } from "../../text/json.ts";
import { type Kubectl, readOptionalApi } from "../kubectl.ts";

/** Every way to install Causeway creates this ClusterRoleBinding for the daemon's ServiceAccount. */
export const BINDING_PATH = "/apis/rbac.authorization.k8s.io/v1/clusterrolebindings/causeway";

/** @returns the default namespace if Causeway is not installed, or the user may not read the ClusterRoleBinding */
export async function findDaemonNamespace(kubectl: Kubectl): Promise<string> {
  return namespaceOfBinding(await readOptionalApi(kubectl, BINDING_PATH)) ?? NAMESPACE;
}

export function namespaceOfBinding(binding: unknown): string | undefined {
  const namespace = text(fields(items(fields(binding).subjects)[0]).namespace);
  return isDnsLabel(namespace) ? namespace : undefined;
}
