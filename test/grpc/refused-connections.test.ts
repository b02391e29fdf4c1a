import assert from "node:assert/strict";
import { test } from "node:test";
import { pino } from "pino";
import { RefusedConnections } from "../../src/grpc/refused-connections.ts";
import { parseClusterId } from "../../src/model/names.ts";
import type { ProblemCode } from "../../src/model/problems.ts";
import { VirtualClock } from "../support/virtual-clock.ts";

test("RefusedConnections.add counts all refusals, and logs each reason of a peer once a minute", async () => {
  const clock = new VirtualClock();
  const lines: { readonly reason: ProblemCode; readonly peer?: string; readonly suppressedCount: number }[] =
    [];
  const refused = new RefusedConnections(
    pino({}, { write: (line: string) => lines.push(JSON.parse(line)) }),
    clock,
  );
  const refuse = (reason: ProblemCode, cluster: string) =>
    refused.add(reason, "Because", {
      remoteAddress: "10.0.0.1:1",
      group: "10.0.0.1",
      cluster: parseClusterId(cluster),
    });
  const logged = () => lines.splice(0).map((line) => `${line.reason} ${line.peer} ${line.suppressedCount}`);
  for (let second = 0; second < 60; second += 1) {
    for (const cluster of ["west", "north"]) refuse("TooManyStreams", cluster);
    refuse("TooManyPieces", "west");
    await clock.advance(1_000);
  }
  // Lines with the same reason are at least one second apart, so the one for north follows later.
  assert.deepEqual(logged(), ["TooManyStreams west 0", "TooManyPieces west 0", "TooManyStreams north 1"]);
  for (const cluster of ["west", "north"]) refuse("TooManyStreams", cluster);
  await clock.advance(1_000);
  refuse("TooManyStreams", "north");
  assert.deepEqual(logged(), ["TooManyStreams west 59", "TooManyStreams north 59"]);
  assert.deepEqual(Object.fromEntries(refused.counts), { TooManyStreams: 123, TooManyPieces: 60 });
  assert.deepEqual(refused.last, { reason: "TooManyStreams", message: "Because", atMs: clock.wall() });
});

test("RefusedConnections.add logs one line per second and reason, for any number of addresses", async () => {
  const clock = new VirtualClock();
  let lineCount = 0;
  const refused = new RefusedConnections(pino({}, { write: () => (lineCount += 1) }), clock);
  for (let n = 0; n < 3_000; n += 1) {
    const group = `10.0.${n >> 8}.${n & 255}`;
    refused.add("NoCertificate", "Peer showed no certificate", { remoteAddress: `${group}:1`, group });
    await clock.advance(1);
  }
  assert.equal(lineCount, 3);
});
