import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { after, test } from "node:test";
import { DEMO_HOST } from "../../src/demo/ports.ts";
import { untilUndisturbed } from "../clients/operate/demo.ts";
import { openDemoClusters, untilStarted } from "../daemon/demo-clusters.ts";
import { differences, readOpenApi } from "./openapi.ts";

const REFERENCE = new URL("../../deploy/manual/reference/", import.meta.url);
const REQUESTS: readonly (readonly [route: string, path: string, status: number])[] = [
  ["/livez", "/livez", 200],
  ["/readyz", "/readyz", 200],
  ["/metrics", "/metrics", 200],
  ["/status", "/status", 200],
  ["/explain/{namespace}/{service}", "/explain/shop/cart", 200],
  ["/explain/{namespace}/{service}", "/explain/shop/cart?prefix=_http._tcp", 200],
  ["/explain/{namespace}/{service}", "/explain/shop/cart?prefix=a&prefix=b", 400],
  ["/explain/{namespace}/{service}", "/explain/shop/missing", 404],
  ["/whatif", "/whatif?without=west", 200],
  ["/whatif", "/whatif?without=region:eu", 200],
  ["/whatif", "/whatif?without=zone:eu-a", 200],
  ["/whatif", "/whatif?without=west&usage=true", 200],
  ["/whatif", "/whatif?promote=shop/cart&to=west", 200],
  ["/whatif", "/whatif?promote=shop/missing&to=west", 404],
  ["/whatif", "/whatif?promote=shop/cart&without=west", 400],
  ["/whatif", "/whatif?pause=true", 200],
  ["/whatif", "/whatif", 400],
  ["/history", "/history?scope=shop/cart&sinceSeconds=60", 200],
  ["/history", "/history?sinceSeconds=soon", 400],
  ["/trace/{namespace}/{service}", "/trace/shop/cart", 200],
  ["/trace/{namespace}/{service}", "/trace/shop/missing", 404],
];

const { paths } = readOpenApi();
const clusters = await openDemoClusters([], { xdsPortOf: () => 0 });
after(() => clusters[Symbol.asyncDispose]());
await untilStarted(clusters.demo);
await untilUndisturbed(clusters.demo);
const origin = `http://${DEMO_HOST}:${clusters.of("east").ports.http}`;

for (const [route, path, status] of REQUESTS)
  test(`openapi.yaml describes the response to ${path}`, async () => {
    const { content } = paths[route]?.get.responses[status] ?? assert.fail("The response is not described");
    for (const [accept, { schema }] of Object.entries(content)) {
      const response = await fetch(origin + path, { headers: { accept } });
      const body = await response.text();
      assert.equal(response.status, status, body);
      assert.equal(response.headers.get("content-type")?.split(";")[0], accept);
      assert.deepEqual(differences(accept === "application/json" ? JSON.parse(body) : body, schema, ""), []);
    }
  });

test("openapi.yaml, the manual and this test have the routes of the server", () => {
  const source = ["server", "history-routes"]
    .map((name) => readFileSync(new URL(`../../src/http/${name}.ts`, import.meta.url), "utf8"))
    .join("\n");
  const served = source.match(/(?<=server\.get(?:<.*>)?\(\s*")(?!\/page)[^"]+/g) ?? [];
  const routes = new Set(served.map((route) => route.replaceAll(/:(\w+)/g, "{$1}")));
  const page = readFileSync(new URL("../topics/monitoring.md", REFERENCE), "utf8");
  assert.deepEqual(new Set(Object.keys(paths)), routes);
  assert.deepEqual(new Set(page.match(/(?<=^\| `)\/[^`]+/gm)), routes);
  assert.deepEqual(new Set(REQUESTS.map(([route]) => route)), routes);
});
