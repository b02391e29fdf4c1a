import assert from "node:assert/strict";
import { test } from "node:test";
import { definitionPath, install, uninstall, widgets } from "./custom-kind.ts";
import { at, describeEvents, refusedFields, TABLE } from "./requester.ts";
import { useSuite } from "./suite.ts";

const custom = widgets();
const suite = useSuite(async (suite) => {
  await install(suite.api, custom);
  suite.defer(() => uninstall(suite.api, custom));
});

const path = (version = "v1") => suite.path("widgets", `${custom.group}/${version}`);
const widget = (name: string, spec: unknown) => ({
  apiVersion: `${custom.group}/v1`,
  kind: "Widget",
  metadata: { name },
  spec,
});
const create = (name: string, spec: unknown) => suite.api.post(path(), widget(name, spec));

test("create sets defaults and removes unknown fields", async () => {
  const ports = [{ name: "a", none: 1 }];
  const { code, body, headers } = await create("filled", {
    size: 3,
    none: 1,
    ports,
    free: { any: [1] },
    flag: null,
  });
  assert.equal(code, 201);
  assert.deepEqual(at(body, "spec"), {
    size: 3,
    mode: "A",
    deep: { a: "x" },
    ports: [{ name: "a", protocol: "TCP" }],
    free: { any: [1] },
  });
  assert.match(String(headers.warning), /unknown field \\"spec.none\\"/);
  const strict = await suite.api.post(
    `${path()}?fieldValidation=Strict`,
    widget("strict", { size: 1, none: 1 }),
  );
  assert.equal(strict.code, 400);
});

const REFUSED = [
  { spec: { size: 0 }, field: "spec.size" },
  { spec: { size: 11 }, field: "spec.size" },
  { spec: { size: "x" }, field: "spec.size" },
  { spec: {}, field: "spec.size" },
  { spec: { size: 1, mode: "C" }, field: "spec.mode" },
  { spec: { size: 1, name: "a" }, field: "spec.name" },
  { spec: { size: 1, name: "abcdef" }, field: "spec.name" },
  { spec: { size: 1, name: "A1" }, field: "spec.name" },
  { spec: { size: 1, list: ["a", "b", "c", "d"] }, field: "spec.list" },
  { spec: { size: 1, list: [] }, field: "spec.list" },
  { spec: { size: 1, set: ["a", "a"] }, field: "spec.set[1]" },
  { spec: { size: 1, ports: [{ name: "a" }, { name: "a" }] }, field: "spec.ports[1]" },
  { spec: { size: 1, ports: [{ port: 1 }] }, field: "spec.ports[0].name" },
  { spec: { size: 1, ports: [{ name: "a", port: true }] }, field: "spec.ports[0].port" },
  { spec: { size: 1, since: "soon" }, field: "spec.since" },
  { spec: { size: 1, map: { a: "x" } }, field: "spec.map.a" },
  { spec: { size: 1, map: { a: 1, b: 2, c: 3 } }, field: "spec.map" },
  { spec: { size: 1, one: { a: "x", b: "y" } }, field: "<nil>" },
  { spec: { size: 1, low: 2, high: 1 }, field: "spec" },
  { spec: { size: 1, listed: ["a", "b"] }, field: "spec.listed[1]" },
];
for (const { spec, field } of REFUSED)
  test(`create rejects spec ${JSON.stringify(spec)} because of ${field}`, async () => {
    const answer = await create("refused", spec);
    // Compare only the first error: a real server adds another one, which says that the rules were not evaluated.
    assert.deepEqual([answer.code, refusedFields(answer)[0]], [422, field]);
  });

test("update evaluates rules with oldSelf only for changed fields", async () => {
  assert.equal((await create("fixed", { size: 1, fixed: "a" })).code, 201);
  const patch = (spec: object) => suite.api.patch(`${path()}/fixed`, "merge", { spec });
  const refused = await patch({ fixed: "b" });
  assert.deepEqual([refused.code, refusedFields(refused)], [422, ["spec.fixed"]]);
  assert.equal((await patch({ size: 2 })).code, 200);
});

