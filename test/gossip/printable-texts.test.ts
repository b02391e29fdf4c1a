import assert from "node:assert/strict";
import { test } from "node:test";
import { create, toBinary } from "@bufbuild/protobuf";
import { DutyKind, MemberPayloadSchema, MemberState } from "../../src/wire/gen/gossip_pb.js";
import { decodeMember } from "../../src/wire/member-record.ts";
import { EAST, TestCore, WEST } from "./test-core.ts";

const HOSTILE = 'run "rm"\u001b[2J\n\u202e\u200b\u009b';

for (const reason of ["duplicateClusterId", "notAdmitted", "protocol", "certificate", "violation"] as const) {
  test(`Handshake.receiveGoAway quotes the peer's message (${reason}) in printable characters`, () => {
    const east = new TestCore();
    const west = east.accept(WEST);
    west.send({ kind: "goAway", reason, message: HOSTILE, withinMs: 0, retryAfterMs: 0 });
    assert.equal(east.member(EAST).lastRefusal, undefined, "it proves nothing about this cluster");
    const refusal = east.member(WEST).lastRefusal;
    assert.equal(refusal?.reason, "RefusedByPeer");
    assert.match(refusal.message, /^west [ -~]*: "run \\"rm\\"\?\[2J\?\?\?\?"$/);
  });
}

test("decodeMember replaces control characters in the reason of a traffic restriction", () => {
  const payload = toBinary(
    MemberPayloadSchema,
    create(MemberPayloadSchema, {
      cluster: WEST,
      instanceUid: "uid-1",
      state: MemberState.ALIVE,
      duty: { kind: DutyKind.DRAINING, reason: HOSTILE },
    }),
  );
  assert.equal(decodeMember(payload, WEST).duty?.reason, 'run "rm"?[2J????');
});

test("RefusalLog.add quotes the peer's text in printable characters", () => {
  const east = new TestCore();
  const west = east.accept(WEST);
  west.greet({ clusterset: HOSTILE });
  const { message } = east.member(WEST).lastRefusal!;
  assert.match(message, /^[ -~]*$/);
  assert.match(message, /clusterset must be/);
});

test("the cause of a peer's state quotes its last message, and names the sender", () => {
  const east = new TestCore();
  east
    .accept(WEST)
    .greet()
    .send({ kind: "goAway", reason: "other", message: HOSTILE, withinMs: 0, retryAfterMs: 0 });
  east.advance(20_000);
  assert.match(
    east.member(WEST).cause,
    /^west ended the session with the message "run \\"rm\\"\?\[2J\?\?\?\?"/,
  );
});
