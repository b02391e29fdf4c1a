import assert from "node:assert/strict";
import { test } from "node:test";
import { CorefileError, contentOf, parseCorefile } from "../../../src/setup/cluster-dns/corefile.ts";
import { removeForwarding } from "../../../src/setup/cluster-dns/remove-forwarding.ts";
import { NAMESPACE } from "../../../src/setup/deploy-files.ts";
import * as fc from "../../support/fast-check.ts";
import { coreDns, DnsObjects, daemonSettings } from "./platforms.ts";

const DIRECTIVES = [
  "errors",
  "reload # clusterset.local:53 {",
  "bind 127.0.0.53 ::1",
  "bind lo {\nexcept 127.0.0.1\n}",
  "import custom/*.server",
  "import custom/*.override",
  "forward . /etc/resolv.conf\n{\nforce_tcp\n}",
  "forward 9.10.in-addr.arpa 10.0.0.2",
  "hosts { fallthrough }",
  'template IN A corp {\nanswer "{{ .Name }} \\"} # clusterset.local\n{"\n}',
  "rewrite name suffix .corp .svc.clusterset.local",
];
const KUBERNETES = [
  "kubernetes cluster.local",
  "kubernetes cluster.local in-addr.arpa ip6.arpa {\nfallthrough\n}",
];
const NEIGHBOURS = [
  "",
  "# END causeway",
  "(shared) {\nlog\n}",
  "a.example,\nb.example:5353 {\n}",
  "tls://clusterset.local {\nforward . 10.0.0.2\n}",
  "10.9.0.0/15 {\nforward . 10.0.0.2\n}",
  "import custom/*.server",
];

const corefiles = fc
  .record({
    port: fc.constantFrom(53, 1053),
    kubernetes: fc.constantFrom(...KUBERNETES),
    directives: fc.shuffledSubarray(DIRECTIVES),
    neighbours: fc.shuffledSubarray(NEIGHBOURS),
    mainAt: fc.nat(NEIGHBOURS.length),
    hasBraces: fc.boolean(),
    indent: fc.constantFrom("", "  ", "\t"),
    lineEnd: fc.constantFrom("\n", "\r\n"),
    ending: fc.constantFrom("", "\n", "\n\n", " # end"),
  })
  .map(({ port, kubernetes, directives, neighbours, mainAt, hasBraces, indent, lineEnd, ending }) => {
    const body = [...directives, kubernetes].join("\n");
    const main = hasBraces ? `.:${port} {\n${body}\n}` : `.:${port}\n${body}`;
    const parts = neighbours.toSpliced(hasBraces ? mainAt : neighbours.length, 0, main);
    return { port, text: (parts.join("\n").replaceAll(/^/gm, indent) + ending).replaceAll("\n", lineEnd) };
  });

const settings = fc.record({
  zones: fc.shuffledSubarray(["clusterset.local", "mesh.example"], { minLength: 1 }),
  reverseRanges: fc.subarray(["10.1.0.0/16", "10.2.0.0/23", "fd00:1::/47"]),
});

test("a changed Corefile parses and forwards all zones, a second run changes nothing, and the removal restores it", async () => {
  await fc.assert(
    fc.property(
      corefiles,
      fc.boolean(),
      fc.array(settings, { minLength: 1, maxLength: 3 }),
      async ({ text, port }, hasCustom, runs) => {
        const cluster = new DnsObjects([...coreDns(text, { port, hasCustom }), daemonSettings({})]);
        for (const dns of runs) {
          cluster.filesOf("causeway")["daemon.yaml"] = JSON.stringify({ dns });
          await cluster.install();
          const { changes, missingZones, instructions } = await cluster.plan();
          assert.deepEqual([changes, missingZones, instructions], [[], [], []]);
        }
        await removeForwarding(cluster.api, NAMESPACE);
        assert.equal(cluster.filesOf("coredns").Corefile, text);
        assert.deepEqual(cluster.filesOf("coredns-custom"), {});
      },
    ),
    { numRuns: 300 },
  );
});

test("parseCorefile reads quotes, comments, commas and a block without braces as CoreDNS does", () => {
  const text = '\ufeffa, # b {\n c\n{\n log "x # }\\"" y#z\n}\nimport d\n.\nhosts { fallthrough }\nimport e';
  assert.deepEqual(parseCorefile(text).map(contentOf), [
    'a, c {log x # }\\" y {}}',
    "import d {}",
    ". {hosts {fallthrough {}};import e {}}",
  ]);
});

test("parseCorefile throws only CorefileError, whatever the text", async () => {
  for (const text of [". {", '. {\nlog "\n}', "}", ". {\n".repeat(100_000)])
    assert.throws(() => parseCorefile(text), CorefileError);
  const texts = fc.string({ unit: fc.constantFrom("{", "}", '"', "\\", "#", ",", " ", "\n", "a", "import") });
  await fc.assert(
    fc.property(texts, (text) => {
      try {
        parseCorefile(text);
      } catch (error) {
        assert.ok(error instanceof CorefileError);
      }
    }),
  );
});
