import assert from "node:assert/strict";
import { test } from "node:test";
import type { ApiRequest } from "../../../src/kubernetes/client/client.ts";
import type { ApiResponse } from "../../../src/kubernetes/client/response.ts";
import { CLUSTERSET_MEMBERS, SERVICE_EXPORTS, SERVICES } from "../../../src/kubernetes/objects/resources.ts";
import { ConcurrencyLimiter } from "../../../src/kubernetes/reconcile/concurrency-limiter.ts";
import { ObjectWriter } from "../../../src/kubernetes/reconcile/object-writer.ts";
import { readFailure, type WriteResult } from "../../../src/kubernetes/reconcile/write-result.ts";
import { DaemonError } from "../../../src/model/errors.ts";
import { VirtualClock } from "../../support/virtual-clock.ts";
import { ModelApi } from "../model-api.ts";

const cart = { metadata: { namespace: "shop", name: "cart", labels: { a: "b" } }, spec: { x: 1 } };
const observed = { uid: "u1", resourceVersion: "7" };

function createTestWriter(answer: (request: ApiRequest) => ApiResponse) {
  const api = new ModelApi();
  const requests: ApiRequest[] = [];
  const clock = new VirtualClock();
  const limiter = new ConcurrencyLimiter(8);
  const client = Object.assign(api, {
    request: async (request: ApiRequest) => {
      requests.push(request);
      return answer(request);
    },
  });
  return { writer: new ObjectWriter({ client, clock, limiter }), requests, clock, limiter, client };
}

function written(
  uid: string,
  resourceVersion: string,
  more: Readonly<Record<string, unknown>> = {},
): ApiResponse {
  return { status: 200, body: { metadata: { uid, resourceVersion, ...more } } };
}

interface SendCase {
  readonly title: string;
  readonly send: (writer: ObjectWriter) => Promise<WriteResult>;
  readonly request: Partial<ApiRequest>;
  readonly count: string;
}

const SENDS: readonly SendCase[] = [
  {
    title: "create sends a POST for the namespace",
    send: (writer) => writer.create(SERVICES, cart),
    request: {
      method: "POST",
      path: "/api/v1/namespaces/shop/services",
      query: { fieldManager: "causeway" },
      body: { ...cart, apiVersion: "v1", kind: "Service" },
    },
    count: "create services 200",
  },
  {
    title: "replace sends a PUT with the observed resource version",
    send: (writer) => writer.replace(SERVICES, cart, observed),
    request: {
      method: "PUT",
      path: "/api/v1/namespaces/shop/services/cart",
      body: { ...cart, metadata: { ...cart.metadata, ...observed }, apiVersion: "v1", kind: "Service" },
    },
    count: "update services 200",
  },
  {
    title: "replaceStatus sends a PUT for the subresource",
    send: (writer) =>
      writer.replaceStatus(CLUSTERSET_MEMBERS, { metadata: { name: "east" }, status: {} }, observed),
    request: {
      method: "PUT",
      path: "/apis/causeway.dev/v1alpha1/clustersetmembers/east/status",
      body: {
        metadata: { name: "east", ...observed },
        status: {},
        apiVersion: "causeway.dev/v1alpha1",
        kind: "ClusterSetMember",
      },
    },
    count: "update clustersetmembers.causeway.dev/status 200",
  },
  {
    title: "applyStatus sends a forced server-side apply in the API version in use",
    send: (writer) => writer.applyStatus(SERVICE_EXPORTS, { metadata: cart.metadata, status: {} }),
    request: {
      method: "PATCH",
      path: "/apis/multicluster.x-k8s.io/v1alpha1/namespaces/shop/serviceexports/cart/status",
      query: { fieldManager: "causeway", force: "true" },
      contentType: "application/apply-patch+yaml",
      body: {
        metadata: cart.metadata,
        status: {},
        apiVersion: "multicluster.x-k8s.io/v1alpha1",
        kind: "ServiceExport",
      },
    },
    count: "patch serviceexports.multicluster.x-k8s.io/status 200",
  },
  {
    title: "remove deletes only the observed object",
    send: (writer) => writer.remove(SERVICES, "shop/cart", observed),
    request: {
      method: "DELETE",
      path: "/api/v1/namespaces/shop/services/cart",
      body: { apiVersion: "v1", kind: "DeleteOptions", preconditions: observed },
    },
    count: "delete services 200",
  },
];
for (const { title, send, request, count } of SENDS) {
  test(`ObjectWriter.${title}`, async () => {
    const { writer, requests, client } = createTestWriter(() => written("u1", "8"));
    client.versions.use(SERVICE_EXPORTS, "v1alpha1");
    assert.equal((await send(writer)).kind, "written");
    for (const [field, value] of Object.entries(request)) {
      assert.deepEqual(requests[0]?.[field as keyof ApiRequest], value, field);
    }
    assert.deepEqual([...writer.counts], [[count, 1]]);
  });
}

