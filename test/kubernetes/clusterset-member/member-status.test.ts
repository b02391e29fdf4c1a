import assert from "node:assert/strict";
import { test } from "node:test";
import { memberStatus } from "../../../src/kubernetes/clusterset-member/member-status.ts";
import { headJson } from "../../../src/kubernetes/clusterset-member/stored-head.ts";
import { items, text } from "../../../src/text/json.ts";
import { EAST, WEST } from "../../resolve/builders.ts";
import { memberView } from "../world.ts";

const META = {
  namespace: "",
  name: "west",
  uid: "",
  resourceVersion: "",
  generation: 1,
  deleting: false,
  labels: {},
  annotations: {},
  owners: [],
};

test("memberStatus keeps fields without a new value, and truncates long ones", () => {
  const observed = {
    instanceUid: "u",
    region: "eu",
    addresses: ["a:1"],
    head: { epoch: "1" },
    conditions: [
      { type: "X", status: "True", reason: "Y", message: "", lastTransitionTime: "2026-01-01T00:00:00Z" },
    ],
  };
  const view = memberView(WEST, {
    cause: "c".repeat(5_000),
    lastRefusal: { reason: "BadCertificate", message: "m".repeat(5_000), atMs: 0 },
  });
  const status = memberStatus(view, observed, 0);
  assert.deepEqual(
    { ...status, cause: undefined, lastRefusal: undefined, conditions: items(status.conditions).slice(0, 1) },
    {
      ...observed,
      verdict: "connected",
      since: "2026-01-01T00:00:00Z",
      cause: undefined,
      lagSeconds: 0,
      records: 0,
      services: 0,
      endpoints: 0,
      refused: 0,
      lastRefusal: undefined,
    },
  );
  assert.equal(text(status.cause).length, 4_096);
  const long = memberView(WEST, { addresses: Array.from({ length: 100 }, () => "x".repeat(600)) });
  assert.deepEqual(
    (memberStatus(long, {}, 0).addresses as readonly string[]).map(({ length }) => length),
    Array.from({ length: 64 }, () => 512),
  );
});

test("memberStatus keeps the time of a verdict, except of unreachable", () => {
  const observed = (verdict: string) => ({ verdict, since: "2026-01-01T00:00:00Z" });
  const sinceMs = Date.UTC(2026, 0, 1, 1);
  const sinceOf = (verdict: "unreachable" | "connected") =>
    memberStatus(memberView(WEST, { verdict, sinceMs }), observed(verdict), sinceMs).since;
  assert.equal(sinceOf("unreachable"), "2026-01-01T01:00:00Z");
  assert.equal(sinceOf("connected"), "2026-01-01T00:00:00Z");
});

test("memberStatus never decreases the epoch of this cluster", () => {
  const observed = { head: { epoch: "9", nonce: "n", seq: "0", beacon: "0" } };
  const head = { epoch: 8n, nonce: "o", seq: 5n, beacon: 1n };
  assert.deepEqual(memberStatus(memberView(EAST, { head }), observed, 0).head, observed.head);
  assert.deepEqual(memberStatus(memberView(WEST, { head }), observed, 0).head, headJson(head));
  assert.deepEqual(
    memberStatus(memberView(EAST, { head: { ...head, epoch: 9n } }), observed, 0).head,
    headJson({ ...head, epoch: 9n }),
  );
});

test("memberStatus removes the last refusal after a revocation was withdrawn", () => {
  const refusedFor = (reason: string, revoked: boolean) => {
    const observed = { lastRefusal: { reason, message: "", at: "2026-01-01T00:00:00Z" } };
    const object = { meta: META, spec: { revoked }, status: observed };
    return memberStatus(memberView(WEST), observed, 0, object).lastRefusal !== undefined;
  };
  assert.deepEqual(
    [refusedFor("Revoked", true), refusedFor("Revoked", false), refusedFor("BadSignature", false)],
    [true, false, true],
  );
});

test("memberStatus keeps a refusal of exports while the state of the cluster is unknown, as after a restart", () => {
  const observed = {
    lastRefusal: { reason: "NamespaceNotGranted", message: "", at: "2026-01-01T00:00:00Z" },
  };
  const isKept = (verdict: "unknown" | "connected") =>
    memberStatus(memberView(WEST, { verdict }), observed, 0).lastRefusal !== undefined;
  assert.deepEqual([isKept("unknown"), isKept("connected")], [true, false]);
});
