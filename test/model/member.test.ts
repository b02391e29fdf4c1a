import assert from "node:assert/strict";
import { test } from "node:test";
import { type MemberView, withoutPast } from "../../src/model/member.ts";
import type { ProblemCode } from "../../src/model/problems.ts";
import { memberView } from "../kubernetes/world.ts";
import { WEST } from "../resolve/builders.ts";

const NOW_MS = Date.UTC(2026, 10, 1);

/** Returns the reason of the last refusal, and then the reasons of all refusals, as `withoutPast` leaves them. */
function reasonsOf(
  view: Partial<MemberView>,
  ...reasons: readonly ProblemCode[]
): readonly (string | undefined)[] {
  const refusals = reasons.map((reason, at) => ({ reason, message: "no", atMs: NOW_MS + at }));
  const { lastRefusal, latestRefusals } = withoutPast(
    memberView(WEST, {
      ...view,
      lastRefusal: refusals.at(-1)!,
      latestRefusals: new Map(refusals.map((refusal) => [refusal.reason, refusal])),
    }),
  );
  return [lastRefusal?.reason, ...(latestRefusals?.keys() ?? [])];
}

test("withoutPast removes refusals of records that are accepted now", () => {
  const withheld = [{ reason: "NamespaceNotGranted" as const, count: 1, message: "no" }];
  assert.deepEqual(reasonsOf({ withheld }, "Equivocation", "NamespaceNotGranted"), [
    "NamespaceNotGranted",
    "Equivocation",
    "NamespaceNotGranted",
  ]);
  const lasting: readonly ProblemCode[] = [
    "NamespaceNotGranted",
    "AddressNotGranted",
    "OverQuota",
    "RecordInvalid",
    "TooManyServices",
  ];
  assert.deepEqual(reasonsOf({}, "Equivocation", ...lasting), ["Equivocation", "Equivocation"]);
  assert.deepEqual(reasonsOf({}, ...lasting), [undefined]);
});

test("withoutPast removes refused connections once there is a session", () => {
  const reasons: readonly ProblemCode[] = [
    "BadCertificate",
    "CertificateExpired",
    "HandshakeFailed",
    "HandshakeTimeout",
    "RefusedByPeer",
    "Revoked",
  ];
  assert.deepEqual(reasonsOf({ verdict: "connected", sinceMs: NOW_MS + 9 }, ...reasons), [undefined]);
  assert.deepEqual(
    reasonsOf({ verdict: "connected", sinceMs: NOW_MS - 9 }, ...reasons),
    ["Revoked", ...reasons.filter((reason) => !reason.startsWith("Handshake"))],
    "an interrupted handshake is no problem while an older session works",
  );
  assert.equal(reasonsOf({ verdict: "unreachable", sinceMs: NOW_MS + 9 }, ...reasons).length, 7);
  const forged = reasonsOf({ verdict: "connected", sinceMs: NOW_MS + 9 }, "WrongCluster");
  assert.deepEqual(forged, ["WrongCluster", "WrongCluster"], "this reason also applies within a session");
  const lost = { verdict: "unreachable", sinceMs: NOW_MS + 9_000 } as const;
  assert.deepEqual(reasonsOf({ ...lost, lastHeardMs: NOW_MS + 8_000 }, ...reasons), [undefined]);
  assert.equal(reasonsOf({ ...lost, lastHeardMs: NOW_MS - 1 }, ...reasons).length, 7);
});

test("withoutPast removes an expired certificate once a session has a valid one", () => {
  const connected = { verdict: "connected", sinceMs: NOW_MS - 9_000 } as const;
  assert.deepEqual(reasonsOf({ ...connected, certificateNotAfterMs: NOW_MS + 9_000 }, "CertificateExpired"), [
    undefined,
  ]);
  assert.equal(
    reasonsOf({ ...connected, certificateNotAfterMs: NOW_MS - 1 }, "CertificateExpired").length,
    2,
  );
});