const status = (code: number, reason: string, message: string, causes: readonly unknown[] = []) => ({
  status: code,
  body: { kind: "Status", status: "Failure", code, reason, message, details: { causes } },
});

interface FailureCase {
  readonly title: string;
  readonly response: ApiResponse;
  readonly result: Partial<Extract<WriteResult, { kind: "refused" }>> | Partial<WriteResult>;
}

const FAILURES: readonly FailureCase[] = [
  {
    title: "an outdated resource version",
    response: status(409, "Conflict", "modified"),
    result: { kind: "conflict", message: "modified" },
  },
  {
    title: "an existing object",
    response: status(409, "AlreadyExists", "exists"),
    result: { kind: "conflict" },
  },
  {
    title: "a missing object or namespace",
    response: status(404, "NotFound", "not found"),
    result: { kind: "gone" },
  },
  {
    title: "a namespace that is being deleted",
    response: status(403, "Forbidden", "is being terminated", [
      { reason: "NamespaceTerminating", field: "metadata.namespace" },
    ]),
    result: { kind: "refused", status: 403, reason: "Forbidden", terminal: true },
  },
  {
    title: "an exceeded quota",
    response: status(403, "Forbidden", "exceeded quota"),
    result: { kind: "refused", status: 403, message: "exceeded quota", terminal: false },
  },
  {
    title: "an invalid field",
    response: status(422, "Invalid", "no", [
      { reason: "FieldValueNotSupported", field: "spec.trafficDistribution" },
    ]),
    result: {
      kind: "refused",
      status: 422,
      reason: "Invalid",
      terminal: false,
      fields: ["spec.trafficDistribution"],
    },
  },
  {
    title: "a request too large",
    response: status(413, "RequestEntityTooLarge", "large"),
    result: { kind: "refused", status: 413 },
  },
  {
    title: "an exhausted ClusterIP range",
    response: status(500, "InternalError", "failed to allocate IP: range is full"),
    result: { kind: "refused", status: 500 },
  },
  {
    title: "an unreachable webhook",
    response: status(500, "InternalError", 'failed calling webhook "x"'),
    result: { kind: "refused", status: 500 },
  },
  {
    title: "a transient error of the server",
    response: status(500, "InternalError", "etcdserver: leader changed"),
    result: { kind: "unavailable" },
  },
  {
    title: "too many requests",
    response: { status: 429, body: {}, retryAfterMs: 3_000 },
    result: { kind: "unavailable", retryAfterMs: 3_000 },
  },
  {
    title: "a server that is shutting down",
    response: { status: 503, body: "down" },
    result: { kind: "unavailable", message: "down" },
  },
  {
    title: "expired credentials",
    response: status(401, "Unauthorized", "who"),
    result: { kind: "unavailable" },
  },
  {
    title: "an error without a message",
    response: { status: 418, body: undefined },
    result: { kind: "refused", reason: "HTTP418", message: "HTTP 418" },
  },
];
for (const { title, response, result } of FAILURES) {
  test(`readFailure recognizes ${title}`, () => {
    const found: Readonly<Record<string, unknown>> = { ...readFailure(response) };
    for (const [field, value] of Object.entries(result)) assert.deepEqual(found[field], value, field);
  });
}

test("ObjectWriter returns a missing response as a value, and counts it", async () => {
  const { writer } = createTestWriter(() => {
    throw new DaemonError("API_UNAVAILABLE", "no answer");
  });
  assert.deepEqual(await writer.create(SERVICES, cart), { kind: "unavailable", message: "no answer" });
  assert.deepEqual([...writer.counts], [["create services none", 1]]);
});

