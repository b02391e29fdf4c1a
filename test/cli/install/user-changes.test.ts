import assert from "node:assert/strict";
import { test } from "node:test";
import { keepUserChanges } from "../../../src/cli/install/user-changes.ts";
import type { KubeObject } from "../../../src/setup/object-types.ts";
import { fields } from "../../../src/text/json.ts";

function deployment(spec: object): KubeObject {
  return { apiVersion: "apps/v1", kind: "Deployment", metadata: { name: "causeway" }, spec };
}

test("keepUserChanges keeps changed and removed fields, and updates all others", () => {
  const first = { a: 1, b: 1, c: 1, containers: [{ name: "causeway", image: "old", args: ["x"], limit: 1 }] };
  const { object } = keepUserChanges(deployment(first), undefined);
  const containers = [{ name: "sidecar" }, { name: "causeway", image: "mine", args: ["x"], limit: 5 }];
  const live = { ...object, spec: { a: 1, b: 7, containers } };
  const next = {
    a: 2,
    b: 2,
    c: 2,
    d: 2,
    containers: [{ name: "causeway", image: "new", args: ["y"], limit: 2 }],
  };
  const merged = keepUserChanges(deployment(next), live);
  assert.deepEqual(merged.object.spec, {
    a: 2,
    b: 7,
    d: 2,
    containers: [{ name: "causeway", image: "new", args: ["y"], limit: 5 }],
  });
  assert.deepEqual(merged.kept, ["spec.b", "spec.c", "spec.containers[causeway].limit"]);
  assert.deepEqual(keepUserChanges(deployment(next), merged.object), merged);
});

test("keepUserChanges replaces only the fields that a version depends on, if an older version left no record", () => {
  const live = deployment({
    replicas: 3,
    containers: [{ name: "causeway", args: ["old"], resources: { cpu: 2 } }],
  });
  const next = deployment({
    replicas: 2,
    containers: [{ name: "causeway", args: ["new"], resources: { cpu: 1 } }],
  });
  assert.deepEqual(keepUserChanges(next, live).object.spec, {
    replicas: 3,
    containers: [{ name: "causeway", args: ["new"], resources: { cpu: 2 } }],
  });
});

test("keepUserChanges adds the default node selector to that of the user, which server-side apply would replace as a whole", () => {
  const selecting = (nodeSelector?: object) => ({
    template: { spec: { ...(nodeSelector && { nodeSelector }) } },
  });
  const linux = { "kubernetes.io/os": "linux" };
  const next = deployment(selecting(linux));
  const withoutRecord = deployment(selecting());
  for (const old of [withoutRecord, keepUserChanges(withoutRecord, undefined).object]) {
    assert.deepEqual(keepUserChanges(next, old).object.spec, selecting(linux));
    const { object } = keepUserChanges(next, { ...old, spec: selecting({ pool: "system" }) });
    assert.deepEqual(object.spec, selecting({ ...linux, pool: "system" }));
    assert.deepEqual(keepUserChanges(next, object).object, object);
    const removed = { ...object, spec: selecting({ pool: "system" }) };
    assert.deepEqual(keepUserChanges(next, removed).object, removed);
  }
});

/** Returns the merged value of a field and the reported paths, from its former default, its value, and its new default. */
function merge(base: unknown, live: unknown, next: unknown, field = "x"): readonly unknown[] {
  const installed = keepUserChanges(deployment({ [field]: base }), undefined).object;
  const { object, kept } = keepUserChanges(deployment({ [field]: next }), {
    ...installed,
    spec: { [field]: live },
  });
  return [fields(object.spec)[field], ...kept];
}

test("keepUserChanges starts a Deployment that is scaled to zero", () => {
  assert.deepEqual(merge(2, 0, 2, "replicas"), [2]);
  assert.deepEqual(merge(2, 0, 2), [0, "spec.x"]);
});

test("keepUserChanges reports neither the defaults of the server nor a change that has become the default", () => {
  assert.deepEqual(merge([{ a: 1 }], [{ a: 1, b: 1 }], [{ a: 2 }]), [[{ a: 2 }]]);
  assert.deepEqual(merge(1, 2, 2), [2]);
});

test("keepUserChanges keeps a changed list as a whole, unless all items have names", () => {
  for (const live of [["a", "b", "c"], ["a", "c"], undefined])
    assert.deepEqual(merge(["a", "b"], live, ["d"]), [live, "spec.x"]);
  const named = [{ name: "a" }];
  assert.deepEqual(merge(named, [...named, {}], named), [[...named, {}], "spec.x"]);
  assert.deepEqual(merge(named, [], named), [[], "spec.x[a]"]);
});

test("keepUserChanges gives the pods of a release without a record what the new version needs, and keeps the ports of its Service", () => {
  const needed = "env metadata ports securityContext selector serviceAccountName volumeMounts volumes".split(
    " ",
  );
  const [live, next] = ["old", "new"].map((value) =>
    deployment(Object.fromEntries(needed.map((key) => [key, value]))),
  );
  assert.deepEqual(keepUserChanges(next!, live).object.spec, next!.spec);
  assert.deepEqual(keepUserChanges({ ...next!, kind: "Service" }, live).object.spec, live!.spec);
});

test("keepUserChanges keeps an annotation of the pods that the user has set before it had a default", () => {
  const specWith = (annotations?: object) => ({ template: { metadata: { annotations } } });
  const object = { apiVersion: "apps/v1", kind: "Deployment", metadata: { name: "causeway" } };
  const installed = keepUserChanges({ ...object, spec: specWith() }, undefined).object;
  const merged = keepUserChanges(
    { ...object, spec: specWith({ a: "default", b: "default" }) },
    { ...installed, spec: specWith({ a: "mine" }) },
  );
  assert.deepEqual(merged.object.spec, specWith({ a: "mine", b: "default" }));
});

test("keepUserChanges keeps a node affinity that the user has set before it had a default", () => {
  const specWith = (term?: string) => ({
    template: { spec: term ? { affinity: { nodeAffinity: { required: { terms: [term] } } } } : {} },
  });
  const object = { apiVersion: "apps/v1", kind: "DaemonSet", metadata: { name: "causeway-node-agent" } };
  const installed = keepUserChanges({ ...object, spec: specWith() }, undefined).object;
  const upgrade = (term?: string) =>
    keepUserChanges({ ...object, spec: specWith("default") }, { ...installed, spec: specWith(term) }).object
      .spec;
  assert.deepEqual([upgrade("mine"), upgrade()], [specWith("mine"), specWith("default")]);
});
