import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer, type ServerResponse } from "node:http";
import { type TestContext, test } from "node:test";
import { Kubectl } from "../../../src/cli/kubectl.ts";
import { KubectlTransport } from "../../../src/cli/transport/kubectl-transport.ts";
import type { ApiRequest } from "../../../src/kubernetes/client/client.ts";
import { HANGS_AFTER_MS } from "../../support/until.ts";

type Reply = (response: ServerResponse) => void;

const path = "/api/v1/namespaces/shop/configmaps/cart";
const GET: ApiRequest = { method: "GET", path };
const CUT: Reply = (response) => response.destroy();

function status(code: number, headers: Record<string, string> = {}): Reply {
  return (response) => response.writeHead(code, { "audit-id": "1", ...headers }).end("{}");
}

/** A transport that has logged in. A server in place of `kubectl proxy` gives these replies in turn, and then the status 200. */
async function connect(t: TestContext, ...replies: readonly Reply[]) {
  const waiting = [status(200), ...replies];
  const received: string[] = [];
  const kubectl = new Kubectl("east");
  t.mock.method(
    kubectl,
    "serve",
    async (_args: unknown, _listening: unknown, { folder }: { folder: string }) => {
      const server = createServer((request, response) => {
        received.push(request.method!);
        request.resume().on("end", () => (waiting.shift() ?? status(200))(response));
      });
      await once(server.listen(`${folder}/api`), "listening");
      return {
        process: { isRunning: true, loginOutput: "", endPrompt() {}, [Symbol.dispose]: () => server.close() },
      };
    },
  );
  const transport = new KubectlTransport(kubectl, HANGS_AFTER_MS);
  t.after(() => transport[Symbol.asyncDispose]());
  await transport.request(GET);
  received.length = 0;
  return { transport, received };
}

const REPEATABLE: Readonly<Record<string, ApiRequest>> = {
  "a read": GET,
  "a deletion": { method: "DELETE", path },
  "a merge patch": { method: "PATCH", path, contentType: "application/merge-patch+json", body: { data: {} } },
};

const ONLY_ONCE: Readonly<Record<string, ApiRequest>> = {
  "a creation": { method: "POST", path, body: { data: {} } },
  "a JSON patch": {
    method: "PATCH",
    path,
    contentType: "application/json-patch+json",
    body: [{ op: "remove", path: "/metadata/finalizers/0" }],
  },
};

for (const [name, request] of Object.entries(REPEATABLE))
  test(`KubectlTransport repeats ${name} whose answer is lost, but only once`, async (t) => {
    const { transport, received } = await connect(t, CUT, status(200), CUT, CUT);
    assert.equal((await transport.request(request)).status, 200);
    await assert.rejects(transport.request(request), /kubectl proxy/);
    assert.equal(received.length, 4);
  });

for (const [name, request] of Object.entries(ONLY_ONCE)) {
  test(`KubectlTransport does not repeat ${name} whose answer is lost, because the server may have applied it`, async (t) => {
    const { transport, received } = await connect(t, CUT);
    await assert.rejects(transport.request(request), /kubectl proxy/);
    assert.deepEqual(received, [request.method]);
  });

  test(`KubectlTransport repeats ${name} that was refused for its login, with a new proxy`, async (t) => {
    const { transport, received } = await connect(t, status(401));
    assert.equal((await transport.request(request)).status, 200);
    assert.equal(received.length, 2);
  });
}

test("KubectlTransport repeats a request ten times after Retry-After, and not after another error of the server", async (t) => {
  const later = { "retry-after": "0" };
  const throttled = Array.from({ length: 11 }, () => status(429, later));
  const { transport, received } = await connect(
    t,
    status(503, later),
    status(500),
    status(409, later),
    ...throttled,
  );
  for (const [code, count] of [
    [500, 2],
    [409, 1],
    [429, 11],
  ])
    assert.deepEqual([(await transport.request(GET)).status, received.splice(0).length], [code, count]);
});

test("KubectlTransport starts no proxy after the command has ended", async (t) => {
  const { transport } = await connect(t);
  await transport[Symbol.asyncDispose]();
  await assert.rejects(transport.request(GET), /The command has ended/);
});
