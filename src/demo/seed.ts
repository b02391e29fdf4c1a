import { cpSync, readdirSync, readFileSync } from "node:fs";
import { relative } from "node:path";
import { fileURLToPath } from "node:url";
import { parseAllDocuments } from "yaml";
import { NAMESPACES } from "../embedded-kubernetes/api/kinds/resources.ts";
import { configText, LAST_APPLIED } from "../embedded-kubernetes/api/merge/last-applied.ts";
import type { Draft, JsonObject } from "../embedded-kubernetes/api/objects.ts";
import type { Storage } from "../embedded-kubernetes/api/storage.ts";

export const DAEMON_NAMESPACE = "causeway-system";
const MANAGER = { manager: "kubectl-client-side-apply" };
const DEPLOY = fileURLToPath(new URL("../../deploy/", import.meta.url));

/** Creates the CRDs, or brings those of a kept state up to date: an older CRD would drop newer fields from objects. */
export function seedCrds(storage: Storage): void {
  for (const file of readdirSync(`${DEPLOY}crds`).filter((name) => name.endsWith(".yaml"))) {
    applyAll(storage, `crds/${file}`);
  }
}

/** Creates the daemon's namespace and RBAC objects. */
export function seedRbac(storage: Storage): void {
  applyAll(storage, "rbac.yaml");
}

/** Annotates the daemon's namespace, unless a user has deleted it. */
export function annotateNamespace(storage: Storage, annotations: Readonly<Record<string, string>>): void {
  const key = { name: DAEMON_NAMESPACE };
  if (storage.get(NAMESPACES, key) !== undefined)
    storage.patch(NAMESPACES, key, { metadata: { annotations } });
}

/** @param name of a file in deploy/examples, without extension */
export function seedExample(storage: Storage, name: string): void {
  applyAll(storage, `examples/${name}.yaml`);
}

/**
 * Returns the folder with the examples that users apply. In an installed package, the examples are first copied to the demo's
 * folder, so that their path is short.
 */
export function exampleFolder(demoFolder: string): string {
  const examples = `${DEPLOY}examples`;
  if (!relative(process.cwd(), examples).startsWith("..") && !examples.includes("/node_modules/"))
    return examples;
  const copy = `${demoFolder}/examples`;
  cpSync(examples, copy, { recursive: true });
  return copy;
}

function applyAll(storage: Storage, file: string): void {
  const objects = parsed.get(file) ?? readObjects(file);
  parsed.set(file, objects);
  for (const object of objects) {
    const kind = storage.resourceOf(object.apiVersion ?? "", object.kind ?? "");
    if (kind === undefined)
      throw new Error(`${file}: the API server does not have the kind ${object.apiVersion} ${object.kind}`);
    const { name = "", namespace } = object.metadata ?? {};
    const present = storage.get(kind.resource, { name, ...(namespace !== undefined && { namespace }) });
    const wanted = structuredClone(object);
    if (present === undefined) storage.create(kind.resource, wanted, MANAGER);
    else storage.update(kind.resource, wanted, MANAGER);
  }
}

/** Parsed objects by file. All clusters use the same files, and parsing takes half of a cluster's start time. */
const parsed = new Map<string, readonly Draft[]>();

function readObjects(file: string): readonly Draft[] {
  const documents = parseAllDocuments(readFileSync(DEPLOY + file, "utf8"));
  return documents
    .map((document) => document.toJS() as Draft | null)
    .filter((object) => object !== null)
    .map(withLastApplied);
}

/** Adds the last-applied annotation. Without it, `kubectl apply` warns when a user applies the file again. */
function withLastApplied(object: Draft): Draft {
  const config = { ...object, metadata: { annotations: {}, ...object.metadata } } as unknown as JsonObject;
  const annotations = { ...object.metadata?.annotations, [LAST_APPLIED]: configText(config) };
  return { ...object, metadata: { ...object.metadata, annotations } };
}
