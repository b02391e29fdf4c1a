import type { IncomingMessage } from "node:http";
import { parse as parseYaml } from "yaml";
import { PATCH_TYPES } from "../discovery/openapi.ts";
import { badRequest, methodNotAllowed, noSuchResource } from "../errors.ts";
import { resourceOf } from "../kinds/definition.ts";
import { type Patch, patchObject } from "../merge/patch.ts";
import type { Json, JsonObject, KubeObject, ObjectKey } from "../objects.ts";
import type { Served } from "../registry.ts";
import { ANY, isObject } from "../schema/schema.ts";
import { StatusError } from "../status-error.ts";
import type { DeleteOptions, Selection, Storage } from "../storage.ts";
import type { WriteContext } from "../write/read-body.ts";
import { scaleOf, scalePatch } from "../write/scale.ts";
import type { WriteScope } from "../write/server-fields.ts";
import { listPage } from "./list.ts";
import { readProtobuf } from "./protobuf.ts";
import type { Reply } from "./reply.ts";
import { formOf, shapeList, shapeObject } from "./representations.ts";
import type { ApiRequest, ResourceRequest } from "./request.ts";

const MAX_BODY_BYTES = 3 * 1024 * 1024;
const PROTOBUF = "application/vnd.kubernetes.protobuf";
const STRATEGIC = "application/strategic-merge-patch+json";
const PATCH_KINDS = new Map<string, Patch["kind"]>([
  ["application/json-patch+json", "json"],
  ["application/merge-patch+json", "merge"],
  [STRATEGIC, "strategic"],
]);

export interface Call {
  readonly api: Storage;
  readonly request: ApiRequest;
  readonly target: ResourceRequest;
  readonly warn: (text: string) => void;
  /** Admission webhook: throws to reject the write. */
  readonly admit?: () => void;
}

export function selectionOf({ target, request: { query } }: Call): Selection {
  const [labelSelector, fieldSelector] = ["labelSelector", "fieldSelector"].map(
    (name) => query.get(name) ?? undefined,
  );
  return { namespace: target.namespace, labelSelector, fieldSelector };
}

/** @throws StatusError NotFound if the server does not have the kind */
export function servedBy({ api, target }: Call): Served {
  const served = api.registry.served(target.group, target.version, target.plural);
  if (!served || (target.namespace !== undefined && !served.definition.namespaced)) throw noSuchResource();
  return served;
}

/** Responds to every request except watches. @throws StatusError */
export async function respondToResource(call: Call): Promise<Reply> {
  const { api, request, target } = call;
  const served = servedBy(call);
  const key: ObjectKey = { namespace: target.namespace, name: target.name ?? "" };
  const scope = scopeOf(target, served);
  if (target.subresource === "scale") return respondToScale(call, served, key);
  const reply = (code: number, object: KubeObject): Reply => {
    return { code, body: shapeObject(object, served, formOf(request, api.nowMs())) };
  };
  const { writer } = api;
  switch (target.verb) {
    case "get":
      return reply(200, api.read(served, key));
    case "create":
      return reply(201, writer.create(served, key.namespace, await bodyOf(request), contextOf(call)));
    case "update":
      return reply(200, writer.replace(served, key, await bodyOf(request), contextOf(call), scope));
    case "patch":
      return reply(200, writer.patch(served, key, await patchOf(request, served), contextOf(call), scope));
    case "apply": {
      const force = request.query.get("force") === "true";
      const { object, created } = writer.apply(
        served,
        key,
        await bodyOf(request),
        contextOf(call),
        scope,
        force,
      );
      return reply(created ? 201 : 200, object);
    }
    case "delete": {
      const { object, removed } = writer.delete(served, key, await deleteOptionsOf(request));
      if (!removed) return reply(200, object);
      const details = { name: object.metadata.name, kind: target.plural, uid: object.metadata.uid };
      return {
        code: 200,
        body: { kind: "Status", apiVersion: "v1", metadata: {}, status: "Success", details },
      };
    }
    default: {
      const { objects, meta } = listPage(api, served, selectionOf(call), request.query);
      if (target.verb === "deletecollection") {
        const options = await deleteOptionsOf(request);
        for (const { metadata } of objects) writer.delete(served, metadata, options);
      }
      return { code: 200, body: shapeList(objects, meta, served, formOf(request, api.nowMs())) };
    }
  }
}

