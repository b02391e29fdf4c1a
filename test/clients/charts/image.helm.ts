import assert from "node:assert/strict";
import { test } from "node:test";
import { useKubectl } from "../cluster.ts";
import { findHelm } from "./helm.ts";

const helm = (await useKubectl()).withProgram(await findHelm(4));
const CHART = "causeway deploy/charts/causeway --namespace causeway-system";
const OWN_IMAGE = "--set image.repository=registry.example/causeway";

test("the chart of a clone cannot be installed with the placeholder in place of a registry", async () => {
  const install = `install ${CHART} --dry-run=server --disable-openapi-validation`;
  assert.match(await helm.fails(install), /image\.repository is the placeholder/);
  await helm.ok(`${install} ${OWN_IMAGE}`);
});

test("helm template keeps the placeholder for a later step to replace, with a warning", async () => {
  assert.match(
    await helm.ok(`template ${CHART}`),
    /# WARNING: image\.repository is the placeholder.*\n +image: "REGISTRY/,
  );
  assert.doesNotMatch(await helm.ok(`template ${CHART} ${OWN_IMAGE}`), /WARNING/);
});
