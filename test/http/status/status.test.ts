import assert from "node:assert/strict";
import { test } from "node:test";
import { buildStatus } from "../../../src/http/status/status.ts";
import { parseClusterId, parseServiceName } from "../../../src/model/names.ts";
import { findRoots } from "../../../src/problems/causes.ts";
import type { StatusFacts } from "../../../src/problems/facts.ts";
import { exporter, facts, imported, member, NOW_MS } from "../facts.ts";

const base = facts();

function problemCodes(overrides: Partial<StatusFacts>): readonly string[] {
  return buildStatus(facts(overrides)).problems.map(({ code, object }) => `${code} ${object}`);
}

test("buildStatus returns 64-bit numbers as decimal strings and times in RFC 3339", () => {
  const status = JSON.parse(JSON.stringify(buildStatus(facts()))) as ReturnType<typeof buildStatus>;
  assert.equal(status.schema, "causeway.dev/status/v1");
  assert.equal(status.self.head?.epoch, "1152921504606846976");
  assert.equal(status.self.uptimeSeconds, 90);
  assert.equal(status.self.startedAt, "2026-11-24T02:58:30.000Z");
  assert.deepEqual(
    status.peers.map(({ cluster, verdict, since, sentSeq }) => ({ cluster, verdict, since, sentSeq })),
    [{ cluster: "west", verdict: "connected", since: "2026-11-24T02:59:00.000Z", sentSeq: "9" }],
  );
});

test("buildStatus returns no problem for a healthy daemon", () => {
  assert.deepEqual(problemCodes({ imports: [{ imported: imported("shop/cart") }] }), []);
});

test("buildStatus sorts problems by severity, then by effect on clients", () => {
  const lastRefusal = { reason: "HandshakeTimeout" as const, message: "no answer", atMs: NOW_MS };
  const { problems } = buildStatus(
    facts({
      self: { ...facts().self, isolated: true },
      strangers: { refused: 1, last: lastRefusal },
      members: [member("west", { verdict: "unreachable" })],
      imports: [
        { imported: imported("shop/a", { namespaceExists: false }) },
        { imported: imported("shop/b", { clusters: [exporter("west")] }) },
      ],
    }),
  );
  assert.deepEqual(
    problems.map(({ severity, code }) => `${severity} ${code}`),
    [
      "critical NothingReady",
      "warning Isolated",
      "warning PeerSilent",
      "warning HandshakeTimeout",
      "info NamespaceMissing",
    ],
  );
});

test("buildStatus omits the date of an export that no Date can represent", () => {
  const exportedAt = (exportedAtMs: number) => {
    const cart = imported("shop/cart", { clusters: [exporter("west", { exportedAtMs })] });
    return buildStatus(facts({ imports: [{ imported: cart }] })).imports[0]?.clusters[0]?.exportedAt;
  };
  assert.equal(exportedAt(NOW_MS), "2026-11-24T03:00:00.000Z");
  for (const ms of [Number.MAX_SAFE_INTEGER, Number.MIN_SAFE_INTEGER])
    assert.equal(exportedAt(ms), undefined);
});

test("buildStatus includes the objects of an import and the last dial error of a peer", () => {
  const objects = { derivedService: "derived-x", slices: ["causeway-x-0"], conditions: [] };
  const dialProblem = { address: "10.0.0.1:7300", message: "ETIMEDOUT", atMs: NOW_MS };
  const status = buildStatus(
    facts({
      imports: [{ imported: imported("shop/cart") }],
      objectsOf: (service) => (service === "shop/cart" ? objects : { slices: [], conditions: [] }),
      members: [member("west", { verdict: "unreachable", dialProblem })],
    }),
  );
  assert.equal(status.imports[0]?.derivedService, "derived-x");
  assert.deepEqual(status.imports[0]?.slices, ["causeway-x-0"]);
  const lastError = { address: "10.0.0.1:7300", message: "ETIMEDOUT", at: "2026-11-24T03:00:00.000Z" };
  assert.deepEqual(status.peers[0]?.lastError, lastError);
  assert.match(status.problems[0]?.message ?? "", /10\.0\.0\.1:7300: ETIMEDOUT/);
});

test("buildStatus sorts exports and imports by name", () => {
  const names = ["shop/b", "shop/a", "alpha/z"];
  const status = buildStatus(facts({ imports: names.map((name) => ({ imported: imported(name) })) }));
  assert.deepEqual(
    status.imports.map(({ service }) => service),
    ["alpha/z", "shop/a", "shop/b"],
  );
});

test("buildStatus omits a refusal after ten minutes", () => {
  const lastRefusal = {
    reason: "WrongCluster" as const,
    message: "speaks for north",
    atMs: NOW_MS - 11 * 60_000,
  };
  assert.deepEqual(problemCodes({ members: [member("west", { lastRefusal })] }), []);
});

