import assert from "node:assert/strict";
import { test } from "node:test";
import { describeEvents, Requester } from "./requester.ts";
import { endpointOf, startEmbedded } from "./suite.ts";

test("a watch sends a change during a long replay after all older events", async (t) => {
  await using server = await startEmbedded();
  using api = new Requester(endpointOf(server));
  const { storage } = server;
  const create = (name: string) =>
    storage.create("configmaps", {
      apiVersion: "v1",
      kind: "ConfigMap",
      metadata: { namespace: "default", name },
    });
  const from = storage.revision;
  const names = Array.from({ length: 1_200 }, (_, at) => `old-${at}`);
  for (const name of names) create(name);
  const since = storage.revisions.since.bind(storage.revisions);
  t.mock.method(storage.revisions, "since", (resource: string, revision: number) => {
    setImmediate(() => create("new"));
    return since(resource, revision);
  });
  using stream = await api.watch(`/api/v1/configmaps?watch=true&resourceVersion=${from}`);
  const expected = [...names, "new"].map((name) => `ADDED ${name}`);
  assert.deepEqual(describeEvents(await stream.take(expected.length)), expected);
});