test("update of the status subresource changes only the status", async () => {
  const made = await suite.api.post(path(), { ...widget("parts", { size: 1 }), status: { replicas: 9 } });
  assert.equal(at(made.body, "status"), undefined);
  const body = { ...(made.body as object), spec: { size: 7 }, status: { replicas: 2, none: 1 } };
  const written = await suite.api.put(`${path()}/parts/status`, body);
  assert.deepEqual([at(written.body, "status"), at(written.body, "spec.size")], [{ replicas: 2 }, 1]);
  assert.equal(at(written.body, "metadata.generation"), 1);
  const changed = await suite.api.patch(`${path()}/parts`, "merge", {
    spec: { size: 2 },
    status: { replicas: 3 },
  });
  assert.deepEqual([at(changed.body, "status.replicas"), at(changed.body, "metadata.generation")], [2, 2]);
});

test("get returns an object in each served version", async () => {
  await create("versions", { size: 1 });
  const { body } = await suite.api.get(`${path("v1alpha1")}/versions`);
  assert.deepEqual([at(body, "apiVersion"), at(body, "spec.size")], [`${custom.group}/v1alpha1`, 1]);
  assert.equal((await suite.api.get(`${path("v2")}/versions`)).code, 404);
});

test("get as a table has the additionalPrinterColumns", async () => {
  await create("row", { size: 3, list: ["a", "b"], since: "2020-01-01T00:00:00Z" });
  const conditions = [{ type: "Ready", status: "True" }];
  await suite.api.patch(`${path()}/row/status`, "merge", { status: { conditions } });
  const { body } = await suite.api.get(`${path()}/row`, TABLE);
  const cells = at(body, "rows.0.cells") as readonly unknown[];
  assert.deepEqual([cells[0], cells[1], cells[2], cells[4]], ["row", 3, "True", '["a","b"]']);
  assert.match(String(cells[3]), /^\d+[yd]/);
});

test("scale uses the paths in the definition", async () => {
  await create("scaled", { size: 1, replicas: 2 });
  await suite.api.patch(`${path()}/scaled/status`, "merge", { status: { replicas: 1, selector: "a=b" } });
  const { body } = await suite.api.get(`${path()}/scaled/scale`);
  assert.deepEqual(
    [at(body, "spec.replicas"), at(body, "status.replicas"), at(body, "status.selector")],
    [2, 1, "a=b"],
  );
  await suite.api.patch(`${path()}/scaled/scale`, "merge", { spec: { replicas: 5 } });
  assert.equal(at((await suite.api.get(`${path()}/scaled`)).body, "spec.replicas"), 5);
});

test("update rejects another scope of a CustomResourceDefinition", async () => {
  const edited = await suite.api.edit(definitionPath(custom), (crd) => {
    return { ...crd, spec: { ...(crd.spec as object), scope: "Cluster" } };
  });
  assert.deepEqual([edited.code, refusedFields(edited)], [422, ["spec.scope"]]);
});

test("delete of a CustomResourceDefinition deletes its objects and ends their watches", async () => {
  const short = widgets();
  await install(suite.api, short);
  const objects = suite.path("widgets", `${short.group}/v1`);
  await suite.api.post(objects, { ...widget("last", { size: 1 }), apiVersion: `${short.group}/v1` });
  using stream = await suite.api.watch(`${objects}?watch=true&timeoutSeconds=30`);
  await stream.take(1);
  await uninstall(suite.api, short);
  assert.deepEqual(describeEvents(await stream.end()), ["ADDED last", "DELETED last"]);
});

test("patch of type strategic is refused with the types that are accepted", async () => {
  await create("strategic", { size: 1 });
  const { code, body } = await suite.api.patch(`${path()}/strategic`, "strategic", { spec: { size: 2 } });
  assert.equal(code, 415);
  assert.match(
    String(at(body, "message")),
    /include: application\/json-patch\+json, application\/merge-patch\+json, application\/apply-patch\+yaml$/,
  );
});
