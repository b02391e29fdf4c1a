import assert from "node:assert/strict";
import { test } from "node:test";
import { Heartbeat } from "../../src/node-agent/heartbeat.ts";
import { ResetTable } from "../../src/node-agent/reset-table.ts";
import { enterOwnNetwork } from "../support/own-network.ts";
import { VirtualClock } from "../support/virtual-clock.ts";

const run = await enterOwnNetwork();
process.env.PATH += ":/usr/sbin:/sbin";

test("ResetTable spaces out a list that keeps changing, and sends no heartbeat while a removal waits", async (t) => {
  const heartbeats = t.mock.method(Heartbeat.prototype, "send").mock;
  const logs = t.mock.method(console, "log", () => {}).mock;
  const listed = () => run("nft list set inet causeway listed_ip").match(/10\.0\.2\.\d+/g);
  const clock = new VirtualClock();
  const table = new ResetTable(clock);
  await table.open();
  for (let host = 1; host <= 7; host += 1) await table.update([`10.0.2.${host}`]);
  assert.deepEqual(listed(), ["10.0.2.5"]);

  for (const [addresses, inKernel, hasHeartbeat] of [
    [["10.0.2.5", "10.0.2.7"], "10.0.2.5", true],
    [["10.0.2.7"], "10.0.2.5", false],
    [["10.0.2.7"], "10.0.2.7", true],
  ] as const) {
    heartbeats.resetCalls();
    await clock.advance(7_000);
    await table.update(addresses);
    assert.deepEqual([listed(), heartbeats.callCount() > 0], [[inKernel], hasHeartbeat]);
  }

  assert.equal(logs.calls.filter((call) => /list changes too often/.test(call.arguments[0])).length, 2);

  await table.update([]);
  assert.doesNotMatch(run("nft list chains"), /hook/, "an empty list must not wait");
});

test("ResetTable keeps its rules if it cannot read the counters", async (t) => {
  const logs = t.mock.method(console, "log", () => {}).mock;
  const clock = new VirtualClock();
  const table = new ResetTable(clock);
  await table.open();
  await table.update(["10.0.2.1"]);
  const heartbeatRule = () => run("nft list chain inet causeway heartbeat");
  const before = heartbeatRule();

  const { PATH } = process.env;
  process.env.PATH = "/none";
  await clock.advance(3_000);
  await table.update(["10.0.2.1"]).finally(() => Object.assign(process.env, { PATH }));
  assert.match(logs.calls.at(-1)!.arguments[0], /cannot count the resets/);

  await table.update(["10.0.2.1"]);
  assert.equal(heartbeatRule(), before, "new rules would have another secret");
});
