import assert from "node:assert/strict";
import { test } from "node:test";
import { buildStatus } from "../../src/http/status/status.ts";
import { withoutPast } from "../../src/model/member.ts";
import { isProblemCode, kindOf, PROBLEMS, type ProblemCode } from "../../src/model/problems.ts";
import { foldProblems } from "../../src/problems/causes.ts";
import type { StatusFacts } from "../../src/problems/facts.ts";
import type { Problem } from "../../src/problems/problem.ts";
import { facts, member, NOW_MS } from "../http/facts.ts";

/** @param text `CODE OBJECT`, and then the clusters that it names */
function problem(text: string): Problem {
  const [code, object = "", ...clusters] = text.split(" ") as [ProblemCode, ...string[]];
  return { severity: kindOf(code).severity, code, object, message: "", clusters };
}

function fold(...texts: readonly string[]): readonly string[] {
  return foldProblems(texts.map(problem), "east").map(({ severity, code, consequences }) =>
    [severity, code, ...consequences.map((each) => each.code)].join(" "),
  );
}

const codesOf = (given: Partial<StatusFacts>) => buildStatus(facts(given)).problems.map(({ code }) => code);

test("foldProblems puts everything that a dead cluster causes under its silence, with the worst severity", () => {
  assert.deepEqual(
    fold(
      "PathBroken west",
      "NoReachableEndpoint shop/db west",
      "Isolated east",
      "PeerSilent west",
      "HandshakeTimeout x",
    ),
    ["critical PeerSilent PathBroken NoReachableEndpoint Isolated HandshakeTimeout"],
  );
});

test("foldProblems follows a chain to its first cause", () => {
  assert.deepEqual(
    fold(
      "OutsideNoAddress shop/db",
      "NoReachableEndpoint shop/db west",
      "PeerSilent west",
      "CertificateExpired west",
    ),
    ["critical CertificateExpired NoReachableEndpoint OutsideNoAddress PeerSilent"],
  );
  assert.deepEqual(fold("ClusterDnsNotForwarding zone", "DnsNotSynced east", "ApiUnavailable east"), [
    "critical ApiUnavailable ClusterDnsNotForwarding DnsNotSynced",
  ]);
  assert.deepEqual(fold("NoReachableEndpoint shop/db east", "NodeDown nodes"), [
    "critical NodeDown NoReachableEndpoint",
  ]);
});

test("foldProblems keeps problems of other clusters and services apart", () => {
  assert.deepEqual(
    fold("PeerSilent west", "PathBroken north", "NothingReady shop/db", "NoReachableEndpoint shop/x north"),
    ["critical NothingReady", "critical PathBroken NoReachableEndpoint", "warning PeerSilent"],
  );
});

test("foldProblems keeps each problem exactly once, also if all codes occur together", () => {
  const all = Object.keys(PROBLEMS)
    .filter(isProblemCode)
    .map((code) => problem(`${code} east east`));
  const folded = foldProblems(all, "east").flatMap(({ causes, consequences }) => [
    ...causes,
    ...consequences,
  ]);
  assert.equal(folded.length, all.length);
  assert.deepEqual(new Set(folded), new Set(all));
});

test("an interrupted handshake is no problem while all peers are reachable", () => {
  for (const reason of ["NoStream", "HandshakeFailed", "HandshakeTimeout"] as const) {
    const last = { reason, message: "", atMs: NOW_MS };
    const strangers = { refused: 1, last };
    assert.deepEqual(
      codesOf({ members: [withoutPast(member("west", { lastRefusal: last }))], strangers }),
      [],
    );
    assert.deepEqual(codesOf({ members: [member("west", { verdict: "relayed" })], strangers }), []);
    assert.deepEqual(codesOf({ members: [member("west", { verdict: "unreachable" })], strangers }), [
      "PeerSilent",
      reason,
    ]);
  }
});

test("a delay of two seconds begins no critical problem, and an outage does", () => {
  const { api, dns } = facts();
  const after = (seconds: number) =>
    codesOf({
      api: { ...api, available: false, downSeconds: seconds },
      dns: { ...dns, selfCheck: { ok: false, message: "", failures: seconds } },
    });
  assert.deepEqual(after(2), []);
  assert.deepEqual(after(5), ["DnsSelfCheckFailed", "ApiUnavailable"]);
});
