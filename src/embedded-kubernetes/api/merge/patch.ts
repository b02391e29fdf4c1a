import { applyPatch, type Operation } from "rfc6902";
import { badRequest } from "../errors.ts";
import type { Json, JsonObject, KubeObject } from "../objects.ts";
import { isObject, type Schema } from "../schema/schema.ts";
import { StatusError } from "../status-error.ts";
import { applyStrategicPatch } from "./strategic.ts";

export interface Patch {
  readonly kind: "json" | "merge" | "strategic";
  readonly body: Json;
}

/** @throws StatusError Invalid if a JSON patch does not fit the object, BadRequest for an invalid patch */
export function patchObject(object: KubeObject, { kind, body }: Patch, schema: Schema): JsonObject {
  const before = object as KubeObject & JsonObject;
  if (kind === "json") return applyJsonPatch(before, body);
  if (!isObject(body)) throw badRequest("error decoding patch: it must be a JSON object");
  return kind === "merge" ? applyMergePatch(before, body) : applyStrategicPatch(before, body, schema);
}

function applyJsonPatch(object: JsonObject, operations: Json): JsonObject {
  if (!Array.isArray(operations)) throw badRequest("error decoding patch: it must be a list of operations");
  const patched = structuredClone(object);
  const failed = applyPatch(patched, operations as unknown as Operation[]).find((error) => error !== null);
  if (failed) throw new StatusError(422, "Invalid", `the patch does not apply: ${failed.message}`, {});
  return patched;
}

/** JSON merge patch (RFC 7386). */
function applyMergePatch(target: Json | undefined, patch: JsonObject): JsonObject {
  const result = new Map(isObject(target) ? Object.entries(target) : []);
  for (const [name, value] of Object.entries(patch)) {
    if (value === null) result.delete(name);
    else result.set(name, isObject(value) ? applyMergePatch(result.get(name), value) : value);
  }
  return Object.fromEntries(result);
}
