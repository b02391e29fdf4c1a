import assert from "node:assert/strict";
import { test } from "node:test";
import type { KubeObject } from "../../src/setup/object-types.ts";
import { findOwner } from "../../src/setup/owner.ts";

function nameOf(metadata: Omit<KubeObject["metadata"], "name">): string | undefined {
  return findOwner({ metadata: { name: "causeway", ...metadata } })?.name;
}

test("findOwner recognises Argo CD by its field manager if it tracks by the label that every chart sets", () => {
  const labels = { "app.kubernetes.io/instance": "causeway" };
  assert.equal(nameOf({ labels }), undefined);
  assert.equal(nameOf({ labels, managedFields: [{ manager: "argocd-controller" }] }), "Argo CD");
});

test("findOwner ignores an object that Flux is told to skip, and the add-ons of k3s", () => {
  const labels = { "kustomize.toolkit.fluxcd.io/name": "causeway" };
  const disabled = { "kustomize.toolkit.fluxcd.io/reconcile": "disabled" };
  assert.equal(nameOf({ labels, annotations: disabled }), undefined);
  assert.equal(nameOf({ labels: { ...labels, ...disabled } }), undefined);
  const annotations = { "objectset.rio.cattle.io/id": "", "objectset.rio.cattle.io/owner-name": "coredns" };
  assert.equal(nameOf({ annotations }), undefined);
});

test("findOwner escapes and shortens the name from an annotation", () => {
  const name = nameOf({ annotations: { "meta.helm.sh/release-name": `\u001b[2J\n${"a".repeat(1_000)}` } });
  assert.match(name ?? "", /^[ -~…]{1,120}$/);
});