test("ObjectWriter throws errors that are bugs", async () => {
  const { writer } = createTestWriter(() => {
    throw new TypeError("bug");
  });
  await assert.rejects(writer.create(SERVICES, cart), TypeError);
});

test("ObjectWriter halves the concurrency after 429, and raises it after successful writes", async () => {
  let code = 429;
  const { writer, limiter } = createTestWriter(() => ({ status: code, body: {} }));
  await writer.create(SERVICES, cart);
  assert.equal(limiter.limit, 4);
  code = 201;
  for (let n = 0; n < 5; n += 1) await writer.create(SERVICES, cart);
  assert.equal(limiter.limit, 5);
});

const own = { uid: "u1", resourceVersion: "8" };
const CURRENT = [
  { title: "without the written object", observed: undefined, current: false },
  { title: "with an older resource version", observed: { uid: "u1", resourceVersion: "7" }, current: false },
  {
    title: "with an older object of the same name",
    observed: { uid: "u0", resourceVersion: "5" },
    current: false,
  },
  { title: "with the written object", observed: own, current: true },
  { title: "with a newer resource version", observed: { uid: "u1", resourceVersion: "10" }, current: true },
  {
    title: "with a newer object of the same name",
    observed: { uid: "u2", resourceVersion: "12" },
    current: true,
  },
];
for (const { title, observed: seen, current } of CURRENT) {
  test(`ObjectWriter.cacheHasOwnWrites is ${current} for a cache ${title}`, async () => {
    const { writer } = createTestWriter(() => written("u1", "8"));
    await writer.replace(SERVICES, cart, observed);
    assert.equal(writer.cacheHasOwnWrites(SERVICES, "shop/cart", seen), current);
    assert.equal(writer.cacheHasOwnWrites(SERVICES, "shop/orders", seen), true);
    assert.equal(writer.cacheHasOwnWrites(SERVICE_EXPORTS, "shop/cart", seen), true);
  });
}

const DELETIONS = [
  { title: "with a Status", body: { kind: "Status", details: { uid: "u1" } }, gone: true },
  { title: "with the object", body: { metadata: { uid: "u1", resourceVersion: "9" } }, gone: true },
  {
    title: "with an object that has a finalizer",
    body: { metadata: { uid: "u1", resourceVersion: "9", deletionTimestamp: "2026-01-01T00:00:00Z" } },
    gone: false,
  },
];
for (const { title, body, gone } of DELETIONS) {
  test(`ObjectWriter.remove returns ${gone ? "no object" : "the object"} for a response ${title}`, async () => {
    const { writer } = createTestWriter(() => ({ status: 200, body }));
    const result = await writer.remove(SERVICES, "shop/cart", observed);
    assert.deepEqual(result, { kind: "written", object: gone ? undefined : body });
    assert.equal(writer.cacheHasOwnWrites(SERVICES, "shop/cart", observed), false);
    assert.equal(
      writer.cacheHasOwnWrites(SERVICES, "shop/cart", gone ? undefined : { uid: "u1", resourceVersion: "9" }),
      true,
    );
  });
}

test("ObjectWriter.cacheHasOwnWrites is true for a new object with the name of a deleted one", async () => {
  const { writer } = createTestWriter(() => ({
    status: 200,
    body: { kind: "Status", details: { uid: "u1" } },
  }));
  await writer.remove(SERVICES, "shop/cart", observed);
  assert.equal(writer.cacheHasOwnWrites(SERVICES, "shop/cart", { uid: "u2", resourceVersion: "12" }), true);
});

test("ObjectWriter.cacheHasOwnWrites is true after 3 s, even if the cache does not show the write", async () => {
  const { writer, clock } = createTestWriter(() => written("u1", "8"));
  await writer.create(SERVICES, cart);
  await clock.advance(2_999);
  assert.equal(writer.cacheHasOwnWrites(SERVICES, "shop/cart", undefined), false);
  await clock.advance(1);
  assert.equal(writer.cacheHasOwnWrites(SERVICES, "shop/cart", undefined), true);
});

test("ObjectWriter.cacheHasOwnWrites ignores refused writes", async () => {
  const { writer } = createTestWriter(() => status(409, "Conflict", "modified"));
  await writer.replace(SERVICES, cart, observed);
  assert.equal(writer.cacheHasOwnWrites(SERVICES, "shop/cart", observed), true);
});
