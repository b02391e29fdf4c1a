import { badRequest } from "../errors.ts";
import { apiVersionOf } from "../kinds/definition.ts";
import type { JsonObject, KubeObject } from "../objects.ts";
import type { Served } from "../registry.ts";
import { COMMON_FIELDS } from "../schema/builtin.ts";
import { prune } from "../schema/prune.ts";
import { isObject } from "../schema/schema.ts";
import { validateSchema } from "../schema/validate.ts";
import { FieldErrors } from "../validation/field-errors.ts";

/** Items of these lists may have the same key, such as one port under two names. Only server-side apply refuses that. */
const MAY_REPEAT = /\.((containers|initContainers)\[\d+\]\.(ports|env)|imagePullSecrets)\[\d+\]$/;

export interface WriteContext {
  readonly manager: string;
  readonly dryRun: boolean;
  /** Treatment of unknown fields. */
  readonly fieldValidation: "Strict" | "Warn" | "Ignore";
  /** Subresource to record in managedFields, such as `scale`. Default: `status` for a write of the status, otherwise `""`. */
  readonly subresource?: string;
  /** Adds a Warning header to the response. */
  warn(text: string): void;
  /** Admission webhook: throws to reject the write. */
  admit?(): void;
}

/** Fields of metadata that the API server omits when they are empty. */
const COLLECTIONS = ["labels", "annotations", "finalizers", "ownerReferences"];

/**
 * Reads a request body as an object of a kind: removes unknown fields and checks the types of the others.
 * @throws StatusError BadRequest
 */
export function readBody(
  body: JsonObject,
  served: Served,
  context: WriteContext,
  isApplied = false,
): KubeObject {
  const { definition, version } = served;
  const { kind, custom } = definition;
  const apiVersion = apiVersionOf(definition.group, version.name);
  const typed: JsonObject = { apiVersion, kind, ...body };
  if (typed.apiVersion !== apiVersion || typed.kind !== kind)
    throw badRequest(
      `expected ${kind} in ${apiVersion}, got ${JSON.stringify([typed.kind, typed.apiVersion])}`,
    );
  const refuse = (why: string) =>
    badRequest(`${kind} in version "${version.name}" cannot be handled as a ${kind}: ${why}`);
  const { value, unknownFields } = prune(typed, version.schema);
  const problems = unknownFields.map((field) => `unknown field ${JSON.stringify(field)}`);
  if (problems.length > 0 && context.fieldValidation === "Strict")
    throw refuse(`strict decoding error: ${problems.join(", ")}`);
  if (context.fieldValidation === "Warn") for (const problem of problems) context.warn(problem);
  const errors = new FieldErrors();
  validateSchema(value, custom ? { type: "object", properties: COMMON_FIELDS } : version.schema, "", errors);
  const wrong = errors.causes.find(
    ({ reason, field }) => isApplied || reason !== "FieldValueDuplicate" || !MAY_REPEAT.test(field),
  );
  if (wrong) throw refuse(`${wrong.field}: ${wrong.message}`);
  return withMetadata(value);
}

/** Removes empty collections from the metadata. A missing name becomes `""`. */
function withMetadata(value: JsonObject): KubeObject {
  const entries = Object.entries(isObject(value.metadata) ? value.metadata : {}).filter(
    ([name, field]) => !COLLECTIONS.includes(name) || Object.keys(field ?? {}).length > 0,
  );
  return { ...value, metadata: { name: "", ...Object.fromEntries(entries) } } as JsonObject & KubeObject;
}
