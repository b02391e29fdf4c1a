import assert from "node:assert/strict";
import { mkdtempDisposableSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { after, test } from "node:test";
import { readConfig } from "../../src/config/read-config.ts";
import { expectCommand } from "../cli/common/expect-command.ts";
import { MemoryCluster } from "../cli/install/memory-cluster.ts";

const folder = mkdtempDisposableSync(`${tmpdir()}/causeway-misreadings-`);
after(() => folder.remove());
const FILE = `${folder.path}/daemon.yaml`;
const TLS = "tls: {certificateFile: /tls.crt, keyFile: /tls.key, caFile: /ca.crt}";
const BLANK_GRANT = "grants:\n  - clusters: [west]\n    namespaces:\n      # - shop";

function read(text: string, encoding: BufferEncoding = "utf8") {
  writeFileSync(FILE, `${text}\n${TLS}`, encoding);
  const command = readConfig(["--config", FILE], {});
  assert(command.kind === "run");
  return command;
}

for (const [text, warning] of [
  [BLANK_GRANT, /^grants\[0\]\.namespaces has no value, so the default applies: write \[\] /],
  ["grants: [{clusters: [a]}, {clusters: [b], addresses: null}]", /^grants\[1\]\.addresses .* write \[\] /],
  ["grants:\n  # - clusters: [west]", /^grants has no value, so the default grant applies/],
  ["dns:\n  allow:\n    # - 10.0.0.0/8", /^dns\.allow has no value, so all clients are allowed/],
  ["failover.default:\n  tiers:", /^failover\.default\.tiers .* write \[\] /],
  ["failover.default:\n  probe:", /^failover\.default\.probe .* write \{\} /],
  [
    "failover.default: {tiers: [{type: Labels, selector: {matchLabels: {stage: }}}]}",
    /^failover\.default\.tiers\[0\]\.selector\.matchLabels\.stage .* write "" /,
  ],
  ["generatedMetadata: {labels: {team: }}", /^generatedMetadata\.labels\.team .* write "" /],
  ["clusterId: True", /^clusterId is read as "true", and not as True: write "true"$/],
  ["zone: +1", /^zone is read as "1"/],
  ["log.level: debug\nlog: {level: warn}", /^log\.level is set twice, so line 1 is ignored/],
  ["dns.allow: [10.0.0.0/8, !10.1.0.0/16 ]", /^"!10\.1\.0\.0\/16" in line 1 is ignored, .* tag/],
  ["region: !env REGION", /^"!env" in line 1 is ignored/],
] as const)
  test(`readConfig warns of ${JSON.stringify(text)}`, () => {
    const { warnings } = read(text);
    assert.equal(warnings.length, 1, warnings.join("\n"));
    assert.match(warnings[0]!, warning);
  });

test("readConfig has no warning for values that mean what they say", () => {
  for (const text of [
    "grants: [{clusters: [west], namespaces: [], maxServices: }]",
    "zone: 01\nregion: no\nnetwork: 1.10",
    "checks: {path: false}\ndns: {ttlSeconds: 010, allow: null}\ngossip:\n  peers:",
    "generatedMetadata: {labels: , annotations: {a: !!str 1}}",
    "dns: null\ndns.ttlSeconds: 7",
  ])
    assert.deepEqual(read(text).warnings, [], text);
});

test("readConfig warns of a value in another encoding, but not of a comment", () => {
  assert.deepEqual(read("# Équipe", "latin1").warnings, []);
  assert.deepEqual(read("generatedMetadata: {annotations: {owner: Équipe}}", "latin1").warnings, [
    "generatedMetadata has characters that cannot be read: save the file as UTF-8",
  ]);
});

test("a blank list in a grant keeps its meaning", () => {
  assert.deepEqual(read(BLANK_GRANT).config.grants, [{ clusters: ["west"] }]);
});

test("readConfig refuses a file whose aliases repeat a long text or key", () => {
  const [long, aliases] = ["x".repeat(100_000), "*a, ".repeat(10_000)];
  for (const anchored of [long, `{? ${long}: 1}`])
    assert.throws(() => read(`zone: &a ${anchored}\nregion: [${aliases}]`), {
      code: "CONFIG_INVALID",
      message: /with its aliases, it has more than 8000000 characters/,
    });
});

test("install warns of a blank list in a grant of --config, also in a dry run", async (t) => {
  const east = new MemoryCluster(t);
  writeFileSync(FILE, BLANK_GRANT);
  for (const flag of ["--dry-run", "--no-wait"])
    await expectCommand(
      `install --image=causeway:1 --no-dns --context=east --config=${FILE} ${flag}`,
      0,
      /^! --config: grants\[0\]\.namespaces has no value.* write \[\]/m,
    );
  assert.match(JSON.stringify(east.objects.get("ConfigMap/causeway")), /namespaces: null/);
});
