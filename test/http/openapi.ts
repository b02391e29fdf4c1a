import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { parse } from "yaml";
import type { Json } from "../../src/embedded-kubernetes/api/objects.ts";
import { isObject, type Schema } from "../../src/embedded-kubernetes/api/schema/schema.ts";

interface OpenApi {
  readonly paths: Record<string, { get: { responses: Record<string, Described> } }>;
}
interface Described {
  readonly content: Record<string, { readonly schema: Schema }>;
}

const REFERENCE = new URL("../../deploy/manual/reference/", import.meta.url);

/** Reads the document, and replaces each `$ref` with its target. */
export function readOpenApi(): OpenApi {
  const document = parse(readFileSync(new URL("openapi.yaml", REFERENCE), "utf8"));
  const resolved = JSON.stringify(document, (_key, value) => {
    if (value?.$ref === undefined) return value;
    const [, , kind, name] = value.$ref.split("/");
    return document.components[kind][name] ?? assert.fail(`${value.$ref} does not exist`);
  });
  return JSON.parse(resolved);
}

/** Unlike a JSON Schema validator, this also reports fields that the schema does not list. */
export function differences(
  value: Json,
  schema: Schema & { readonly oneOf?: readonly Schema[] },
  path: string,
): readonly string[] {
  if (schema.oneOf)
    return schema.oneOf.map((each) => differences(value, each, path)).sort((a, b) => a.length - b.length)[0]!;
  const type = Array.isArray(value) ? "array" : typeof value;
  const isInteger = schema.type === "integer" && Number.isInteger(value);
  if (value === null || (schema.type !== type && !isInteger) || schema.enum?.includes(value) === false)
    return [`${path} is ${JSON.stringify(value)}`];
  const { items = {}, properties, required = [] } = schema;
  if (Array.isArray(value)) return value.flatMap((item) => differences(item, items, `${path}[]`));
  if (!isObject(value) || properties === undefined) return [];
  return [
    ...required.filter((name) => !(name in value)).map((name) => `${path}.${name} is missing`),
    ...Object.entries(value).flatMap(([name, field]) =>
      properties[name]
        ? differences(field, properties[name], `${path}.${name}`)
        : `${path}.${name} is not described`,
    ),
  ];
}
