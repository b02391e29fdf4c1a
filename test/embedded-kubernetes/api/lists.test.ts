import assert from "node:assert/strict";
import { test } from "node:test";
import { at, namesOf, PARTIAL_LIST, TABLE } from "./requester.ts";
import { useSuite } from "./suite.ts";

const suite = useSuite(async (suite) => {
  for (const [name, labels] of [
    ["a", { app: "web", tier: "1" }],
    ["b", { app: "web", tier: "2" }],
    ["c", { app: "db" }],
    ["d", {}],
  ] as const) {
    await suite.api.post(suite.path("secrets"), { metadata: { name, labels } });
  }
});
const list = (query: string) => suite.api.get(`${suite.path("secrets")}?${query}`);

for (const { selector, names } of [
  { selector: "app=web", names: ["a", "b"] },
  { selector: "app==web,tier=2", names: ["b"] },
  { selector: "app!=web", names: ["c", "d"] },
  { selector: "app in (web, db),tier notin (1)", names: ["b", "c"] },
  { selector: "app,!tier", names: ["c"] },
])
  test(`list with label selector ${selector} returns ${names.join(" and ")}`, async () => {
    assert.deepEqual(namesOf((await list(`labelSelector=${encodeURIComponent(selector)}`)).body), names);
  });

test("list supports field selectors for names and for the node of pods", async () => {
  assert.deepEqual(namesOf((await list("fieldSelector=metadata.name%3Db")).body), ["b"]);
  assert.deepEqual(namesOf((await list("fieldSelector=metadata.name%21%3Db")).body), ["a", "c", "d"]);
  const containers = [{ name: "c", image: "i" }];
  for (const nodeName of ["n1", "n2"])
    await suite.api.post(suite.path("pods"), {
      metadata: { name: `on-${nodeName}` },
      spec: { nodeName, containers },
    });
  const { body } = await suite.api.get(`${suite.path("pods")}?fieldSelector=spec.nodeName%3Dn2`);
  assert.deepEqual(namesOf(body), ["on-n2"]);
});

for (const { query, code } of [
  { query: "labelSelector=a%20in%20(", code: 400 },
  { query: "fieldSelector=a", code: 400 },
  { query: "watch=true&timeoutSeconds=abc", code: 400 },
  { query: "limit=x", code: 400 },
  { query: "continue=abc", code: 400 },
  { query: "resourceVersion=99999999", code: 504 },
])
  test(`list with ${query} returns ${code}`, async () => {
    assert.equal((await list(query)).code, code);
  });

test("all pages of a list have the revision of the first", async () => {
  const path = suite.path("serviceaccounts");
  const labels = { paged: "yes" };
  for (const name of ["p1", "p2", "p3", "p4", "p5"])
    await suite.api.post(path, { metadata: { name, labels } });
  const page = async (token?: string) => {
    const more = token === undefined ? "" : `&continue=${encodeURIComponent(token)}`;
    return (await suite.api.get(`${path}?labelSelector=paged&limit=2${more}`)).body;
  };
  const first = await page();
  assert.deepEqual(namesOf(first), ["p1", "p2"]);
  await suite.api.delete(`${path}/p3`);
  await suite.api.post(path, { metadata: { name: "p21", labels } });
  const second = await page(String(at(first, "metadata.continue")));
  assert.deepEqual(namesOf(second), ["p3", "p4"]);
  assert.equal(at(second, "metadata.resourceVersion"), at(first, "metadata.resourceVersion"));
  const third = await page(String(at(second, "metadata.continue")));
  assert.deepEqual([namesOf(third), at(third, "metadata.continue") ?? ""], [["p5"], ""]);
});

test("list with resourceVersionMatch=Exact returns an earlier revision", async () => {
  const path = suite.path("configmaps");
  const made = await suite.api.post(path, { metadata: { name: "then" } });
  const version = String(at(made.body, "metadata.resourceVersion"));
  await suite.api.delete(`${path}/then`);
  const past = await suite.api.get(`${path}?resourceVersion=${version}&resourceVersionMatch=Exact`);
  assert.ok(namesOf(past.body).includes("then"));
  assert.ok(!namesOf((await suite.api.get(`${path}?resourceVersion=${version}`)).body).includes("then"));
});

test("list returns a table or only metadata on request", async () => {
  const path = `${suite.path("secrets")}?labelSelector=app`;
  const table = await suite.api.get(path, TABLE);
  assert.deepEqual(
    [at(table.body, "kind"), at(table.body, "rows.0.object.kind")],
    ["Table", "PartialObjectMetadata"],
  );
  const partial = await suite.api.get(path, PARTIAL_LIST);
  assert.equal(at(partial.body, "kind"), "PartialObjectMetadataList");
  assert.deepEqual(at(partial.body, "items.0.type"), undefined);
  assert.equal(at((await suite.api.get(path)).body, "items.0.kind"), undefined);
});
