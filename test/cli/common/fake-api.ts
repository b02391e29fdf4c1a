import { mock } from "node:test";
import { KubectlTransport } from "../../../src/cli/transport/kubectl-transport.ts";
import type { ApiRequest } from "../../../src/kubernetes/client/client.ts";
import type { ApiResponse } from "../../../src/kubernetes/client/response.ts";
import { ApiError } from "../../../src/setup/api-error.ts";
import { AS_TABLE, ObjectApi } from "../../../src/setup/object-api.ts";
import { fields, items } from "../../../src/text/json.ts";

/** An object, a status with its message, or the reason why the server does not answer. */
export type Reply = object | Refusal | string;

export class Refusal {
  readonly response: ApiResponse;

  constructor(status: number, message = "refused") {
    this.response = { status, body: { message } };
  }
}

export const FORBIDDEN = new Refusal(403, 'forbidden: User "developer" lacks a role');
export const NOT_FOUND = new Refusal(404, "not found");
export const ALLOWED = { status: { allowed: true } };

const COLLECTION = /\/v\d\w*(\/namespaces\/[^/]+)?\/\w+$/;

/** Answers the API requests of all commands in this process, in place of kubectl, until it is disposed of. */
export function interceptRequests(
  respond: (request: ApiRequest, context: string) => Promise<ApiResponse> | ApiResponse,
): Disposable {
  const method = mock.method(
    KubectlTransport.prototype,
    "request",
    async function (this: KubectlTransport, request: ApiRequest) {
      return respond(request, this.kubectl.context);
    },
  );
  return { [Symbol.dispose]: () => method.mock.restore() };
}

/** For example `east GET /api/v1/pods labelSelector=app=cart`. The path always ends with a space, and a body follows as JSON. */
export function requestLine({ method, path, query = {}, body }: ApiRequest, context: string): string {
  const parameters = Object.entries(query).map(([key, value]) => `${key}=${value}`);
  return [context, method, path, ...parameters, JSON.stringify(body)].join(" ");
}

/** Adds the `metadata` and `spec` that a test has left out of its objects. */
export function responseOf(reply: Reply): ApiResponse {
  if (typeof reply === "string") throw new ApiError("noAnswer", reply);
  if (reply instanceof Refusal) return reply.response;
  const complete = (object: unknown) => ({ metadata: {}, spec: {}, ...fields(object) });
  const body = "items" in reply ? { ...reply, items: items(reply.items).map(complete) } : reply;
  return { status: 200, body: JSON.parse(JSON.stringify(complete(body))) };
}

/** The reply of a cluster that has all namespaces and no other objects, and accepts each write. */
export function emptyReply({ method, path, accept }: ApiRequest): Reply {
  if (path === "/version") return { minor: "34", gitVersion: "v1.34.0" };
  if (COLLECTION.test(path)) return accept === AS_TABLE ? { kind: "Table" } : { items: [] };
  return method !== "GET" || /\/namespaces\/[^/]+$/.test(path) ? {} : NOT_FOUND;
}

/** A client for a cluster that has only these objects and lists, by the last part of their paths. */
export function apiWith(replies: Readonly<Record<string, Reply>>): ObjectApi {
  return new ObjectApi({
    request: async ({ path }) => responseOf(replies[path.split("/").at(-1)!] ?? NOT_FOUND),
    [Symbol.asyncDispose]: async () => {},
  });
}
