import assert from "node:assert/strict";
import { once } from "node:events";
import { get, type IncomingMessage } from "node:http";
import { test } from "node:test";
import type { StatusDocument } from "../../src/http/status/status-text.ts";
import { facts, imported } from "./facts.ts";
import { serveSources } from "./sources.ts";

const IMPORT_COUNT = 200;

/** The complete status has 200 MiB. `counts.shown` is the number of imports that were formatted for it. */
function hugeStatus() {
  const counts = { shown: 0, requests: 0 };
  const imports = Array.from({ length: IMPORT_COUNT }, (_, at) => ({ imported: imported(`shop/s${at}`) }));
  const objectsOf = () => {
    counts.shown += 1;
    return { slices: ["x".repeat(2 ** 20)], conditions: [] };
  };
  const status = () => (counts.requests++ === 0 ? facts({ imports, objectsOf }) : facts());
  return { counts, status };
}

test("/status begins its response at once, and a client that does not read it blocks neither memory nor others", async () => {
  const { counts, status } = hugeStatus();
  const failures: unknown[] = [];
  await using server = await serveSources({ status, failed: (error) => failures.push(error) });
  const [response] = (await once(get(`${server.url}status`), "response")) as [IncomingMessage];
  assert.equal((await fetch(`${server.url}status?detailsFor=`)).status, 200);
  response.destroy();
  assert.equal((await fetch(`${server.url}status`)).status, 200, "the queue continues after the disconnect");
  assert.ok(counts.shown < IMPORT_COUNT / 2, `${counts.shown} imports were formatted`);
  assert.deepEqual(failures, []);
});

test("/status?detailsFor lists clusters and traffic only for the given namespaces, and changes nothing else", async () => {
  const imports = ["bank/a", "shop/b"].map((service) => ({
    imported: imported(service),
    refusal: "refused",
  }));
  await using server = await serveSources({ status: () => facts({ imports }) });
  const read = async (query: string) =>
    (await (await fetch(`${server.url}status${query}`)).json()) as StatusDocument;
  const complete = await read("");
  const [bank, shop] = complete.imports;
  const withoutDetails = (entry: unknown): unknown =>
    JSON.parse(
      JSON.stringify({ ...(entry as object), clusters: [], traffic: undefined, hasStandby: undefined }),
    );
  assert.ok(bank?.traffic && shop?.clusters.length);
  assert.deepEqual(await read("?detailsFor=shop"), { ...complete, imports: [withoutDetails(bank), shop] });
  assert.deepEqual(await read("?detailsFor="), { ...complete, imports: [bank, shop].map(withoutDetails) });
  assert.deepEqual(await read("?detailsFor=shop&detailsFor=bank"), complete);
});

test("/status?service lists only these services and their problems, and still counts all pods", async () => {
  const names = ["bank/a", "shop/b", "shop/c"];
  const imports = names.map((service) => ({ imported: imported(service), refusal: "refused" }));
  const warnings = ["bank/p", "shop/p"].map(
    (policy) => ({ policy, reason: "NoServiceImport", message: "none" }) as const,
  );
  const all = facts({ imports });
  await using server = await serveSources({
    status: () => ({ ...all, policies: { ...all.policies, warnings } }),
  });
  const read = async (query: string) =>
    (await (await fetch(`${server.url}status${query}`)).json()) as StatusDocument;
  const complete = await read("");
  const only = (...wanted: readonly string[]) => ({
    ...complete,
    imports: complete.imports.filter(({ service }) => wanted.includes(service)),
    exports: complete.exports.filter(({ service }) => wanted.includes(service)),
    problems: complete.problems.filter(({ service, policy }) =>
      [...wanted, undefined].includes(service ?? policy),
    ),
  });
  assert.equal(only("shop/b", "shop/p").problems.length, only().problems.length + 2);
  assert.deepEqual(await read("?service=shop/b"), only("shop/b", "shop/p"));
  assert.deepEqual(
    await read("?service=shop/b&service=bank/a"),
    only("shop/b", "shop/p", "bank/a", "bank/p"),
  );
  assert.deepEqual(await read("?service="), only());
  const wrong = await fetch(`${server.url}status?service=shop`);
  assert.deepEqual(
    [wrong.status, await wrong.text()],
    [400, "service must be NAMESPACE/NAME, or empty for none\n"],
  );
});

test("/status?namespace lists only the services of this namespace and their problems", async () => {
  const imports = ["bank/a", "shop/b"].map((service) => ({
    imported: imported(service),
    refusal: "refused",
  }));
  await using server = await serveSources({ status: () => facts({ imports }) });
  const status = (await (await fetch(`${server.url}status?namespace=shop`)).json()) as StatusDocument;
  assert.deepEqual(
    [...status.imports, ...status.problems].flatMap(({ service }) => service ?? []),
    ["shop/b", "shop/b"],
  );
});

test("/status refuses a wrong namespace, and an unknown part of the summary", async () => {
  await using server = await serveSources();
  for (const [query, message] of [
    ["namespace=shop/b", "namespace must be the name of a namespace\n"],
    ["summary=true", "summary must be groups, exports, or empty\n"],
  ]) {
    const response = await fetch(`${server.url}status?${query}`);
    assert.deepEqual([response.status, await response.text()], [400, message]);
  }
});

test("/status logs an error in the middle of its response, and leaves the response incomplete", async () => {
  const failures: string[] = [];
  const objectsOf = () => {
    throw new Error("a bug");
  };
  await using server = await serveSources({
    status: () => facts({ imports: [{ imported: imported("shop/cart") }], objectsOf }),
    failed: (error) => failures.push((error as Error).message),
  });
  await assert.rejects(async () => (await fetch(`${server.url}status`)).text());
  assert.deepEqual(failures, ["a bug"]);
});
