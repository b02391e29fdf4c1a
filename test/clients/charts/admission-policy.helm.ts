import assert from "node:assert/strict";
import { test } from "node:test";
import { ADMISSION_POLICY_FILE, readManifests } from "../../../src/setup/deploy-files.ts";
import { type Manifest, parseManifests } from "../../support/manifests.ts";
import { causeway } from "../../support/run-command.ts";
import { useKubectl } from "../cluster.ts";
import { fieldOf, findHelm, render } from "./helm.ts";

const program = await findHelm(4);
const helm = (await useKubectl()).withProgram(program);
const ENABLED = { admissionPolicy: { enabled: true } };

function policySpecs(objects: readonly Manifest[]): readonly unknown[] {
  return objects.filter(({ kind }) => kind.startsWith("Validating")).map(({ spec }) => spec);
}

function accountOf(objects: readonly Manifest[]): string | undefined {
  return /'system:serviceaccount:(.*)'/.exec(
    String(fieldOf(policySpecs(objects), "0.matchConditions.0.expression")),
  )?.[1];
}

test("the chart has the admission policy of the plain manifests, for the account of its release", async () => {
  const plain = readManifests(ADMISSION_POLICY_FILE).map(({ spec }) => spec);
  assert.deepEqual(policySpecs(await render(helm, ENABLED)), plain);
  const values = { ...ENABLED, serviceAccount: { name: "daemon" } };
  assert.equal(accountOf(await render(helm, values, { namespace: "platform" })), "platform:daemon");
});

test("the chart has no admission policy before Kubernetes 1.30, or if it cannot tell a new installation from an upgrade", async () => {
  assert.deepEqual(policySpecs(await render(helm, ENABLED, { flags: ["--kube-version=1.29.9"] })), []);
  for (const values of [{}, { admissionPolicy: null }, { admissionPolicy: { enabled: false } }])
    assert.deepEqual(policySpecs(await render(helm, values)), []);
  const flags = ["--api-versions=admissionregistration.k8s.io/v1/ValidatingAdmissionPolicy"];
  assert.deepEqual(policySpecs(await render(helm, {}, { flags })), [], "as Argo CD renders it");
  await assert.rejects(render(helm, { admissionPolicy: { enabled: "yes" } }), /admissionPolicy/);
});

test("causeway manifests prints the admission policy on request, for the account in its namespace", async () => {
  const print = async (...args: string[]) => parseManifests((await causeway("manifests", ...args)).stdout);
  assert.deepEqual(policySpecs(await print()), []);
  assert.equal(accountOf(await print("--admission-policy", "--namespace=platform")), "platform:causeway");
});
