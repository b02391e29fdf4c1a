import assert from "node:assert/strict";
import { test } from "node:test";
import { parse } from "yaml";
import { NAMED_SETTINGS } from "../../../src/config/config.ts";
import { blankSettingWarnings } from "../../../src/config/misreadings.ts";
import { parseManifests } from "../../support/manifests.ts";
import { useKubectl } from "../cluster.ts";
import { findHelm, objectOf } from "./helm.ts";

const kubectl = await useKubectl();
const helms = { 3: kubectl.withProgram(await findHelm(3)), 4: kubectl.withProgram(await findHelm(4)) };

const CHART = "causeway deploy/charts/causeway --set image.repository=registry.example/causeway --values -";
const TEMPLATE = `template ${CHART} --kube-version 1.34.0`;
const VALUES = `
config:
  zone: 01
  network: 010
  region: no
  gossip: {hubs: [east, 007], heartbeatMs: 500}
  generatedMetadata: {labels: {version: 1.10, weight: 2, quoted: "1.10"}}
  checks: {path: off}
  failover: {default: {minReady: 2, weights: [{cluster: 1, weight: 3}], hold: {maxSeconds: 60}}}
  grants:
    - clusters: [west]
      maxServices: 5
      namespaces:
        # - shop
members:
  north:
    grants:
      addresses:
`;
const WARNINGS = [
  'config.failover.default.weights[0].cluster is read as "1"',
  'config.generatedMetadata.labels.version is read as "1.1"',
  'config.generatedMetadata.labels.weight is read as "2"',
  'config.gossip.hubs[1] is read as "7"',
  "config.grants[0].namespaces has no value",
  'config.network is read as "8"',
  'config.region is read as "false"',
  'config.zone is read as "1"',
  "members.north.grants.addresses has no value",
];

/** Returns the start of each warning, in the notes or in the comments of the manifests. */
function warningsIn(output: string, prefix: "" | "# "): readonly string[] {
  return output.match(new RegExp(`(?<=^${prefix}WARNING: )[^,]+`, "gm")) ?? [];
}

for (const [major, helm] of Object.entries(helms))
  test(`the chart warns of texts that Helm ${major} changes, and of blank grants, and keeps their meaning`, async () => {
    const output = await helm.ok(TEMPLATE, [], { input: VALUES });
    assert.deepEqual(warningsIn(output, "# "), WARNINGS);
    const data = objectOf(parseManifests(output), "ConfigMap/causeway").data as { "daemon.yaml": string };
    assert.partialDeepStrictEqual(parse(data["daemon.yaml"]), { zone: 1, network: 8, region: false });
  });

for (const [major, helm] of Object.entries(helms))
  test(`with Helm ${major}, the chart warns of a blank list that allows more than its last entry did`, async () => {
    const warningsFor = async (input: string) =>
      (await helm.ok(TEMPLATE, [], { input })).match(/(?<=^# WARNING: config\.).*/gm) ?? [];
    assert.deepEqual(
      await warningsFor("config: {grants: , dns: {allow: , zones: }, xds: {allow: }}"),
      ["dns.allow", "grants", "xds.allow"].flatMap(blankSettingWarnings),
    );
    const limited = "{xds: {enabled: true, allow: [10.0.0.0/8]}, config: {xds: {allow: }}}";
    assert.deepEqual(await warningsFor(limited), []);
  });

test("helm install prints the warnings in its notes, with the correction", async () => {
  const output = await helms[4].ok(`install ${CHART} --dry-run=server --disable-openapi-validation`, [], {
    input: VALUES,
  });
  assert.deepEqual(warningsIn(output, ""), WARNINGS);
  assert.match(output, /^WARNING: config\.zone .*: write it in quotes/m);
  assert.match(output, /^WARNING: config\.grants.*: write \[\] /m);
});

test("the chart has no warning for any setting that is a number or a switch", async () => {
  const entries = NAMED_SETTINGS.flatMap(({ key, range, values }): [string, unknown][] => {
    if (range !== undefined) return [[key, range.max]];
    return values?.includes("off") ? [[key, false]] : [];
  });
  const probe = { intervalSeconds: 5, sample: 1, failures: 1, successes: 1, maxLeftOutPercent: 1 };
  const config: unknown = Object.fromEntries([...entries, ["failover.default", { probe }]]);
  assert.deepEqual(
    warningsIn(await helms[4].ok(TEMPLATE, [], { input: JSON.stringify({ config }) }), "# "),
    [],
  );
});
