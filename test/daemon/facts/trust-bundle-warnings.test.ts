import assert from "node:assert/strict";
import { X509Certificate } from "node:crypto";
import { test } from "node:test";
import { createAuthority } from "../../../src/certificates/authority.ts";
import { findTrustBundleWarnings } from "../../../src/daemon/facts/trust-bundle-warnings.ts";
import type { PeerState } from "../../../src/model/member.ts";
import { parseClusterId } from "../../../src/model/names.ts";

const DAY_MS = 86_400_000;
const START_MS = Date.UTC(2030, 0, 1);
const cluster = parseClusterId("west");

/** @param lifetimes in days, of the CAs in the bundle */
async function warnsOn(
  day: number,
  lifetimes: readonly number[],
  verdict: PeerState = "connected",
): Promise<boolean> {
  const authorities = await Promise.all(
    lifetimes.map((days) =>
      createAuthority("west", { notBeforeMs: START_MS, notAfterMs: START_MS + days * DAY_MS }),
    ),
  );
  const bundles = new Map([
    [cluster, authorities.map(({ certificatePem }) => new X509Certificate(certificatePem))],
  ]);
  return findTrustBundleWarnings(bundles, [{ cluster, verdict }], START_MS + day * DAY_MS).length > 0;
}

test("findTrustBundleWarnings warns in the last quarter of a CA's lifetime, for at most 30 days", async () => {
  assert.deepEqual([await warnsOn(67, [90]), await warnsOn(68, [90])], [false, true]);
  assert.deepEqual([await warnsOn(3_619, [3_650]), await warnsOn(3_621, [3_650])], [false, true]);
});

test("findTrustBundleWarnings ignores a bundle that also has a later CA, and former members", async () => {
  assert.equal(await warnsOn(89, [90, 180]), false);
  for (const verdict of ["left", "revoked"] as const) assert.equal(await warnsOn(89, [90], verdict), false);
});
