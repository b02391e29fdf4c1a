import assert from "node:assert/strict";
import { test } from "node:test";
import { advanceLate } from "../scenarios.ts";
import { EAST, TestCore, WEST } from "../test-core.ts";

test("Seeds.resetAfterPause does not postpone a dial on a busy machine where each timer is late", () => {
  const east = new TestCore({ seeds: ["seed:1"] });
  advanceLate(east, 1_000);
  assert.equal(east.dials.length, 1);
});

test("Seeds dials an address until a cluster answers, then as one of that cluster's addresses", () => {
  const east = new TestCore({ seeds: ["seed:1"] });
  east.advance(300);
  assert.deepEqual(
    east.dials.map(({ target }) => target),
    [{ address: "seed:1", channel: "session" }],
  );
  const west = east.answerDial(WEST).greet();
  assert.deepEqual(east.member(WEST).addresses, ["west:7300", "seed:1"]);
  west.fail();
  assert.deepEqual(
    east.dials.slice(1).map(({ target }) => target.expect),
    [WEST, WEST],
    "both addresses are dialed when the session is lost",
  );
});

test("Seeds does not dial the address of this cluster again", () => {
  const east = new TestCore({ seeds: ["seed:1"] });
  east.advance(300);
  east.answerDial(EAST);
  east.advance(60_000);
  assert.equal(east.dials.length, 1);
  assert.equal(east.core.members().length, 1);
});

test("Seeds records an untrusted certificate with the address", () => {
  const east = new TestCore({ seeds: ["seed:1"] });
  east.advance(300);
  const end = { kind: "refused" as const, reason: "UntrustedAuthority" as const, message: "unknown issuer" };
  east.handle({ kind: "closed", link: east.dials[0]!.link, end });
  assert.deepEqual([...east.core.unidentifiedRefusals.counts], [["UntrustedAuthority", 1]]);
  assert.match(east.core.unidentifiedRefusals.last!.message, /^seed:1: /);
});

test("Seeds.forgetClusterAt dials the address of a forgotten peer again", () => {
  const east = new TestCore({ seeds: ["seed:1"] });
  east.advance(300);
  east.answerDial(WEST).greet();
  east.dials.length = 0;
  east.handle({ kind: "forget", cluster: WEST });
  east.advance(300);
  assert.deepEqual(
    east.dials.map(({ target }) => target),
    [{ address: "seed:1", channel: "session" }],
  );
});
