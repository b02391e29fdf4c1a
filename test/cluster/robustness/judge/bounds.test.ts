import assert from "node:assert/strict";
import { test } from "node:test";
import type { AuditEvent } from "../../support/audit.ts";
import { findListStorm, findUnrest, fullLists } from "./bounds.ts";

function request(verb: string, uri: string, atSeconds: number, code = 200): AuditEvent {
  const time = new Date(atSeconds * 1_000).toISOString();
  const [resource = "", name = ""] = uri.split("/");
  return {
    verb,
    requestURI: `/${uri}`,
    requestReceivedTimestamp: time,
    stageTimestamp: time,
    objectRef: { resource, name },
    responseStatus: { code },
  };
}

function eightRequests(verb: string, uri: string, everySeconds: number): readonly AuditEvent[] {
  return Array.from({ length: 8 }, (_, at) => request(verb, uri, at * everySeconds));
}

test("fullLists leaves out checks, further pages, refused lists and the set-up", () => {
  const full = request("list", "services?limit=100", 5);
  const others = [
    request("list", "services?limit=1", 5),
    request("list", "services?limit=100&continue=x", 5),
    request("list", "services", 5, 429),
    request("list", "services", 0),
    request("watch", "services", 5),
  ];
  assert.deepEqual(fullLists([full, ...others], 1_000), [full]);
});

test("findListStorm reports frequent lists that no fault explains", () => {
  const lists = eightRequests("list", "services", 10);
  assert.equal(
    findListStorm(lists, [{ startMs: 500_000, endMs: 501_000 }]),
    "8 lists of /services in 120 s, expected at most 6",
  );
  assert.equal(findListStorm(lists, [{ startMs: 0, endMs: 1_000 }]), undefined);
  assert.equal(findListStorm(eightRequests("list", "services", 20), []), undefined);
});

test("findUnrest reports recent writes, except those of the leader's Lease", () => {
  const writes = eightRequests("update", "services", 5);
  assert.equal(findUnrest(writes, 36_000), "4 writes in 20 s, expected at most 2: update /services");
  assert.equal(findUnrest(writes, 60_000), undefined);
  assert.equal(
    findUnrest(
      [...eightRequests("update", "leases/causeway-sequencer", 1), ...eightRequests("get", "services", 1)],
      8_000,
    ),
    undefined,
  );
});

test("findUnrest reports a history that is written at rest", () => {
  const writes = eightRequests("update", "leases/causeway-history", 5);
  assert.match(findUnrest(writes, 36_000) ?? "", /^4 writes .* update \/leases\/causeway-history$/);
});
