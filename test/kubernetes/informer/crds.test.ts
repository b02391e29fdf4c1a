import assert from "node:assert/strict";
import { test } from "node:test";
import { Crds } from "../../../src/kubernetes/informer/crds.ts";
import type { Lister } from "../../../src/kubernetes/informer/lister.ts";
import { pruneFields } from "../../../src/kubernetes/objects/crd-schema.ts";
import { SERVICE_IMPORTS } from "../../../src/kubernetes/objects/resources.ts";
import type { CrdMetadata } from "../../../src/kubernetes/objects/types.ts";
import { VirtualClock } from "../../support/virtual-clock.ts";
import { MemoryApi, status } from "../memory-api.ts";
import { CRDS, IMPORTS } from "../world.ts";

const NO_METADATA: Lister<CrdMetadata> = {
  state: "synced",
  size: 0,
  get: () => undefined,
  values: () => [].values(),
};

function setUp(schema: Record<string, never> | object = {}) {
  const clock = new VirtualClock();
  const api = new MemoryApi(clock);
  const openAPIV3Schema = structuredClone(schema) as Record<string, never>;
  api.put(CRDS, {
    metadata: { name: IMPORTS },
    spec: { versions: [{ name: "v1beta1", schema: { openAPIV3Schema } }] },
  });
  let readCount = 0;
  api.fault = ({ verb }) => {
    if (verb === "get") readCount += 1;
    return undefined;
  };
  return {
    clock,
    api,
    readCount: () => readCount,
    crds: new Crds({
      client: api,
      metadata: NO_METADATA,
      clock,
      signal: new AbortController().signal,
      onSchemaRecovered: () => {},
    }),
  };
}

test("Crds.readState distinguishes an installed CRD from one that is deleted or being deleted", async () => {
  const { api, crds } = setUp();
  const installed = await crds.readState(SERVICE_IMPORTS);
  assert.ok(installed.kind === "installed");
  assert.equal(installed.createdAtMs, Date.UTC(2026, 0, 1));
  api.markDeleting(CRDS, IMPORTS);
  assert.equal((await crds.readState(SERVICE_IMPORTS)).kind, "missing");
  api.remove(CRDS, IMPORTS);
  assert.equal((await crds.readState(SERVICE_IMPORTS)).kind, "missing");
});

test("Crds.readState reads after each call, but concurrent callers share a read", async () => {
  const { readCount, api, crds } = setUp();
  const first = crds.readState(SERVICE_IMPORTS);
  const later = [
    crds.readState(SERVICE_IMPORTS),
    crds.readState(SERVICE_IMPORTS),
    crds.readState(SERVICE_IMPORTS),
  ];
  await first;
  api.remove(CRDS, IMPORTS);
  for (const answer of await Promise.all(later)) assert.equal(answer.kind, "missing");
  assert.equal(readCount(), 2);
});

test("Crds.readState throws without a valid response, and reads again for the next call", async () => {
  const { api, crds } = setUp();
  api.fault = () => status(403, "Forbidden", "no");
  await assert.rejects(crds.readState(SERVICE_IMPORTS), { code: "API_REFUSED" });
  let failures = 1;
  api.fault = () => (failures-- > 0 ? status(503, "Unavailable", "later") : undefined);
  const [first, second] = [crds.readState(SERVICE_IMPORTS), crds.readState(SERVICE_IMPORTS)];
  await assert.rejects(first, { code: "API_UNAVAILABLE" });
  assert.equal((await second).kind, "installed");
});

test("Crds.schemaOf reads the schema of the version in use once", async () => {
  const { readCount, crds } = setUp({
    properties: { spec: { properties: { a: {}, b: {} } }, status: { properties: { c: {} } } },
  });
  const schema = await crds.schemaOf(SERVICE_IMPORTS);
  assert.deepEqual(pruneFields({ a: 1, b: 2, c: 3 }, schema?.spec), { a: 1, b: 2 });
  assert.deepEqual(pruneFields({ a: 1, b: 2, c: 3 }, schema?.status), { c: 3 });
  await crds.schemaOf(SERVICE_IMPORTS);
  assert.equal(readCount(), 1);
});

test("Crds.schemaOf supports schemas that preserve unknown fields, and schemas without a status", async () => {
  const { crds } = setUp({ properties: { spec: { "x-kubernetes-preserve-unknown-fields": true } } });
  const schema = await crds.schemaOf(SERVICE_IMPORTS);
  assert.deepEqual(
    [pruneFields({ a: 1 }, schema?.spec), pruneFields({ a: 1 }, schema?.status)],
    [{ a: 1 }, {}],
  );
  const { crds: all } = setUp({ "x-kubernetes-preserve-unknown-fields": true });
  assert.deepEqual(pruneFields({ a: 1 }, (await all.schemaOf(SERVICE_IMPORTS))?.status), { a: 1 });
});

test("Crds.schemaOf waits a minute after a failure", async () => {
  const { clock, api, crds } = setUp();
  let readCount = 0;
  api.fault = () => {
    readCount += 1;
    return status(403, "Forbidden", "no");
  };
  for (let at = 0; at < 5; at += 1) assert.equal(await crds.schemaOf(SERVICE_IMPORTS), undefined);
  assert.equal(readCount, 1);
  await clock.advance(60_000);
  api.fault = () => undefined;
  assert.notEqual(await crds.schemaOf(SERVICE_IMPORTS), undefined);
});
