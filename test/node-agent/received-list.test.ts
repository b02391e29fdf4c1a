import assert from "node:assert/strict";
import { test } from "node:test";
import { ReceivedList } from "../../src/node-agent/received-list.ts";
import { VirtualClock } from "../support/virtual-clock.ts";

const HOUR_MS = 3_600_000;

function event(type: string, renewedAtMs: number, addresses = "10.2.0.1"): unknown {
  return { type, object: { data: { addresses, renewTime: new Date(renewedAtMs).toISOString() } } };
}

test("ReceivedList keeps only lines that are the address of an endpoint", () => {
  const clock = new VirtualClock();
  const list = new ReceivedList(clock);
  const invalid = [
    "10.2.0.2 }; flush ruleset",
    "10.0.0.0/8",
    "fd00::2%eth0",
    "example.com",
    "127.0.0.1",
    "010.2.0.1",
    "",
  ];
  list.receive(event("ADDED", clock.wall(), ["10.2.0.1", ...invalid, "FD00:0::1"].join("\n")));
  assert.deepEqual(list.addresses, ["10.2.0.1", "fd00::1"]);
});

test("ReceivedList expires two minutes after a renewal, also with a wrong clock and a new watch", async () => {
  for (const offsetMs of [0, HOUR_MS, -HOUR_MS]) {
    const clock = new VirtualClock();
    const list = new ReceivedList(clock);
    const renewedAtMs = clock.wall() + offsetMs;
    list.receive(event("MODIFIED", renewedAtMs));
    await clock.advance(119_000);
    list.receive(event("ADDED", renewedAtMs));
    assert.deepEqual(list.addresses, ["10.2.0.1"]);
    await clock.advance(1_000);
    assert.deepEqual(list.addresses, []);
  }
});

test("ReceivedList is empty if the object is old, deleted or has no time", () => {
  const clock = new VirtualClock();
  const withoutTime = { type: "MODIFIED", object: { data: { addresses: "10.2.0.1" } } };
  for (const last of [event("ADDED", clock.wall() - HOUR_MS), event("DELETED", clock.wall()), withoutTime]) {
    const list = new ReceivedList(clock);
    list.receive(event("ADDED", clock.wall()));
    list.receive(last);
    assert.deepEqual(list.addresses, []);
  }
});
