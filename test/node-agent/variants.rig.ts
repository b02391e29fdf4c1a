import { describe, test } from "node:test";
import type { Variant } from "./rig/network.ts";
import { play } from "./rig/play.ts";
import { DEAD, NEW_ADDRESS, SEEN_TWICE, stoppedBy, WRONG } from "./rig/scenes.ts";

const VARIANTS: Readonly<Record<string, Variant>> = {
  "behind a bridge": { hasBridge: true },
  "with masquerading": { masquerades: true },
  "with the retransmissions of a round trip of 100 ms": { rtoMs: 300 },
};

// All scenes of a group start together, so that their set-ups end before any scene runs. A set-up blocks this process for seconds.
// A running scene could then lose its server between a request and the response, and its client would have nothing to send again.
describe("node agent in other networks", { concurrency: true }, () => {
  for (const [name, variant] of Object.entries(VARIANTS)) {
    test(`dead, ${name}`, (t) => play(t, DEAD, variant));
    test(`wrong, ${name}`, (t) => play(t, WRONG, variant));
  }
});

describe("node agent in rare situations", { concurrency: true }, () => {
  test("a packet that passes the rules twice is no retransmission", (t) => play(t, SEEN_TWICE));
  test("a node port at a new address of the node is left alone", (t) => play(t, NEW_ADDRESS));
  for (const signal of ["SIGKILL", "SIGSTOP"] as const)
    test(`resets nothing 10 s after ${signal}`, (t) => play(t, stoppedBy(signal)));
});
