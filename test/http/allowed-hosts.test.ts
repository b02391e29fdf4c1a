import assert from "node:assert/strict";
import { test } from "node:test";
import { isAllowedHost } from "../../src/http/allowed-hosts.ts";
import { serveHttp } from "../../src/http/server.ts";
import { httpGet } from "../../src/runtime/http-get.ts";
import { ANY_PORT, sources } from "./sources.ts";

test("the routes that list services refuse a public name at a loopback address; probes and metrics accept it", async () => {
  const options = { probes: ANY_PORT, status: ANY_PORT, allowedHosts: ["causeway.example"] };
  await using server = await serveHttp({ ...options, sources: sources() });
  const get = (path: string, host: string) =>
    httpGet(`http://127.0.0.1:${server.status.port}${path}`, new AbortController().signal, { host });
  for (const path of ["/status", "/explain/shop/cart", "/whatif?without=west", "/trace/shop/cart"]) {
    const { status, body } = await get(path, "rebind.example:8310");
    assert.equal(status, 403, path);
    assert.match(body, /status\.allowedHosts/);
    assert.notEqual((await get(path, "Causeway.Example:443")).status, 403, path);
  }
  for (const path of ["/livez", "/readyz", "/metrics"])
    assert.equal((await get(path, "rebind.example:8300")).status, 200, path);
});

test("isAllowedHost accepts addresses, and names that no web site can have", () => {
  for (const host of [
    "",
    "localhost",
    "east.localhost",
    "10.1.0.7",
    "[::1]",
    "causeway",
    "causeway.causeway-system",
    "causeway.mesh.svc",
    "causeway.mesh.svc.cluster.local.",
    "causeway.mesh.svc.clusterset.local",
    "10-1-0-7.mesh.pod.cluster.local",
  ])
    assert(isAllowedHost(host, "127.0.0.1", []), host);
});

test("isAllowedHost refuses public names at loopback addresses only", () => {
  for (const host of [
    "rebind.example",
    "127.0.0.1.rebind.example",
    "localhost.example.",
    "a.svc.rebind.example",
    "rebind.xn--p1ai",
  ]) {
    for (const local of ["127.0.0.1", "::1", "::ffff:127.0.0.1"])
      assert(!isAllowedHost(host, local, []), host);
    assert(isAllowedHost(host, "10.1.0.7", []), host);
    assert(isAllowedHost(host, "127.0.0.1", ["*"]), host);
  }
});
