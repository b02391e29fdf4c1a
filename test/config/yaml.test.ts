import assert from "node:assert/strict";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, before, describe, test } from "node:test";
import type { Config } from "../../src/config/config.ts";
import { readConfig } from "../../src/config/read-config.ts";

const BASE = `tls: {certificateFile: /certs/tls.crt, keyFile: /certs/tls.key}
trust: [{caFile: /certs/ca.crt, clusters: ["*"]}]
`;

describe("a configuration file", () => {
  let folder = "";
  before(() => {
    folder = mkdtempSync(join(tmpdir(), "causeway-yaml-"));
  });
  after(() => rmSync(folder, { recursive: true }));

  function read(content: string | Uint8Array, ...argv: readonly string[]): Config {
    const file = join(folder, "daemon.yaml");
    writeFileSync(file, content);
    const command = readConfig(["--config", file, "--check-config=settings", ...argv], {});
    assert(command.kind === "check");
    return command.config;
  }

  for (const [written, text] of [
    ["010", "010"],
    ["1.10", "1.10"],
    ["1e3", "1e3"],
    ["0x10", "0x10"],
    ["1_000", "1_000"],
    ["12345678901234567890", "12345678901234567890"],
    ["2026-01-02", "2026-01-02"],
    ["yes", "yes"],
    ["No", "No"],
    ["True", "True"],
    ["null", ""],
    ["~", ""],
    ["", ""],
    ['""', ""],
    ['"null"', "null"],
    ["'010'", "010"],
    ["!!str 010", "010"],
  ] as const) {
    test(`keeps the value of a text setting as it was written: ${written}`, () => {
      assert.equal(read(`${BASE}region: ${written}\n`).region, text);
    });
  }

  test("keeps text as it was written in every kind of setting", () => {
    const config = read(`clusterId: 010
network: 1.10
namespace: 0123
gossip: {hubs: [010, 1e3], peers: [a.example:7300]}
replica: {name: 007}
kubernetes: {context: 1.0}
dns: {zones: [0010]}
tls: {certificateFile: 0.10, keyFile: 0.20}
trust: [{caFile: 1.10, clusters: [010, 020]}]
grants: [{clusters: [010], namespaces: [0123, true]}]
failover: {default: {tiers: [{type: Regions, regions: [010, 1.10]}]}}
`);
    assert.deepEqual(
      [config.clusterId, config.network, config.namespace, config.gossip.hubs, config.replica.name],
      ["010", "1.10", "0123", ["010", "1e3"], "007"],
    );
    assert.deepEqual([config.kubernetes.context, config.dns.zones], ["1.0", ["0010"]]);
    assert.deepEqual([config.tls.certificateFile, config.tls.keyFile], ["0.10", "0.20"]);
    assert.deepEqual(config.trust, [{ caFile: "1.10", clusters: ["010", "020"] }]);
    assert.deepEqual(config.grants, [{ clusters: ["010"], namespaces: ["0123", "true"] }]);
    assert.match(JSON.stringify(config.failover.default), /\["010","1\.10"\]/);
  });

  test("uses the YAML value of a number or boolean if its written text is invalid", () => {
    const { clusterId, region, clusterset } = read(`${BASE}clusterId: True\nregion: +1\nclusterset: 1.0\n`);
    assert.deepEqual([clusterId, region, clusterset], ["true", "1", "1"]);
  });

  test("does not parse the value of a flag as YAML", () => {
    assert.equal(read(BASE, "--region", "010").region, "010");
  });

  for (const [written, value] of [
    ["7", 7],
    ['"7"', 7],
    ["0x10", 16],
    ["1e3", 1000],
    ["007", 7],
    ["7.0", 7],
    ['""', 5],
    ["~", 5],
  ] as const) {
    test(`reads an integer as YAML does: ${written}`, () => {
      assert.equal(read(`${BASE}dns: {ttlSeconds: ${written}}\n`).dns.ttlSeconds, value);
    });
  }
  test("reads integers within lists with and without quotes", () => {
    for (const written of ["100", '"100"', "1e2"]) {
      const { grants } = read(`${BASE}grants: [{clusters: [west], maxServices: ${written}}]\n`);
      assert.equal(grants[0]?.maxServices, 100, written);
    }
  });
  for (const written of ["1.5", "true", "1_000", ".inf"]) {
    test(`refuses a value that is not an integer, and quotes it as written: ${written}`, () => {
      assert.throws(
        () => read(`${BASE}dns: {ttlSeconds: ${written}}\n`),
        (error: Error) =>
          error.message.includes(`dns.ttlSeconds must be an integer from 0 to 3600 (s): got "${written}"`),
      );
    });
  }

  const bytes = (text: string, order: "le" | "be") => {
    const utf16 = Buffer.from(text, "utf16le");
    return order === "le" ? utf16 : utf16.swap16();
  };
  const text = `# Zürich\n${BASE}region: eu\ndns:\n  zones:\n    - clusterset.local\n`;
  for (const [what, content] of [
    ["a byte order mark", `\uFEFF${text}`],
    ["UTF-16LE", bytes(`\uFEFF${text}`, "le")],
    ["UTF-16BE", bytes(`\uFEFF${text}`, "be")],
    ["CRLF line ends", text.replaceAll("\n", "\r\n")],
    ["CR line ends", text.replaceAll("\n", "\r")],
    ["no final newline", text.trimEnd()],
    ["document marks", `---\n${text}...\n`],
    ["an empty second document", `${text}---\n`],
    ["a comment in Latin-1", Buffer.from(text, "latin1")],
    ["an anchor and its alias", text.replace("region: eu", "region: &here eu\nnetwork: *here")],
    ["spaces and tabs at the ends of lines", text.replaceAll("\n", " \t\n")],
  ] as const) {
    test(`is read when it has ${what}`, () => {
      const { region, dns } = read(content);
      assert.deepEqual([region, dns.zones], ["eu", ["clusterset.local"]]);
    });
  }

  test("is refused with the cause when it has UTF-16 without a byte order mark", () => {
    for (const order of ["le", "be"] as const)
      assert.throws(
        () => read(bytes(text, order)),
        /daemon\.yaml.* UTF-16 without a byte order mark: save it as UTF-8/,
      );
  });

  test("merges maps with <<, and prefers explicit keys", () => {
    const { dns } = read(`${BASE}dns: {<<: [&more {ttlSeconds: 7, workers: 2}], ttlSeconds: 9}\n`);
    assert.deepEqual([dns.ttlSeconds, dns.workers], [9, 2]);
  });

  test("keeps the defaults of a group without keys", () => {
    assert.equal(read(`${BASE}dns:\n  # ttlSeconds: 9\nregion: eu\n`).dns.ttlSeconds, 5);
  });

  for (const zone of ["clusterset.local.", "ClusterSet.Local", "CLUSTERSET.LOCAL."]) {
    test(`reads ${zone} as the zone clusterset.local`, () => {
      assert.deepEqual(read(`${BASE}dns: {zones: [${zone}]}`).dns.zones, ["clusterset.local"]);
    });
  }

  const bomb = Array.from(
    { length: 9 },
    (_, n) => `x${n}: &x${n} [${`${n === 0 ? "a" : `*x${n - 1}`},`.repeat(9)}]`,
  );
  for (const [what, content, expected] of [
    [
      "an IPv6 address without quotes",
      "gossip:\n  listen: [::1]:7351\n",
      'line 4, "listen: [::1]:7351": put the address in quotes: "[::1]:7351"',
    ],
    [
      "an IPv6 address without quotes in a list",
      "gossip: {peers: [[2001:db8::1]:7300]}\n",
      'put the address in quotes: "[2001:db8::1]:7300"',
    ],
    [
      "a * without quotes",
      "grants: [{clusters: [*]}]\n",
      'line 3, "grants: [{clusters: [*]}]": put a text that begins with * in quotes',
    ],
    [
      "a * and a port without quotes",
      "http: {listen: *:8300}\n",
      'line 3, "http: {listen: *:8300}": no anchor &:8300 stands before *:8300; put a text that begins with * in quotes',
    ],
    ["a tab", "dns:\n\tttlSeconds: 5\n", 'line 4, "ttlSeconds: 5": it is indented with a tab: use spaces'],
    ["a duplicate key", "region: eu\nregion: us\n", 'line 4, "region: us": this key occurs twice'],
    [
      "an unclosed list",
      "region: eu\ngossip: {peers: [a:1\n",
      'line 4, "gossip: {peers: [a:1": a { or [ is not closed',
    ],
    ["no space after a colon", "region:eu\n", 'line 3, "region:eu": write "key: value", with a space'],
    ["a text with a colon", "region: a: b\n", 'line 3, "region: a: b": put a text with a colon in quotes'],
    ["a text that begins with @", "region: @eu\n", "put a text that begins with this character in quotes"],
    [
      "a key that is indented wrongly",
      "dns:\n  ttlSeconds: 3\n workers: 2\n",
      'line 5, "workers: 2": its indentation differs',
    ],
    [
      "a template's braces",
      "region: {{ .Values.region }}\n",
      'line 3, "region: {{ .Values.region }}": this file is a template',
    ],
    ["two documents", "---\nregion: eu\n", "it has several documents, the second from line 4"],
    ["an expanding alias", `${bomb.join("\n")}\n`, "it has more than 100000 values"],
    ["an alias within its own anchor", "region: &r [*r]\n", "no anchor &r stands before *r"],
    ["100 levels", `region: ${"[".repeat(100)}${"]".repeat(100)}\n`, "it is nested more than 64 levels deep"],
  ] as const) {
    test(`is refused with line and advice when it has ${what}`, () => {
      assert.throws(
        () => read(BASE + content),
        (error: Error) => {
          assert(error.message.includes(expected), error.message);
          return true;
        },
      );
    });
  }

  test("is refused with a single error if it is empty", () => {
    for (const content of ["", "\n", "# nothing\n", "---\n"])
      assert.throws(() => read(content), /^DaemonError: Cannot start:\n {2}- config file ".*" is empty$/);
  });

  for (const [content, advice] of [
    [`\`\`\`yaml\n${BASE}\`\`\`\n`, /line 1, .*: remove this line/],
    [`${BASE}region:\u00A0eu\n`, /line 3, .*: it has a no-break space/],
  ] as const) {
    test(`is refused with advice if it was copied from a web page: ${JSON.stringify(content.slice(0, 8))}`, () => {
      assert.throws(() => read(content), advice);
    });
  }

  test("is refused if no space follows the colons", () => {
    assert.throws(
      () => read("region:eu\nzone:a\n"),
      /its top level must be a map of keys, like "region: eu" \(with a space/,
    );
  });

  for (const [content, argv, expected] of [
    ["regoin: eu", [], 'daemon.yaml", line 3, is unknown: did you mean region?'],
    ["dns:\n  ttlSecond: 7", [], 'daemon.yaml", line 4, is unknown: did you mean dns.ttlSeconds?'],
    ["cluster_id: east", [], "is unknown: did you mean clusterId?"],
    ["heartbeatMs: 100", [], "is unknown: did you mean gossip.heartbeatMs?"],
    ["colour: red", [], "is unknown (see --help)"],
    ["", ["--clusterid", "east"], "flag --clusterid is unknown: did you mean --cluster-id?"],
    ["", ["--check-conifg"], "flag --check-conifg is unknown: did you mean --check-config?"],
    ["", ["--check-config=all"], '--check-config cannot have the value "all" (see --help)'],
  ] as const) {
    test(`suggests a similar name for an unknown setting: ${content || argv.join(" ")}`, () => {
      assert.throws(
        () => read(BASE + content, ...argv),
        (error: Error) => {
          assert(error.message.includes(expected), error.message);
          return true;
        },
      );
    });
  }
});

test("suggests a similar name for an unknown variable", () => {
  assert.throws(
    () => readConfig([], { CAUSEWAY_CLUSTERID: "east" }),
    /CAUSEWAY_CLUSTERID is unknown: did you mean CAUSEWAY_CLUSTER_ID\?/,
  );
});

test("a start without a configuration file is refused with a single error", () => {
  assert.throws(() => readConfig([], {}), {
    message:
      "Cannot start:\n  - no configuration: name its file with --config FILE or CAUSEWAY_CONFIG (see --help)",
  });
});
