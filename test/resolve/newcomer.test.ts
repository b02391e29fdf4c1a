import assert from "node:assert/strict";
import { test } from "node:test";
import { readRecord, recordText } from "../../src/kubernetes/endpoint-slice/record-annotation.ts";
import type { ServiceExportState } from "../../src/model/record.ts";
import { countsFrom } from "../../src/store/export-age.ts";
import * as fc from "../support/fast-check.ts";
import { CART, clusterIps, EAST, exportStates, makeState, NOW_MS, resolve, WEST } from "./builders.ts";

/** Returns an export as a cluster stores it when the export arrives at `nowMs`. Other clusters may receive it a little later. */
function seenAt(nowMs: number, state: ServiceExportState): ServiceExportState {
  const { exportedAtMs } = state.record;
  const countsFromMs = countsFrom(exportedAtMs, undefined, { nowMs, absentAtMs: nowMs - 15_000 });
  return { ...state, countsFromMs };
}

test("resolveService keeps type, ports, families and addresses when a later export claims to be older", async () => {
  await fc.assert(
    fc.property(exportStates, clusterIps, fc.nat(NOW_MS - 60_000), (states, ips, claimedMs) => {
      const [newcomer, ...incumbents] = states;
      if (newcomer === undefined || incumbents.length === 0) return;
      const late = { ...newcomer, record: { ...newcomer.record, exportedAtMs: claimedMs } };
      const setting = { clusterIps: ips };
      const before = resolve(incumbents, setting);
      const inUse = { ...setting, familiesInUse: before.ipFamilies };
      const [inEast, inWest] = [
        resolve([seenAt(NOW_MS, late), ...incumbents], { ...inUse, self: EAST }),
        resolve([seenAt(NOW_MS + 900, late), ...incumbents], { ...inUse, self: WEST }),
      ];
      for (const after of [inEast, inWest]) {
        assert.equal(after.type, before.type);
        assert.deepEqual(after.ports.slice(0, before.ports.length), before.ports);
        const isInUse = before.type === "Headless" || before.ips.length > 0;
        if (isInUse) assert.deepEqual([after.ipFamilies, after.ips], [before.ipFamilies, before.ips]);
        assert.equal(after.clusters.at(-1)?.cluster, late.cluster);
      }
      assert.deepEqual(inEast.ports, inWest.ports);
    }),
  );
});

test("findConflicts names the claimed and the effective age of an export", () => {
  const states = [makeState(EAST), seenAt(NOW_MS, makeState(WEST, { exportedAtMs: 0, type: "Headless" }))];
  const { conflicts } = resolve(states);
  assert.deepEqual(
    conflicts.map(({ reason }) => reason),
    ["TypeConflict"],
  );
  assert.match(
    conflicts[0]!.message,
    /follows "east", .*; "west" dates its export 1970-01-01T00:00:00Z, but it counts from 2026-11-01T00:00:00Z/,
  );
});

test("recordText stores the effective age of an export for a restart", () => {
  const {
    cluster: _cluster,
    endpoints: _endpoints,
    ...seen
  } = seenAt(NOW_MS, makeState(WEST, { exportedAtMs: 0 }));
  const read = readRecord(recordText(seen), CART);
  assert.deepEqual(read, { kind: "valid", record: seen });
});
