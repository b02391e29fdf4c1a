import assert from "node:assert/strict";
import { test } from "node:test";
import type { Port } from "../../../src/model/record.ts";
import {
  listAmbiguousPorts,
  listUnnamedMatches,
  matchPorts,
  unmatchedText,
} from "../../../src/resolve/attach/match-ports.ts";
import { HTTP, makeState, resolve, WEST } from "../builders.ts";

const ADMIN = { ...HTTP, name: "admin", port: 81 };
const importOf = (...ports: readonly Port[]) => resolve([makeState(WEST, { ports })]);

test("matchPorts matches by number, then by name, and never across protocols", () => {
  const matchOf = (port: Partial<Port>) => [...matchPorts([{ ...HTTP, ...port }], [ADMIN, HTTP]).values()];
  assert.deepEqual(matchOf({ port: 81 }), [ADMIN]);
  assert.deepEqual(matchOf({ port: 82 }), [HTTP]);
  assert.deepEqual(matchOf({ port: 82, name: "other" }), []);
  assert.deepEqual(matchOf({ protocol: "UDP" }), []);
});

test("a match by only the number or only a real name is neither ambiguous nor a surprise", () => {
  const imported = importOf(HTTP);
  for (const port of [{ name: "" }, { port: 82 }]) {
    const matches = matchPorts([{ ...HTTP, ...port }], imported.ports);
    assert.deepEqual(
      [listAmbiguousPorts(matches, imported), listUnnamedMatches(matches, imported)],
      [[], []],
    );
  }
});

test("unmatchedText lists the ports of both sides", () => {
  const start = "Import cart has no port with the number or name of admin 81/TCP: its ports are";
  assert.equal(unmatchedText([ADMIN], importOf({ ...HTTP, name: "" })), `${start} 80/TCP`);
  assert.equal(unmatchedText([ADMIN], { ...importOf(HTTP), ports: [] }), `${start} none`);
});
