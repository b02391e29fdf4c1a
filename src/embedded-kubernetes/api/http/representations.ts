import { apiVersionOf } from "../kinds/definition.ts";
import { type Json, type JsonObject, type KubeObject, omit } from "../objects.ts";
import type { Served } from "../registry.ts";
import type { ApiRequest } from "./request.ts";

/** Representation of objects that a client requests: complete, as a table, or only the metadata. */
export interface Form {
  readonly shape: "object" | "table" | "metadata";
  /** Part of each object that a table includes. */
  readonly include: "None" | "Metadata" | "Object";
  /** Wall clock, for the column Age. */
  readonly nowMs: number;
}

export interface ListMeta {
  readonly resourceVersion: string;
  readonly continue?: string;
  readonly remainingItemCount?: number;
}

const META = "meta.k8s.io/v1";

/** Chooses the first supported form of the Accept header. All clients accept plain JSON. */
export function formOf({ message, query }: ApiRequest, nowMs: number): Form {
  const ranges = (message.headers.accept ?? "").split(",").filter((range) => range.includes("json"));
  const requested = /;as=(Table|PartialObjectMetadata)/.exec(
    ranges.find((range) => !range.includes("v1beta1")) ?? "",
  );
  const include = query.get("includeObject");
  return {
    shape: requested === null ? "object" : requested[1] === "Table" ? "table" : "metadata",
    include: include === "None" || include === "Object" ? include : "Metadata",
    nowMs,
  };
}

/** @param hasColumns whether a table includes its column definitions, which a watch sends once */
export function shapeObject(object: KubeObject, served: Served, form: Form, hasColumns = true): JsonObject {
  const { resourceVersion } = object.metadata;
  if (form.shape === "table") return tableOf([object], { resourceVersion }, served, form, hasColumns);
  return form.shape === "metadata" ? metadataOf(object) : (object as KubeObject & JsonObject);
}

export function shapeList(
  objects: readonly KubeObject[],
  meta: ListMeta,
  served: Served,
  form: Form,
): JsonObject {
  if (form.shape === "table") return tableOf(objects, meta, served, form, true);
  const { definition, version } = served;
  const metadata = meta as JsonObject & ListMeta;
  return form.shape === "metadata"
    ? { kind: "PartialObjectMetadataList", apiVersion: META, metadata, items: objects.map(metadataOf) }
    : {
        kind: `${definition.kind}List`,
        apiVersion: apiVersionOf(definition.group, version.name),
        metadata,
        items: definition.custom
          ? (objects as readonly (KubeObject & JsonObject)[])
          : objects.map(withoutKind),
      };
}

/** Items of built-in kinds do not repeat the kind of the list. */
function withoutKind(object: KubeObject): JsonObject {
  return omit(object as JsonObject & KubeObject, "apiVersion", "kind");
}

function metadataOf({ metadata }: KubeObject): JsonObject {
  return { kind: "PartialObjectMetadata", apiVersion: META, metadata: metadata as Json & typeof metadata };
}

function tableOf(
  objects: readonly KubeObject[],
  meta: ListMeta,
  { version }: Served,
  { include, nowMs }: Form,
  hasColumns: boolean,
): JsonObject {
  const columnDefinitions = version.columns.map(({ name, type, priority }) => {
    return { name, type, priority, format: name === "Name" ? "name" : "", description: "" };
  });
  const rows = objects.map((object) => ({
    cells: version.columns.map((column) => column.cell(object, nowMs)),
    object:
      include === "Object"
        ? (object as KubeObject & JsonObject)
        : include === "None"
          ? null
          : metadataOf(object),
  }));
  const metadata = meta as JsonObject & ListMeta;
  return {
    kind: "Table",
    apiVersion: META,
    metadata,
    columnDefinitions: hasColumns ? columnDefinitions : null,
    rows,
  };
}
