import assert from "node:assert/strict";
import { test } from "node:test";
import { TermRoom } from "../../../src/kubernetes/clusterset-member/term-room.ts";
import { type ClusterId, parseClusterId, serviceName } from "../../../src/model/names.ts";
import { MAX_STORED_TERMS } from "../../../src/model/term.ts";
import { EAST, WEST } from "../../resolve/builders.ts";

/** @returns how many of the terms get a place */
function fill(
  room: TermRoom,
  member: ClusterId,
  namespaces: readonly string[],
  count: number,
  isStored = false,
): number {
  const services = namespaces.flatMap((namespace) =>
    Array.from({ length: count }, (_, at) => serviceName(namespace, `${member}-${at}`)),
  );
  for (const service of services) room.request(service, member, isStored);
  return services.filter((service) => room.has(service)).length;
}

const teams = (count: number) => Array.from({ length: count }, (_, at) => `team-${at}`);

test("TermRoom gives one member the 1,000 terms of version 0.3.0, and 100 in a namespace", () => {
  assert.equal(fill(new TermRoom(), EAST, teams(10), 150), 1_000);
});

test("TermRoom leaves room for another team of a member that has filled 30 namespaces", () => {
  const room = new TermRoom();
  fill(room, WEST, teams(30), 100);
  assert.equal(fill(room, WEST, ["shop"], 2), 2);
});

test("TermRoom leaves half of the room to the other members, also in the same namespaces", () => {
  const room = new TermRoom();
  assert.equal(fill(room, WEST, teams(5_000), 1), MAX_STORED_TERMS / 2);
  assert.equal(fill(room, EAST, teams(2), 100), 200);
  for (let at = 0; at < 8; at += 1) fill(room, parseClusterId(`greedy-${at}`), teams(5_000), 1);
  assert.equal(fill(room, parseClusterId("late"), ["shop"], 1), 1);
});

test("TermRoom keeps the places of stored terms, up to the limit of the CRD, and frees released ones", () => {
  const room = new TermRoom();
  assert.equal(fill(room, WEST, ["shop"], 4_000, true), MAX_STORED_TERMS);
  assert.equal(fill(room, EAST, ["shop"], 1), 0);
  room.release(serviceName("shop", "west-0"));
  assert.equal(fill(room, EAST, ["shop"], 1), 1);
});
