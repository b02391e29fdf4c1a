import assert from "node:assert/strict";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, test } from "node:test";
import { readConfig } from "../../src/config/read-config.ts";

const folder = mkdtempSync(join(tmpdir(), "causeway-checks-"));
const file = join(folder, "daemon.yaml");
writeFileSync(
  file,
  'tls: {certificateFile: tls.crt, keyFile: tls.key}\ntrust: [{caFile: ca.crt, clusters: ["*"]}]\n',
);
after(() => rmSync(folder, { recursive: true }));

for (const { argv, expected } of [
  {
    argv: ["--dns-listen", "localhost:5301"],
    expected: /--dns-listen must be IPv4 address:port .*"localhost:5301"$/,
  },
  {
    argv: ["--dns-listen", "*:1053"],
    expected: /--dns-listen must be .*:port for every address.*"\*:1053"$/,
  },
  { argv: ["--dns-listen", "999.1.1.1:1053"], expected: /--dns-listen must be/ },
  { argv: ["--http-listen", "*:8300"], expected: /--http-listen must be/ },
  { argv: ["--gossip-listen", "999.1.1.1:7300"], expected: /--gossip-listen must be/ },
  {
    argv: ["--http-listen", ":7300"],
    expected: /gossip\.listen and http\.listen must not have the same port: got :7300 and :7300$/,
  },
  { argv: ["--status-listen", "127.0.0.1:8300"], expected: /http\.listen and status\.listen must not/ },
  {
    argv: ["--http-listen", "127.0.0.1:8300", "--status-listen", "localhost:8300"],
    expected: /http\.listen and status\.listen must not/,
  },
  { argv: ["--dns-zones", "a.example,A.example."], expected: /dns\.zones: "a\.example" is listed twice$/ },
  { argv: ["--dns-listen", "127.0.0.1:8310"], expected: /dns\.listen and status\.listen must not/ },
  { argv: ["--dns-listen", "0.0.0.0:53,127.0.0.1:53"], expected: /dns\.listen and dns\.listen must not/ },
  { argv: ["--dns-listen", "[::]:53,[::1]:53"], expected: /dns\.listen and dns\.listen must not/ },
]) {
  test(`readConfig refuses ${argv.join(" ")}`, () => {
    assert.throws(() => readConfig(["--config", file, "--check-config=settings", ...argv], {}), {
      code: "CONFIG_INVALID",
      message: expected,
    });
  });
}

for (const argv of [
  ["--dns-listen", "[::]:53,127.0.0.1:53"],
  ["--dns-listen", "0.0.0.0:53,[::1]:53"],
  ["--dns-listen", ":0,127.0.0.1:0"],
  ["--status-listen", ":8300"],
  ["--http-listen", "localhost:8300"],
  ["--http-listen", "127.0.0.1:8300", "--status-listen", "127.0.0.2:8300"],
]) {
  test(`readConfig accepts ${argv.join(" ")}`, () => {
    const command = readConfig(["--config", file, "--check-config=settings", ...argv], {});
    assert.equal(command.kind, "check");
  });
}
