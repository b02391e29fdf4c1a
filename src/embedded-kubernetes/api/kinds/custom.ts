import { JSONPath } from "jsonpath-plus";
import type { Json, KubeObject } from "../objects.ts";
import { COMMON_FIELDS } from "../schema/builtin.ts";
import type { Schema } from "../schema/schema.ts";
import { AGE, ageText, NAME } from "./columns.ts";
import type { CrdColumn, CrdVersion, CustomResourceDefinition } from "./crd-types.ts";
import type { Column, KindDefinition, KindVersion, ScalePaths } from "./definition.ts";

/** @param crd a valid definition */
export function customKind(crd: CustomResourceDefinition): KindDefinition {
  const { group, names, scope, versions } = crd.spec;
  const read = versions.map((version) => ({ version, kind: readVersion(version) }));
  const storage = read.find(({ version }) => version.storage)?.kind;
  if (!storage) throw new Error(`No storage version in ${crd.metadata.name}`);
  return {
    group,
    kind: names.kind,
    plural: names.plural,
    singular: names.singular || names.kind.toLowerCase(),
    shortNames: names.shortNames ?? [],
    categories: names.categories ?? [],
    namespaced: scope === "Namespaced",
    hasGeneration: true,
    versions: read
      .filter(({ version }) => version.served)
      .map(({ kind }) => kind)
      .sort((a, b) => rankOf(b.name) - rankOf(a.name)),
    storage,
    rules: {},
    custom: { uid: crd.metadata.uid, terminating: crd.metadata.deletionTimestamp !== undefined },
  };
}

function readVersion({ name, schema, subresources, additionalPrinterColumns }: CrdVersion): KindVersion {
  const scale = scaleOf(subresources?.scale);
  return {
    name,
    schema: withCommonFields(schema?.openAPIV3Schema ?? {}),
    columns: additionalPrinterColumns?.length
      ? [NAME, ...additionalPrinterColumns.map(columnOf)]
      : [NAME, AGE],
    hasStatus: subresources?.status !== undefined,
    ...(scale ? { scale } : {}),
  };
}

/** Adds apiVersion, kind and metadata to the schema. Of the CRD's own rules for metadata, only the rule for `name` is kept. */
function withCommonFields(schema: Schema): Schema {
  const name = schema.properties?.metadata?.properties?.name;
  const { metadata } = COMMON_FIELDS;
  const bounded = name ? { ...metadata, properties: { ...metadata.properties, name } } : metadata;
  return {
    ...schema,
    type: "object",
    properties: { ...COMMON_FIELDS, ...schema.properties, metadata: bounded },
  };
}

function scaleOf(scale: NonNullable<CrdVersion["subresources"]>["scale"]): ScalePaths | undefined {
  const path = (text: string) => text.replace(/^\./, "");
  return (
    scale && {
      specReplicas: path(scale.specReplicasPath),
      statusReplicas: path(scale.statusReplicasPath),
      ...(scale.labelSelectorPath ? { labelSelector: path(scale.labelSelectorPath) } : {}),
    }
  );
}

function columnOf({ name, type, priority = 0, jsonPath }: CrdColumn): Column {
  return { name, type, priority, cell: (object, nowMs) => cellOf(object, jsonPath, type, nowMs) };
}

function cellOf(json: KubeObject, jsonPath: string, type: CrdColumn["type"], nowMs: number): Json {
  const [value] = JSONPath({ json, path: `$${jsonPath}`, eval: "safe" }) as Json[];
  if (value === undefined) return null;
  if (type === "date") return typeof value === "string" ? ageText(value, nowMs) : "<invalid>";
  return type === "string" && typeof value !== "string" ? JSON.stringify(value) : value;
}

/** Orders versions: v2, v1, v1beta2, v1beta1, v1alpha1 (Kubernetes, "Version priority"). */
export function rankOf(version: string): number {
  const [, major = "0", stability, minor = "0"] = /^v(\d+)(?:(alpha|beta)(\d+))?$/.exec(version) ?? [];
  const level = stability === undefined ? 2 : stability === "beta" ? 1 : 0;
  return level * 1e6 + Number(major) * 1e3 + Number(minor);
}
