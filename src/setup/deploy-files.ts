import { readdirSync, readFileSync } from "node:fs";
import { fileURLToPath } from "node:url";
import { parseAllDocuments } from "yaml";
import type { KubeObject } from "./object-types.ts";
import { usageError } from "./usage-error.ts";

/** Folder with the manifests: `deploy/` in the Git repository or in the npm package. */
export const DEPLOY_FOLDER = fileURLToPath(new URL("../../deploy/", import.meta.url));

/** The default namespace of the daemon. */
export const NAMESPACE = "causeway-system";

export const CRD_FILES: readonly string[] = readdirSync(`${DEPLOY_FOLDER}crds`)
  .sort()
  .map((name) => `crds/${name}`);

/** The manifests of an installation, in the order in which they are applied. */
export const INSTALL_FILES: readonly string[] = [
  ...CRD_FILES,
  "rbac.yaml",
  "replicas.yaml",
  "dns/service.yaml",
  "daemon.yaml",
  "certificate-controller.yaml",
];

/** Not part of {@link INSTALL_FILES}, because it needs Kubernetes 1.30, and an upgrade must not add it. */
export const ADMISSION_POLICY_FILE = "components/admission-policy/admission-policy.yaml";

export const NODE_AGENT_FILE = "components/node-agent/node-agent.yaml";

export const WITNESSES_FILE = "components/witnesses/witnesses.yaml";

/** Only the user applies this file: policies add up, so it could widen those that the user has written. */
export const NETWORK_POLICIES_FILE = "components/network-policies/network-policies.yaml";

/**
 * @param image replaces the image of all containers
 * @param namespace replaces the daemon's default namespace
 */
export function readDeployFile(name: string, image?: string, namespace = NAMESPACE): string {
  const original = readFileSync(`${DEPLOY_FOLDER}${name}`, "utf8");
  // The quotes keep a namespace such as 123 or "no" a text.
  const text =
    namespace === NAMESPACE
      ? original
      : original
          .replaceAll(`: ${NAMESPACE}`, `: "${namespace}"`)
          .replaceAll(`:${NAMESPACE}:`, `:${namespace}:`);
  const checked = checkImage("--image", image);
  return checked === undefined ? text : text.replaceAll(/(?<=^ +image: )\S+$/gm, checked);
}

/** @returns the image, if it is a valid name */
export function checkImage(flag: string, image: string | undefined): string | undefined {
  if (image === undefined || /^\w[\w.:/@-]*\w$/.test(image)) return image;
  throw usageError(
    `${flag} must be a name such as registry.example/causeway:1.0.0: got ${JSON.stringify(image)}`,
  );
}

/** The image of this release. Undefined in a clone, whose manifests name no registry. */
export function releasedImage(): string | undefined {
  return /^ +image: (?!REGISTRY)(\S+)$/m.exec(readDeployFile("daemon.yaml"))?.[1];
}

export function readManifests(name: string, image?: string, namespace?: string): readonly KubeObject[] {
  // kubectl reads YAML 1.1, in which the file mode 0440 is an octal number.
  return parseAllDocuments(readDeployFile(name, image, namespace), { version: "1.1" }).map(
    (each) => each.toJS() as KubeObject,
  );
}
