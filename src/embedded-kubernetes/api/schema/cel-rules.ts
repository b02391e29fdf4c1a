import { createRequire } from "node:module";
import { isDeepStrictEqual } from "node:util";
import type { CelInput } from "@bufbuild/cel";
import type { Json } from "../objects.ts";
import type { FieldErrors } from "../validation/field-errors.ts";
import { ANY, fieldSchema, isObject, itemBefore, type Schema } from "./schema.ts";

/** The CEL library needs 12 MB of memory, so it is loaded only when the first rule is evaluated. */
const require = createRequire(import.meta.url);
let library: ReturnType<typeof openLibrary> | undefined;

function openLibrary() {
  const { celEnv, isCelError, parse, plan } = require("@bufbuild/cel") as typeof import("@bufbuild/cel");
  const { strings } = require("@bufbuild/cel/ext") as typeof import("@bufbuild/cel/ext");
  const { timestampFromMs } = require("@bufbuild/protobuf/wkt") as typeof import("@bufbuild/protobuf/wkt");
  const environment = celEnv({ funcs: [...strings] });
  const compiled = new Map<string, ReturnType<typeof plan>>();
  const compile = (rule: string) => {
    const run = compiled.get(rule) ?? plan(environment, parse(rule));
    compiled.set(rule, run);
    return run;
  };
  return { compile, isCelError, timestampFromMs };
}

/**
 * Evaluates the rules in `x-kubernetes-validations` for a value that the schema accepts. Unchanged parts are skipped, and rules
 * with `oldSelf` apply only to updates.
 */
export function checkRules(value: Json, schema: Schema, path: string, errors: FieldErrors, old?: Json): void {
  if (value === null || (old !== undefined && isDeepStrictEqual(value, old))) return;
  for (const { rule, message = `failed rule: ${rule}` } of schema["x-kubernetes-validations"] ?? []) {
    if (old === undefined && /\boldSelf\b/.test(rule)) continue;
    library ??= openLibrary();
    const variables = { self: toCel(value, schema), oldSelf: toCel(old ?? null, schema) };
    const result = library.compile(rule)(variables);
    if (library.isCelError(result))
      errors.failedRule(path, undefined, `${result.message} evaluating rule: ${message}`);
    else if (result !== true) errors.failedRule(path, isScalar(value) ? value : undefined, message);
  }
  if (Array.isArray(value)) {
    value.forEach((item: Json, index) => {
      checkRules(item, schema.items ?? ANY, `${path}[${index}]`, errors, itemBefore(old, item, schema));
    });
  } else if (isObject(value)) {
    for (const [name, child] of Object.entries(value)) {
      const before = isObject(old) ? old[name] : undefined;
      checkRules(
        child,
        fieldSchema(schema, name) ?? ANY,
        path === "" ? name : `${path}.${name}`,
        errors,
        before,
      );
    }
  }
}

function isScalar(value: Json): boolean {
  return typeof value !== "object";
}

/** Converts JSON to CEL types by its schema: integers to `int`, times to `timestamp`. */
function toCel(value: Json, schema: Schema): CelInput {
  if (typeof value === "number")
    return Number.isInteger(value) && schema.type !== "number" ? BigInt(value) : value;
  if (typeof value === "string" && schema.format === "date-time" && library)
    return library.timestampFromMs(Date.parse(value));
  if (Array.isArray(value)) return value.map((item: Json) => toCel(item, schema.items ?? ANY));
  if (!isObject(value)) return value;
  const fields = Object.entries(value).map(([name, child]) => [
    name,
    toCel(child, fieldSchema(schema, name) ?? ANY),
  ]);
  return Object.fromEntries(fields);
}
