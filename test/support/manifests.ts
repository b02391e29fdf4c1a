import { readFileSync } from "node:fs";
import { parseAllDocuments } from "yaml";
import type { CustomResourceDefinition } from "../../src/embedded-kubernetes/api/kinds/crd-types.ts";
import { customKind } from "../../src/embedded-kubernetes/api/kinds/custom.ts";
import type { JsonObject } from "../../src/embedded-kubernetes/api/objects.ts";
import { checkRules } from "../../src/embedded-kubernetes/api/schema/cel-rules.ts";
import { applyDefaults, prune } from "../../src/embedded-kubernetes/api/schema/prune.ts";
import { validateSchema } from "../../src/embedded-kubernetes/api/schema/validate.ts";
import { FieldErrors } from "../../src/embedded-kubernetes/api/validation/field-errors.ts";

export type Manifest = JsonObject & {
  readonly apiVersion: string;
  readonly kind: string;
  readonly metadata: {
    readonly name: string;
    readonly namespace?: string;
    readonly labels?: Readonly<Record<string, string>>;
    readonly annotations?: Readonly<Record<string, string>>;
  };
};

/** Parses a YAML stream as Kubernetes does: `0440` is octal, and times stay text. Empty documents are skipped. */
export function parseManifests(text: string): Manifest[] {
  const documents = parseAllDocuments(text, {
    version: "1.1",
    customTags: (tags) => tags.filter((tag) => typeof tag === "string" || !tag.tag.endsWith(":timestamp")),
  });
  return documents.flatMap((document) => {
    if (document.errors[0] !== undefined) throw document.errors[0];
    return (document.toJS() as Manifest | null) ?? [];
  });
}

export function readManifests(...files: readonly (string | URL)[]): Manifest[] {
  return files.flatMap((file) => parseManifests(readFileSync(file, "utf8")));
}

/**
 * Validates custom resources as `kubectl apply --validate=strict` does: unknown fields, schema and CEL rules. Webhooks do not run.
 * @param crds objects of other kinds in this list are ignored
 * @returns one line for each error. An object without a CRD is an error.
 */
export function validateAgainstCrds(objects: readonly Manifest[], crds: readonly Manifest[]): string[] {
  const kinds = crds
    .filter(({ kind }) => kind === "CustomResourceDefinition")
    .map((crd) => customKind(crd as unknown as CustomResourceDefinition));
  return objects.flatMap((object) => {
    const name = `${object.kind} ${object.metadata.name}`;
    const [group, version] = object.apiVersion.split("/");
    const schema = kinds
      .find((each) => each.group === group && each.kind === object.kind)
      ?.versions.find((each) => each.name === version)?.schema;
    if (schema === undefined) return `${name}: no CRD serves ${object.apiVersion}`;
    const { value, unknownFields } = prune(object, schema);
    const defaulted = applyDefaults(value, schema);
    const errors = new FieldErrors();
    validateSchema(defaulted, schema, "", errors);
    if (errors.isEmpty) checkRules(defaulted, schema, "", errors);
    return [
      ...unknownFields.map((field) => `${name}: unknown field ${field}`),
      ...errors.causes.map(({ field, message }) => `${name}: ${field}: ${message}`),
    ];
  });
}

/** Creates a CRD that accepts any fields, for a kind of another project. */
export function schemalessCrd(
  apiVersion: string,
  kind: string,
  plural: string,
  scope: "Namespaced" | "Cluster" = "Namespaced",
): Manifest {
  const [group = "", name = ""] = apiVersion.split("/");
  const schema = { openAPIV3Schema: { type: "object", "x-kubernetes-preserve-unknown-fields": true } };
  return {
    apiVersion: "apiextensions.k8s.io/v1",
    kind: "CustomResourceDefinition",
    metadata: { name: `${plural}.${group}` },
    spec: {
      group,
      scope,
      names: { kind, plural },
      versions: [{ name, served: true, storage: true, schema }],
    },
  };
}
