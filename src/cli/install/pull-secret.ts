import type { Document } from "yaml";
import { isDomain } from "../../config/setting-types.ts";
import { usageError } from "../../setup/usage-error.ts";
import { fields } from "../../text/json.ts";
import type { DaemonClient } from "../operate/daemon-client.ts";
import type { Session } from "../operate/session.ts";
import { findObject, type Installation } from "./installation.ts";

const NONE = "none";
/** The kubelet ignores a Secret of any other type. */
const TYPES: readonly string[] = ["kubernetes.io/dockerconfigjson", "kubernetes.io/dockercfg"];

/** @returns the names of the Secrets; undefined without the option */
export function parsePullSecret(name: string | undefined): readonly string[] | undefined {
  if (name === undefined) return undefined;
  if (isDomain(name)) return name === NONE ? [] : [name];
  throw usageError(`--pull-secret must be the name of a Secret, or ${NONE}: got ${JSON.stringify(name)}`);
}

/**
 * Requests only a table, so that the server does not send the credentials.
 * @returns lines that say why the kubelet could not use the Secret, and what to do; none if it can
 */
export async function findPullSecretFault(
  session: Session,
  { kubectl, context, namespace }: DaemonClient,
  name: string,
): Promise<readonly string[]> {
  const flags = ["--ignore-not-found", "--no-headers"];
  const [, type] = (await kubectl.run(["get", "secret", name, `--namespace=${namespace}`, ...flags])).split(
    /\s+/,
  );
  if (type !== undefined)
    return TYPES.includes(type) ? [] : [`Secret ${name} must have the type ${TYPES[0]}: got ${type}`];
  const hasNamespace = (await kubectl.run(["get", "namespace", namespace, ...flags])) !== "";
  const login = ["--docker-server=HOST", "--docker-username=USER", "--docker-password=TOKEN"];
  const commands = [
    ...(hasNamespace ? [] : [["create", "namespace", namespace]]),
    ["-n", namespace, "create", "secret", "docker-registry", name, ...login],
  ];
  return [
    `Namespace ${namespace} has no Secret ${name}. Create it first:`,
    ...commands.map((words) => `  ${session.suggestKubectl(context, ...words)}`),
  ];
}

/** @param names undefined keeps those of the installed Deployment, which server-side apply would otherwise remove */
export function setPullSecrets(
  deployment: Document,
  names: readonly string[] | undefined,
  found: Installation,
): void {
  const installed = findObject(found, "Deployment", String(deployment.getIn(["metadata", "name"])));
  const secrets = names?.map((name) => ({ name })) ?? fields(installed?.spec.template.spec).imagePullSecrets;
  if (Array.isArray(secrets) && secrets.length > 0)
    deployment.setIn(["spec", "template", "spec", "imagePullSecrets"], secrets);
}
