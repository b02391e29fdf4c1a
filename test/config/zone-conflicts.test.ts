import assert from "node:assert/strict";
import { test } from "node:test";
import { findZoneConflict } from "../../src/config/zone-conflicts.ts";

for (const { zones, conflict } of [
  { zones: ["a.example"], conflict: undefined },
  { zones: ["a.example", "b.a.example"], conflict: undefined },
  { zones: ["a.example", "a.example"], conflict: /^"a\.example" is listed twice$/ },
  { zones: ["a.example", "svc.a.example"], conflict: /^"svc\.a\.example" cannot be a zone/ },
  { zones: ["a.example", "shop.svc.a.example"], conflict: /^"shop\.svc\.a\.example" cannot be a zone/ },
  { zones: ["a.example", "dns-version.a.example"], conflict: /^"dns-version\.a\.example" cannot be a zone/ },
  { zones: ["a.example", "c.b.a.example"], conflict: /add "b\.a\.example"/ },
]) {
  test(`findZoneConflict ${conflict === undefined ? "accepts" : "refuses"} ${zones.join(" and ")}`, () => {
    if (conflict === undefined) assert.equal(findZoneConflict(zones), undefined);
    else assert.match(findZoneConflict(zones) ?? "", conflict);
  });
}
