import { createHash } from "node:crypto";
import { apiVersionOf, type KindDefinition, type KindVersion } from "../kinds/definition.ts";
import type { JsonObject } from "../objects.ts";
import type { Registry } from "../registry.ts";

const ROOT = "/openapi/v3";
/**
 * The patches that every kind accepts. The documents omit strategic merge patches, because kubectl uses its own schemas of built-in
 * kinds for them.
 */
export const PATCH_TYPES: readonly string[] = [
  "application/json-patch+json",
  "application/merge-patch+json",
  "application/apply-patch+yaml",
];

/** An empty OpenAPI v2 document in protobuf, which kubectl requests for kinds that are not in v3. */
export const OPENAPI_V2 = {
  code: 200,
  body: "\n\x032.0\x12\x10\n\nKubernetes\x12\x02v1B\x00",
  headers: { "content-type": "application/com.github.proto-openapi.spec.v2.v1.0+protobuf" },
};

/**
 * Returns the OpenAPI v3 document for a path. Each group and version has one document (KEP-2896). kubectl uses the schemas for
 * `explain`, and the patch operation to find out whether the server validates fields.
 */
export function openApi(path: string, registry: Registry): JsonObject | undefined {
  const documents = new Map<string, [KindDefinition, KindVersion][]>();
  for (const kind of registry.kinds()) {
    for (const version of kind.versions) {
      const place = rootOf(kind, version).slice(1);
      documents.set(place, [...(documents.get(place) ?? []), [kind, version]]);
    }
  }
  if (path !== ROOT) {
    const kinds = documents.get(path.slice(ROOT.length + 1));
    return kinds && documentOf(kinds);
  }
  const paths = [...documents].map(([place, kinds]) => {
    const hash = createHash("sha256")
      .update(JSON.stringify(documentOf(kinds)))
      .digest("hex");
    return [place, { serverRelativeURL: `${ROOT}/${place}?hash=${hash}` }] as const;
  });
  return { paths: Object.fromEntries(paths) };
}

function rootOf({ group }: KindDefinition, { name }: KindVersion): string {
  return `${group === "" ? "/api" : "/apis"}/${apiVersionOf(group, name)}`;
}

function documentOf(kinds: readonly (readonly [KindDefinition, KindVersion])[]): JsonObject {
  const schemas = kinds.map(([kind, version]) => {
    const id = { "x-kubernetes-group-version-kind": [idOf(kind, version)] };
    return [componentOf(kind, version), { ...(version.schema as JsonObject), ...id }] as const;
  });
  return {
    openapi: "3.0.0",
    info: { title: "Kubernetes", version: "v1" },
    paths: Object.fromEntries(
      kinds.map(([kind, version]) => [pathOf(kind, version), operationsOf(kind, version)]),
    ),
    components: { schemas: Object.fromEntries(schemas) },
  };
}

function idOf({ group, kind }: KindDefinition, { name }: KindVersion): JsonObject {
  return { group, version: name, kind };
}

/** Returns the name of a schema, such as `io.x-k8s.multicluster.v1beta1.ServiceExport`. */
function componentOf({ group, kind }: KindDefinition, { name }: KindVersion): string {
  return [...group.split(".").reverse(), name, kind].filter((part) => part !== "").join(".");
}

function pathOf(kind: KindDefinition, version: KindVersion): string {
  return `${rootOf(kind, version)}/${kind.namespaced ? "namespaces/{namespace}/" : ""}${kind.plural}/{name}`;
}

function operationsOf(kind: KindDefinition, version: KindVersion): JsonObject {
  const id = { "x-kubernetes-group-version-kind": idOf(kind, version) };
  const schema = { $ref: `#/components/schemas/${componentOf(kind, version)}` };
  const responses = { "200": { description: "OK", content: { "application/json": { schema } } } };
  const parameters = ["dryRun", "fieldValidation"].map((name) => ({
    name,
    in: "query",
    schema: { type: "string" },
  }));
  const content = Object.fromEntries(PATCH_TYPES.map((type) => [type, { schema: { type: "object" } }]));
  return {
    get: { ...id, "x-kubernetes-action": "get", responses },
    patch: { ...id, "x-kubernetes-action": "patch", parameters, requestBody: { content }, responses },
  };
}
