import assert from "node:assert/strict";
import { networkInterfaces } from "node:os";
import { test } from "node:test";
import { Heartbeat } from "../../src/node-agent/heartbeat.ts";
import { ResetTable } from "../../src/node-agent/reset-table.ts";
import { eventually } from "../support/eventually.ts";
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

test("ResetTable spaces out its commits if heartbeats fail, and gives up after ten", async (t) => {
  const heartbeats = t.mock.method(Heartbeat.prototype, "send", () => Promise.reject(new Error("lost"))).mock;
  t.mock.method(console, "log", () => {});
  const clock = new VirtualClock();
  const table = new ResetTable(clock);
  await table.open();
  for (let attempt = 0; attempt < 20; attempt += 1) await table.update(["10.0.2.1"]);
  assert.equal(heartbeats.callCount(), 5, "each commit is followed by one heartbeat");
  await clock.advance(100_000);
  for (let attempt = 0; attempt < 4; attempt += 1) await table.update(["10.0.2.1"]);
  await assert.rejects(table.update(["10.0.2.1"]), /lost/);
});

test("ResetTable adds a new address of the node, but none of a pod's link or of IPVS", async (t) => {
  const heartbeats = t.mock.method(Heartbeat.prototype, "send").mock;
  t.mock.method(console, "log", () => {});
  const own = () => run("nft list table inet causeway").match(/10\.0\.\d+\.7|fe80::[\da-f:]+/g);
  const clock = new VirtualClock();
  const table = new ResetTable(clock);
  await table.open();
  for (let host = 1; host <= 5; host += 1) await table.update([`10.0.2.${host}`]);
  run("ip link add eth0 up type veth peer name kube-ipvs0");
  run("ip link set kube-ipvs0 up");
  run("ip address add 10.0.4.7/24 dev eth0");
  run("ip address add 10.0.96.7/32 dev kube-ipvs0");
  await eventually("the link is up", () => "eth0" in networkInterfaces());

  heartbeats.resetCalls();
  await clock.advance(3_000);
  await table.update(["10.0.2.5"]);
  assert.deepEqual(
    [own(), heartbeats.callCount()],
    [null, 0],
    "the rules must expire while the commit waits",
  );
  await clock.advance(20_000);
  await table.update(["10.0.2.5"]);
  assert.deepEqual([own(), heartbeats.callCount() > 0], [["10.0.4.7"], true]);
});
