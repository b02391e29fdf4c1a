import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { after, test } from "node:test";
import { parse } from "yaml";
import { DEMO_HOST } from "../../src/demo/ports.ts";
import { untilReady } from "../../src/demo/ready.ts";
import type { Json } from "../../src/embedded-kubernetes/api/objects.ts";
import { isObject, type Schema } from "../../src/embedded-kubernetes/api/schema/schema.ts";
import { untilUndisturbed } from "../clients/operate/demo.ts";
import { openDemoClusters } from "../daemon/demo-clusters.ts";

interface OpenApi {
  readonly paths: Record<string, { get: { responses: Record<string, Described> } }>;
}
interface Described {
  readonly content: Record<string, { readonly schema: Schema }>;
}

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

/** Reads the document, and replaces each `$ref` with its target. */
function readOpenApi(): OpenApi {
  const document = parse(readFileSync(new URL("openapi.yaml", REFERENCE), "utf8"));
  const resolved = JSON.stringify(document, (_key, value) => {
    if (value?.$ref === undefined) return value;
    const [, , kind, name] = value.$ref.split("/");
    return document.components[kind][name] ?? assert.fail(`${value.$ref} does not exist`);
  });
  return JSON.parse(resolved);
}

/** Unlike a JSON Schema validator, this also reports fields that the schema does not list. */
function differences(
  value: Json,
  schema: Schema & { readonly oneOf?: readonly Schema[] },
  path: string,
): readonly string[] {
  if (schema.oneOf)
    return schema.oneOf.map((each) => differences(value, each, path)).sort((a, b) => a.length - b.length)[0]!;
  const type = Array.isArray(value) ? "array" : typeof value;
  const isInteger = schema.type === "integer" && Number.isInteger(value);
  if (value === null || (schema.type !== type && !isInteger) || schema.enum?.includes(value) === false)
    return [`${path} is ${JSON.stringify(value)}`];
  const { items = {}, properties, required = [] } = schema;
  if (Array.isArray(value)) return value.flatMap((item) => differences(item, items, `${path}[]`));
  if (!isObject(value) || properties === undefined) return [];
  return [
    ...required.filter((name) => !(name in value)).map((name) => `${path}.${name} is missing`),
    ...Object.entries(value).flatMap(([name, field]) =>
      properties[name]
        ? differences(field, properties[name], `${path}.${name}`)
        : `${path}.${name} is not described`,
    ),
  ];
}

const { paths } = readOpenApi();
const clusters = await openDemoClusters([], { xdsPortOf: () => 0 });
after(() => clusters[Symbol.asyncDispose]());
await untilReady(clusters.demo, new AbortController().signal);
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