test("buildStatus omits the refusal of a relayed head once its origin is connected", () => {
  const message = 'The certificate that signed the head of "north" was not received, or is not trusted';
  const relay = member("west", {
    lastRefusal: { reason: "CertificateUnknown", message, atMs: NOW_MS, origin: parseClusterId("north") },
  });
  const codesWith = (...others: StatusFacts["members"]) =>
    buildStatus(facts({ members: [relay, ...others] })).problems.map(({ code }) => code);
  assert.deepEqual(codesWith(), ["CertificateUnknown"]);
  assert.deepEqual(codesWith(member("north", { verdict: "relayed" })), ["CertificateUnknown"]);
  assert.deepEqual(codesWith(member("north")), []);
});

test("buildStatus omits a refused connection if a member connected later", () => {
  const last = { reason: "NoCertificate" as const, message: "no identity", atMs: NOW_MS - 5_000 };
  const codesWhenConnected = (sinceMs: number) =>
    problemCodes({ strangers: { refused: 1, last }, members: [member("west", { sinceMs })] });
  assert.deepEqual(codesWhenConnected(NOW_MS - 9_000), ["NoCertificate unverified cluster"]);
  assert.deepEqual(codesWhenConnected(NOW_MS - 1_000), []);
});

test("buildStatus does not report the failed epoch claim of a former leader", () => {
  const numberingProblem = "This replica is not the leader, and may not write";
  assert.deepEqual(problemCodes({ self: { ...base.self, sequencer: false, numberingProblem } }), []);
});

test("buildStatus says whether the certificate expires or has expired", () => {
  const messageAt = (certificateNotAfterMs: number) =>
    buildStatus(facts({ self: { ...base.self, certificateNotAfterMs } })).problems[0]!.message;
  assert.match(messageAt(NOW_MS + 1_000), /cluster expires /);
  assert.match(messageAt(NOW_MS - 1_000), /cluster expired /);
});

test("buildStatus reports no critical problem during a slow start", () => {
  const replica = { name: "a", cause: "", sinceMs: NOW_MS - 90_000, isCandidate: false, siblings: [] };
  for (const available of [false, true]) {
    const starting = {
      self: { ...base.self, replica },
      dns: { ...base.dns, synced: false },
      api: { ...base.api, available, server: available ? base.api.server : "" },
    };
    assert.deepEqual(problemCodes(starting), ["Starting east"]);
  }
});

test("buildStatus forgets a failed connection once a member has connected, even if that member is lost later", () => {
  const last = { reason: "UntrustedAuthority", message: "unknown CA", atMs: NOW_MS - 60_000 } as const;
  const west = member("west", { verdict: "unreachable", sinceMs: NOW_MS, lastHeardMs: NOW_MS - 5_000 });
  assert.deepEqual(problemCodes({ strangers: { refused: 1, last }, members: [west] }), ["PeerSilent west"]);
});

test("buildStatus names the cluster whose departure took away a name that clients use", () => {
  const withdrawnImports = [
    { service: parseServiceName("shop/cart"), atMs: NOW_MS, exporters: ["west"], isNamespaceDeleted: false },
  ];
  const { problems } = buildStatus(
    facts({ withdrawnImports, members: [member("west", { verdict: "left" })] }),
  );
  assert.deepEqual(
    problems.map(({ severity, code }) => `${severity} ${code}`),
    ["critical ImportWithdrawn"],
  );
  assert.match(problems[0]!.message, /west has left the clusterset$/);
});

test("buildStatus blames a missing grant for a withdrawn import only if it refuses that service", () => {
  const withheld = [
    { reason: "NamespaceNotGranted" as const, count: 1, message: "1 service is not imported" },
  ];
  const causeOf = (notGranted: readonly string[]) => {
    const service = parseServiceName("shop/cart");
    const withdrawnImports = [
      { service, atMs: NOW_MS, exporters: ["west"], isNamespaceDeleted: false, notGranted },
    ];
    const { problems } = buildStatus(facts({ withdrawnImports, members: [member("west", { withheld })] }));
    const withdrawn = problems.find(({ code }) => code === "ImportWithdrawn")!;
    return [findRoots(problems, "east")(withdrawn).code, withdrawn.message.split(": ").at(-1)];
  };
  assert.deepEqual(causeOf([]), ["ImportWithdrawn", "west no longer exports it"]);
  assert.deepEqual(causeOf(["west"]), [
    "NamespaceNotGranted",
    "west no longer exports it, or may not export it here",
  ]);
});

test("buildStatus reports as critical that this cluster leaves or has left, with the command that undoes it", () => {
  for (const [state, code] of [
    ["leaving", "ClusterLeaving"],
    ["left", "ClusterLeft"],
  ] as const) {
    const own = member("east", {
      self: true,
      record: {
        cluster: parseClusterId("east"),
        instanceUid: "",
        addresses: [],
        region: "",
        zone: "",
        network: "",
        drainSeconds: 0,
        softwareVersion: "",
        state,
      },
    });
    const [problem] = buildStatus(facts({ members: [own] })).problems;
    assert.deepEqual([problem?.severity, problem?.code], ["critical", code]);
    assert.ok(
      problem?.message.endsWith(
        `kubectl patch clustersetmembers.causeway.dev east --type merge -p '{"spec":{"leave":null}}'`,
      ),
    );
  }
});
