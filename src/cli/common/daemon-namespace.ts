import { isDnsLabel } from "../../model/names.ts";
import { NAMESPACE } from "../../setup/deploy-files.ts";
import type { ObjectApi } from "../../setup/object-api.ts";
import type { KubeObject } from "../../setup/object-types.ts";
import { fields, items, text } from "../../text/json.ts";
import type { Kubectl } from "../kubectl.ts";

/** Every way to install Causeway creates this ClusterRoleBinding for the daemon's ServiceAccount. */
export function readBinding(api: ObjectApi): Promise<KubeObject | undefined> {
  return api.get("ClusterRoleBinding", "causeway");
}

/** @returns the default namespace if Causeway is not installed, or the user may not read the ClusterRoleBinding */
export async function findDaemonNamespace({ api }: Kubectl): Promise<string> {
  const binding = await api.unlessForbidden(readBinding(api), `the daemon is assumed to run in ${NAMESPACE}`);
  return namespaceOfBinding(binding) ?? NAMESPACE;
}

export function namespaceOfBinding(binding: unknown): string | undefined {
  const namespace = text(fields(items(fields(binding).subjects)[0]).namespace);
  return isDnsLabel(namespace) ? namespace : undefined;
}