function scopeOf({ subresource, verb }: ResourceRequest, { definition, version }: Served): WriteScope {
  if (subresource === undefined) return "";
  if (verb === "create" || verb === "delete") throw methodNotAllowed(resourceOf(definition), verb);
  if (subresource === "status" && version.hasStatus) return "status";
  if (subresource === "scale" && version.scale) return "";
  throw noSuchResource();
}

async function respondToScale(call: Call, served: Served, key: ObjectKey): Promise<Reply> {
  const { api, request, target } = call;
  const { scale: paths } = served.version;
  if (!paths) throw noSuchResource();
  const before = scaleOf(api.read(served, key), paths);
  if (target.verb === "get") return { code: 200, body: before };
  const scale =
    target.verb === "update"
      ? await bodyOf(request)
      : patchObject(before, await patchOf(request, served), ANY);
  const patch = { kind: "merge", body: scalePatch(scale, paths) } as const;
  const object = api.writer.patch(served, key, patch, { ...contextOf(call), subresource: "scale" }, "");
  return { code: 200, body: scaleOf(object, paths) };
}

function contextOf({ request, warn, admit }: Call): WriteContext {
  const { query, message } = request;
  const agent = (message.headers["user-agent"] ?? "").split("/")[0];
  const validation = query.get("fieldValidation");
  return {
    manager: query.get("fieldManager") || agent || "unknown",
    dryRun: query.get("dryRun") === "All",
    fieldValidation: validation === "Strict" || validation === "Ignore" ? validation : "Warn",
    warn,
    ...(admit ? { admit } : {}),
  };
}

async function deleteOptionsOf({ message, query }: ApiRequest): Promise<DeleteOptions> {
  const bytes = await readBytes(message);
  const body = bytes.length === 0 ? {} : (parse(bytes, message) as DeleteOptions & JsonObject);
  const grace = query.get("gracePeriodSeconds");
  const dryRun = query.get("dryRun") === "All" || body.dryRun !== undefined;
  return { ...(grace === null ? {} : { gracePeriodSeconds: Number(grace) }), ...body, dryRun };
}

async function bodyOf({ message }: ApiRequest): Promise<JsonObject> {
  const body = parse(await readBytes(message), message);
  if (isObject(body)) return body;
  throw badRequest("the body must be an object");
}

/** @throws StatusError UnsupportedMediaType */
async function patchOf({ message }: ApiRequest, { definition }: Served): Promise<Patch> {
  const kind = PATCH_KINDS.get(message.headers["content-type"]?.split(";")[0] ?? "");
  if (!kind || (kind === "strategic" && definition.custom))
    throw unsupported(definition.custom ? PATCH_TYPES : [...PATCH_TYPES, STRATEGIC]);
  return { kind, body: parse(await readBytes(message), message) };
}

/** @throws StatusError RequestEntityTooLarge */
async function readBytes(message: IncomingMessage): Promise<Buffer> {
  const chunks: Buffer[] = [];
  let bytes = 0;
  for await (const chunk of message as AsyncIterable<Buffer>) {
    bytes += chunk.length;
    if (bytes > MAX_BODY_BYTES)
      throw new StatusError(
        413,
        "RequestEntityTooLarge",
        `Request entity too large: limit is ${MAX_BODY_BYTES}`,
      );
    chunks.push(chunk);
  }
  return Buffer.concat(chunks);
}

/** @throws StatusError UnsupportedMediaType, BadRequest */
function parse(bytes: Buffer, { headers }: IncomingMessage): Json {
  const type = headers["content-type"] ?? "json";
  if (type === PROTOBUF) return readProtobuf(bytes);
  const text = bytes.toString();
  if (!/json|yaml/.test(type)) throw unsupported(["application/json", "application/yaml"]);
  try {
    return (type.includes("yaml") && !text.startsWith("{") ? parseYaml(text) : JSON.parse(text)) as Json;
  } catch (error) {
    throw badRequest(`error decoding the body: ${(error as Error).message}`);
  }
}

function unsupported(accepted: readonly string[]): StatusError {
  const message = `the body of the request was in an unknown format - accepted media types include: ${accepted.join(", ")}`;
  return new StatusError(415, "UnsupportedMediaType", message);
}
