import type { Document } from "yaml";
import { isDomain } from "../../../config/setting-types.ts";
import { ignoreNotFound } from "../../../setup/api-error.ts";
import type { ObjectApi } from "../../../setup/object-api.ts";
import type { Deployment } from "../../../setup/object-types.ts";
import { usageError } from "../../../setup/usage-error.ts";
import { fields, items, textOrNone } from "../../../text/json.ts";
import type { DaemonClient } from "../../common/daemon-client.ts";
import type { Session } from "../../common/session.ts";
import { parseList } from "../../options.ts";
import { findAnyDeployment, findObject, type Installation } from "../installation.ts";

const NONE = "none";
/** `uninstall` saves the names of the daemon's pull secrets in this annotation of ConfigMap causeway, for the next `install`. */
const SAVED_ANNOTATION = "install.causeway.dev/pull-secrets";
/** The kubelet ignores a Secret of any other type. */
const TYPES: readonly string[] = ["kubernetes.io/dockerconfigjson", "kubernetes.io/dockercfg"];

/** @returns the names of the Secrets; undefined without the option */
export function parsePullSecret(name: string | undefined): readonly string[] | undefined {
  if (name === undefined) return undefined;
  if (isDomain(name)) return name === NONE ? [] : [name];
  throw usageError(`--pull-secret must be the name of a Secret, or ${NONE}: got ${JSON.stringify(name)}`);
}

/** @returns lines that say why the kubelet could not use the Secret, and what to do; none if it can */
export async function findPullSecretFault(
  session: Session,
  { kubectl, context, namespace }: Pick<DaemonClient, "kubectl" | "context" | "namespace">,
  name: string,
): Promise<readonly string[]> {
  const type = await kubectl.api.getSecretType(name, namespace);
  if (type !== undefined)
    return TYPES.includes(type) ? [] : [`Secret ${name} must have the type ${TYPES[0]}: got ${type}`];
  const hasNamespace = (await kubectl.api.get("Namespace", namespace)) !== undefined;
  const commands = [
    ...(hasNamespace ? [] : [["create", "namespace", namespace]]),
    createSecretWords(namespace, name),
  ];
  return [
    `Namespace ${namespace} has no Secret ${name}. Create it first:`,
    ...commands.map((words) => `  ${session.suggestKubectl(context, ...words)}`),
  ];
}

/** Returns the pull secrets of an installed Deployment, or of the other one, or else those that `uninstall` has saved. */
export function findPullSecrets(deployment: string, found: Installation): readonly string[] {
  const installed = findObject(found, "Deployment", deployment) ?? findAnyDeployment(found);
  const saved = findObject(found, "ConfigMap", "causeway")?.metadata.annotations?.[SAVED_ANNOTATION];
  return installed ? pullSecretsOf(installed.spec.template.spec) : parseList(saved);
}

export function setPullSecrets(workload: Document, names: readonly string[]): void {
  const secrets = names.map((name) => ({ name }));
  if (secrets.length > 0) workload.setIn(["spec", "template", "spec", "imagePullSecrets"], secrets);
}

/** Removes the pull secrets that were added by other means than `install`, which server-side apply keeps. */
export async function removePullSecrets(
  { kubectl, namespace }: DaemonClient,
  found: Installation,
): Promise<void> {
  for (const name of ["causeway", "causeway-certificate"])
    if (pullSecretsOf(findObject(found, "Deployment", name)?.spec.template.spec).length > 0)
      await kubectl.api.patch(
        "Deployment",
        { name, namespace },
        {
          spec: { template: { spec: { imagePullSecrets: null } } },
        },
      );
}

export async function savePullSecrets(
  api: ObjectApi,
  namespace: string,
  { spec }: Deployment,
): Promise<void> {
  const metadata = {
    annotations: { [SAVED_ANNOTATION]: pullSecretsOf(spec.template.spec).join(",") || null },
  };
  await api.patch("ConfigMap", { name: "causeway", namespace }, { metadata }).catch(ignoreNotFound);
}

/** @param holder the spec of a pod, or a ServiceAccount */
export function pullSecretsOf(holder: unknown): readonly string[] {
  return items(fields(holder).imagePullSecrets).flatMap((each) => textOrNone(fields(each).name) ?? []);
}

/** The arguments with which kubectl creates a pull secret. */
export function createSecretWords(namespace: string, name: string): readonly string[] {
  const login = ["--docker-server=HOST", "--docker-username=USER", "--docker-password=TOKEN"];
  return ["-n", namespace, "create", "secret", "docker-registry", name, ...login];
}
