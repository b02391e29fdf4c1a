import assert from "node:assert/strict";
import { test } from "node:test";
import type { LinkListener } from "../../../src/gossip/context/transport.ts";
import { parseClusterId } from "../../../src/model/names.ts";
import { type Host, Network } from "./network.ts";
import { Timeline } from "./timeline.ts";

const PATH = { latencyMs: 40, jitterMs: 0, lossRatio: 0, bytesPerMs: 10_000 };

/** Records the events of a link. */
function listener(events: string[]): LinkListener {
  return {
    opened: () => events.push("opened"),
    frame: () => events.push("frame"),
    drained: () => events.push("drained"),
    closed: (end) => events.push(end.kind === "failed" ? end.error.message : end.kind),
  };
}

/** A host that accepts every connection. */
function host(name: string, events: string[]): Host {
  return {
    name,
    accept: () => listener(events),
    identity: () => ({ cluster: parseClusterId(name), leaf: Buffer.from(name), notAfterMs: Infinity }),
    trusts: () => true,
    isListening: true,
    isReachable: true,
    run: (task) => task(),
  };
}

test("Network.dial times out if the answer is late, although the other host has accepted", () => {
  const timeline = new Timeline();
  const network = new Network(timeline, () => 0.5, PATH);
  const [byDialer, byAccepter]: [string[], string[]] = [[], []];
  const east = host("east", byDialer);
  network.add(east);
  network.add(host("west", byAccepter));
  network.path("west", "east").latencyMs = 10_000;
  network.dial(east, { address: "west:7300", channel: "session" }, listener(byDialer));
  timeline.runUntil(3_000, () => {});
  assert.deepEqual(byDialer, ["Dial timed out"]);
  timeline.runUntil(30_000, () => {});
  assert.deepEqual(byDialer, ["Dial timed out"]);
  assert.deepEqual(byAccepter, ["closed"]);
});
