import { timingSafeEqual } from "node:crypto";
import type { IncomingMessage, ServerResponse } from "node:http";
import { EMBEDDED_VERSION_SUFFIX } from "../../../model/names.ts";
import type { Clock } from "../../../runtime/clock.ts";
import { discover } from "../discovery/discovery.ts";
import { OPENAPI_V2, openApi } from "../discovery/openapi.ts";
import { noSuchResource } from "../errors.ts";
import type { FaultInjector, RequestFault } from "../faults/fault-injector.ts";
import type { FaultEffect } from "../faults/faults.ts";
import type { Registry } from "../registry.ts";
import { StatusError, type StatusReason } from "../status-error.ts";
import type { Storage } from "../storage.ts";
import { failure, type Reply, send } from "./reply.ts";
import { formOf } from "./representations.ts";
import { type ApiRequest, readRequest } from "./request.ts";
import { type Call, respondToResource, selectionOf, servedBy } from "./resources.ts";
import { Watch, type WatchLimits } from "./watch.ts";

export interface HandlerParts {
  readonly api: Storage;
  readonly faults: FaultInjector;
  readonly token: string;
  readonly clock: Clock;
  readonly watchLimits: WatchLimits;
}

/** Paths without authentication. */
const PUBLIC = new Set(["/healthz", "/livez", "/readyz", "/version"]);
/** The server behaves like this version of Kubernetes. */
const VERSION = {
  major: "1",
  minor: "36",
  gitVersion: `v1.36.0${EMBEDDED_VERSION_SUFFIX}`,
  platform: `node/${process.version}`,
};
const REASONS: Readonly<Record<number, StatusReason>> = {
  403: "Forbidden",
  404: "NotFound",
  409: "Conflict",
  410: "Expired",
  429: "TooManyRequests",
  500: "InternalError",
  503: "ServiceUnavailable",
  504: "Timeout",
};

/** Responds to an HTTP request. Applies an injected fault, such as a delay, if one matches the request. Never rejects. */
export async function handle(
  message: IncomingMessage,
  response: ServerResponse,
  parts: HandlerParts,
): Promise<void> {
  const request = readRequest(message);
  if (!request) {
    response.writeHead(400).end();
    return;
  }
  const fault = parts.faults.findFor(request);
  if (fault && !(await delayOrDrop(fault, response, parts.clock))) return;
  const warnings = new Set<string>();
  const cutAfterBytes = fault?.effect.kind === "cut" ? fault.effect.afterBytes : undefined;
  try {
    const reply = await respond(request, response, parts, (text) => warnings.add(text), fault?.effect);
    if (reply) send(response, request, reply, [...warnings], cutAfterBytes);
  } catch (error) {
    if (response.headersSent || response.destroyed) response.destroy();
    else send(response, request, failure(error), [...warnings], cutAfterBytes);
  }
}

/** @returns whether to respond to the request */
async function delayOrDrop(
  { effect, lifted }: RequestFault,
  response: ServerResponse,
  clock: Clock,
): Promise<boolean> {
  if (effect.kind === "slow") await clock.sleep(effect.delayMs, lifted);
  if (effect.kind !== "drop" && effect.kind !== "stall") return true;
  if (effect.kind === "stall" && !lifted.aborted) {
    const { promise, resolve } = Promise.withResolvers<void>();
    lifted.addEventListener("abort", () => resolve(), { once: true });
    response.on("close", resolve);
    await promise;
  }
  response.destroy();
  return false;
}

async function respond(
  request: ApiRequest,
  response: ServerResponse,
  parts: HandlerParts,
  warn: (text: string) => void,
  effect: FaultEffect | undefined,
): Promise<Reply | undefined> {
  const { target, path } = request;
  if (!PUBLIC.has(path) && !isAdmin(request, parts.token))
    throw new StatusError(401, "Unauthorized", "Unauthorized");
  if (effect?.kind === "answer") throw createError(effect);
  if (target === undefined) return respondToPath(path, parts.api.registry);
  const admit = effect?.kind === "deny" ? { admit: createDenial(effect) } : {};
  const call: Call = { api: parts.api, request, target, warn, ...admit };
  if (target.verb !== "watch") return respondToResource(call);
  const watch = Watch.open({
    api: parts.api,
    served: servedBy(call),
    selection: selectionOf(call),
    query: request.query,
    form: formOf(request, parts.api.nowMs()),
    clock: parts.clock,
    limits: parts.watchLimits,
    response,
    ...(effect?.kind === "cut" ? { cutAfterBytes: effect.afterBytes } : {}),
  });
  parts.faults.track(watch, request);
  return undefined;
}

function respondToPath(path: string, registry: Registry): Reply {
  if (path === "/version") return { code: 200, body: VERSION };
  if (PUBLIC.has(path)) return { code: 200, body: "ok" };
  if (path === "/openapi/v2") return OPENAPI_V2;
  const body = path.startsWith("/openapi/v3") ? openApi(path, registry) : discover(path, registry);
  if (!body) throw noSuchResource();
  return { code: 200, body };
}

function isAdmin({ message }: ApiRequest, token: string): boolean {
  const given = Buffer.from(message.headers.authorization ?? "");
  const expected = Buffer.from(`Bearer ${token}`);
  return given.length === expected.length && timingSafeEqual(given, expected);
}

function createError(effect: Extract<FaultEffect, { kind: "answer" }>): StatusError {
  const { code, message = `the server answers ${code}`, retryAfterSeconds } = effect;
  const details = retryAfterSeconds === undefined ? undefined : { retryAfterSeconds };
  return new StatusError(code, REASONS[code], message, details);
}

function createDenial({ webhook, message }: Extract<FaultEffect, { kind: "deny" }>): () => never {
  return () => {
    const text = `admission webhook ${JSON.stringify(webhook)} denied the request: ${message}`;
    throw new StatusError(403, "Forbidden", text);
  };
}
