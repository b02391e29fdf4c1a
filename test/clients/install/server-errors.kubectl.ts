/** What the commands make of a server's responses, through `kubectl proxy` and through its fallback. */
import assert from "node:assert/strict";
import { once } from "node:events";
import { mkdtempDisposableSync, writeFileSync } from "node:fs";
import { createServer, type Server } from "node:http";
import type { AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { dirname } from "node:path";
import { type TestContext, test } from "node:test";
import { expectCommand } from "../../cli/common/expect-command.ts";
import { ShellCommand } from "../../support/shell.ts";
import { findKubectl } from "../kubectl.ts";
import { refuseProxy, setVariable, wrapKubectl } from "../wrappers.ts";

process.env.PATH = `${dirname(await findKubectl())}:${process.env.PATH}`;

/** As with Rancher, the server's URL has a path. */
const PREFIX = "/k8s/clusters/c-1";

type Response = readonly [status: number, body: object];

/** Makes a server the current context. @param respond returns undefined to leave a request unanswered */
async function useServer(t: TestContext, respond: (url: string) => Response | undefined): Promise<Server> {
  const server = createServer(({ url = "" }, response) => {
    const [status, body] = url.startsWith(`${PREFIX}/api`) ? (respond(url) ?? []) : [404, {}];
    if (status) response.writeHead(status, { "content-type": "application/json" }).end(JSON.stringify(body));
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  const folder = mkdtempDisposableSync(`${tmpdir()}/causeway-server-`);
  t.after(() => {
    server.close();
    folder.remove();
  });
  const config = {
    clusters: [
      {
        name: "east",
        cluster: { server: `http://127.0.0.1:${(server.address() as AddressInfo).port}${PREFIX}` },
      },
    ],
    contexts: [{ name: "east", context: { cluster: "east" } }],
    "current-context": "east",
  };
  writeFileSync(`${folder.path}/config`, JSON.stringify(config));
  setVariable(t, "KUBECONFIG", `${folder.path}/config`);
  return server;
}

function failure(code: number, reason: string, message: string): Response {
  return [code, { apiVersion: "v1", kind: "Status", status: "Failure", code, reason, message }];
}

function forbidden(user: string): Response {
  return failure(403, "Forbidden", `it is forbidden: User "${user}" cannot get it`);
}

function asTenant(url: string): Response {
  if (!url.includes("/namespaces/shop")) return forbidden("developer");
  const cart = { metadata: { namespace: "shop", name: "cart" }, spec: {} };
  return [200, { items: url.includes("/services?") ? [cart] : [] }];
}

for (const [way, choose] of Object.entries({
  "with the proxy": () => {},
  "without the proxy": refuseProxy,
})) {
  test(`a tenant's status -n works ${way}, and names what it may not read`, async (t) => {
    choose(t);
    await useServer(t, asTenant);
    await expectCommand(
      "status -n shop",
      0,
      /^✓ east, namespace shop/,
      /you may not read ClusterRoleBinding/,
    );
  });

  test(`a missing CRD is no empty list ${way}`, async (t) => {
    choose(t);
    await useServer(t, (url) =>
      url.includes("/serviceimports") ? failure(404, "NotFound", "no such resource") : asTenant(url),
    );
    await expectCommand(
      "status -n shop",
      3,
      /Cannot list serviceimports in namespace shop: .*no such resource/,
    );
  });

  test(`a token that Rancher or Kubernetes refuses is reported as an expired login ${way}`, async (t) => {
    choose(t);
    let response: Response;
    await useServer(t, () => response);
    for (response of [forbidden("system:unauthenticated"), failure(401, "Unauthorized", "Unauthorized")])
      for (const line of ["status", "status -n shop"])
        await expectCommand(line, 3, /^\? east: [^:]*: log in again\n$/);
  });

  test(`an unreachable server is reported as such ${way}`, async (t) => {
    choose(t);
    await (await useServer(t, asTenant))[Symbol.asyncDispose]();
    assert.doesNotMatch(await expectCommand("status", 3, /connection .*refused/), /HTTP 500/);
  });
}

test("an expired login is also recognised in a response that is no Status", async (t) => {
  await useServer(t, () => [
    403,
    { Message: 'it is forbidden: User "system:unauthenticated" cannot get it' },
  ]);
  await expectCommand("status", 3, /log in again/);
});

test("a refused export points to the page that lets a team export", async (t) => {
  await useServer(t, asTenant);
  wrapKubectl(
    t,
    'case "$*" in *apply*) echo "Error from server (Forbidden): it is forbidden: User developer: not for you" >&2; exit 1 ;; esac',
  );
  await expectCommand("export shop/cart", 1, /not for you\n.*"Let a team export" in .* docs services/);
});

test("Ctrl-C ends a command whose server does not answer, and no new proxy repeats the request", async (t) => {
  const requests: string[] = [];
  const server = await useServer(t, (url) => void requests.push(url));
  using status = new ShellCommand("src/cli/causeway status --request-timeout=100s", { hasTerminal: true });
  await once(server, "request");
  await status.answer(/^/, "\x03");
  assert.equal(await status.ended(), 3);
  assert.equal(requests.length, 1);
});
