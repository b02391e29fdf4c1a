import assert from "node:assert/strict";
import { mkdtempDisposableSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, test } from "node:test";
import { readConfig } from "../../src/config/read-config.ts";

const folder = mkdtempDisposableSync(join(tmpdir(), "causeway-outside-"));
after(() => folder.remove());
const BASE = { config: join(folder.path, "daemon.yaml") };
writeFileSync(BASE.config, "tls: {certificateFile: tls.crt, keyFile: tls.key, caFile: ca.crt}\n");
const OUTSIDE = {
  "outside-listen": ":1054",
  "outside-zone": "Global.Example.com.",
  "outside-name-servers": "ns-east.example.com,ns-west.example.com",
  "outside-namespaces": "shop,team-*",
  "outside-allow": "10.0.0.0/8",
};

function read(flags: Readonly<Record<string, string>>): unknown {
  const argv = Object.entries({ ...BASE, ...flags }).map(([flag, value]) => `--${flag}=${value}`);
  return readConfig(["--check-config=settings", ...argv], {});
}

test("readConfig accepts a complete zone for outside clients, and stores its name in canonical form", () => {
  assert.match(JSON.stringify(read(OUTSIDE)), /"zone":"global\.example\.com"/);
});

test("readConfig names each setting that outside.listen needs", () => {
  const message =
    /outside.zone is missing.*outside.nameServers is missing.*outside.namespaces is missing.*outside.allow is missing/s;
  assert.throws(() => read({ "outside-listen": ":1054" }), { code: "CONFIG_INVALID", message });
});

for (const [flag, value, message] of [
  ["outside-listen", ":1053", /dns.listen and outside.listen must not have the same port/],
  ["outside-zone", "a.example,b.example", /--outside-zone must be a DNS name/],
  ["outside-zone", `${"a".repeat(63)}.${"b".repeat(62)}`, /outside.zone must have at most 125 characters/],
  ["outside-name-servers", "ns.global.example.com", /must not be in outside.zone/],
  ["outside-name-servers", "10.1.0.53", /must be host names/],
  ["outside-name-servers", "ns.example.com,NS.example.com", /listed twice/],
  ["outside-namespaces", "Shop", /--outside-namespaces must be namespaces/],
  ["outside-rate-limit-replies-per-second", "0", /must be an integer from 1 to/],
] as const) {
  test(`readConfig refuses --${flag} ${value}`, () => {
    assert.throws(() => read({ ...OUTSIDE, [flag]: value }), { code: "CONFIG_INVALID", message });
  });
}
