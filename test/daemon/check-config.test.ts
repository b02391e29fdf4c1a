import assert from "node:assert/strict";
import { mkdtempDisposableSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { pino } from "pino";
import type { Config } from "../../src/config/config.ts";
import { readConfig } from "../../src/config/read-config.ts";
import { checkConfig, checkLogin, findConfigWarnings } from "../../src/daemon/check-config.ts";
import { readDefaultRules } from "../../src/model/read-failover.ts";

const CASES = [
  { rules: {}, warnings: [] },
  {
    rules: { mode: "ActivePassive", panicPercent: 30 },
    warnings: [
      /^failover\.default: overprovisioningPercent and panicPercent have no effect .* set mode: Spill$/,
    ],
  },
  {
    rules: {
      tiers: [
        { type: "SameRegion" },
        { type: "Clusters", clusters: ["east"] },
        { type: "Regions", regions: ["eu"] },
      ],
    },
    warnings: [/"cluster east"/, /"region eu"/],
  },
  {
    rules: {
      tiers: [
        { type: "Clusters", clusters: ["west"] },
        { type: "Clusters", clusters: ["west", "north"] },
      ],
    },
    warnings: [],
  },
  {
    rules: {
      tiers: [
        { type: "Clusters", clusters: ["west", "north"] },
        { type: "Clusters", clusters: ["west"] },
      ],
    },
    warnings: [/"cluster west", because earlier tiers match all its clusters/],
  },
];

function configOf(flags: readonly string[]): Config {
  using folder = mkdtempDisposableSync(join(tmpdir(), "causeway-warnings-"));
  const file = join(folder.path, "daemon.yaml");
  writeFileSync(file, "{clusterId: east, region: eu, tls: {certificateFile: a, keyFile: b, caFile: c}}");
  const command = readConfig(["--config", file, ...flags], {});
  assert.equal(command.kind, "run");
  return command.config;
}

test("checkConfig reports a context whose user does not exist, and the daemon still starts with it", async () => {
  using folder = mkdtempDisposableSync(join(tmpdir(), "causeway-login-"));
  const kubeconfig = join(folder.path, "kubeconfig");
  const problemsWith = async (user: string | undefined) => {
    const contexts = [{ name: "east", context: { cluster: "east", user } }];
    const clusters = [{ name: "east", cluster: { server: "http://127.0.0.1:1" } }];
    const users = [{ name: "admin", user: {} }];
    writeFileSync(kubeconfig, JSON.stringify({ "current-context": "east", contexts, clusters, users }));
    const config = configOf([`--kubernetes-kubeconfig=${kubeconfig}`]);
    checkLogin(config);
    return String(await checkConfig(config, pino({ level: "silent" })).catch((error: unknown) => error));
  };
  assert.match(await problemsWith("admn"), /context "east" names user "admn", which it lacks/);
  for (const user of ["admin", undefined]) assert.doesNotMatch(await problemsWith(user), /names user/);
});

test("findConfigWarnings reports a zone for outside clients without a listener", () => {
  assert.match(
    findConfigWarnings(configOf(["--outside-zone=global.example.com"])).join(),
    /outside.listen is unset/,
  );
});

test("findConfigWarnings reports xds.allow without a listener", () => {
  const allow = "--xds-allow=10.0.0.0/8";
  assert.match(findConfigWarnings(configOf([allow])).join(), /xds.listen is unset/);
  assert.deepEqual(findConfigWarnings(configOf([allow, "--xds-listen=:7302"])), []);
});

for (const { rules, warnings } of CASES) {
  test(`findConfigWarnings returns ${warnings.length} for failover.default: ${JSON.stringify(rules)}`, () => {
    const { value, problems } = readDefaultRules(rules);
    assert.deepEqual(problems, []);
    const config = { ...configOf([]), failover: { default: value } } as Config;
    const found = findConfigWarnings(config);
    assert.equal(found.length, warnings.length, found.join("\n"));
    for (const [at, warning] of warnings.entries()) assert.match(found[at] ?? "", warning);
  });
}
