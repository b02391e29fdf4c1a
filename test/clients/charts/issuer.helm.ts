import assert from "node:assert/strict";
import { test } from "node:test";
import { useKubectl } from "../cluster.ts";
import { findHelm } from "./helm.ts";

const kubectl = await useKubectl();
// Helm 4 would need cert-manager's CRDs for a dry run.
const helm = kubectl.withProgram(await findHelm(3));
const RENDER =
  "template causeway deploy/charts/causeway --namespace default --kube-version 1.34.0 --dry-run=server --set image.repository=registry.example/causeway,clusterId=east";
const WITH_CERT_MANAGER = `${RENDER},certificate.mode=certManager`;

test("the chart refuses cert-manager only while causeway-tls is from the certificate controller", async () => {
  await helm.ok(WITH_CERT_MANAGER);
  const secret = { apiVersion: "v1", kind: "Secret", metadata: { name: "causeway-tls" } };
  await kubectl.ok("-n default create -f -", [], { input: JSON.stringify(secret) });
  await helm.ok(WITH_CERT_MANAGER);
  await kubectl.ok("-n default annotate secret causeway-tls causeway.dev/cluster=east");
  assert.match(await helm.fails(WITH_CERT_MANAGER), /would disconnect this cluster: see "Change the issuer"/);
  await helm.ok(RENDER);
  await kubectl.ok("-n default annotate secret causeway-tls cert-manager.io/certificate-name=causeway");
  await helm.ok(WITH_CERT_MANAGER);
});
