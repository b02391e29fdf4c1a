import assert from "node:assert/strict";
import { test } from "node:test";
import { PeerSessions } from "../../../src/gossip/membership/peer-sessions.ts";
import type { Session } from "../../../src/gossip/session/session.ts";

test("PeerSessions measures only open sessions, and keeps the values when they end", () => {
  const sessions = new PeerSessions();
  const open = [30, 20, 10].map((ms) => ({ phase: "open", lastFrameMs: ms, rttMs: ms }) as Session);
  const opening = { lastFrameMs: 40 } as Session;
  const measured = () => [sessions.lastHeardMs, sessions.rttMs, sessions.isOpening, sessions.lastAttemptMs];
  for (const session of [...open, opening]) sessions.add(session);
  assert.deepEqual(measured(), [30, 10, true, Number.NEGATIVE_INFINITY]);
  for (const session of open.slice(1)) sessions.expectEnd(session);
  assert.deepEqual(
    open.map((session) => sessions.remove(session, true)),
    [false, true, true],
  );
  sessions.remove(opening, false);
  assert.deepEqual(measured(), [30, 10, false, 40]);
  sessions.bulkStreamRefused(50);
  sessions.heardByReplica(60);
  assert.deepEqual([sessions.lastAttemptMs, sessions.heardByAnyReplicaMs], [50, 60]);
});
