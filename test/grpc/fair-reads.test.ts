import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate as nextTurn } from "node:timers/promises";
import type { Channel } from "../../src/gossip/context/transport.ts";
import { FairReads } from "../../src/grpc/fair-reads.ts";

/** A stream that always has another frame. Processing a frame takes 5 ms. */
class BusyStream {
  readonly #reads: FairReads;
  readonly #channel: Channel;
  isPaused = false;
  frames = 0;

  constructor(reads: FairReads, channel: Channel) {
    this.#reads = reads;
    this.#channel = channel;
  }

  flow(): void {
    while (!this.isPaused) {
      this.#reads.beforeFrame();
      for (const endMs = performance.now() + 5; performance.now() < endMs;);
      this.frames += 1;
      this.#reads.afterFrame(this, this.#channel);
    }
  }

  pause(): void {
    this.isPaused = true;
  }

  resume(): void {
    this.isPaused = false;
    process.nextTick(() => this.flow()); // Node's streams also continue on the next tick.
  }
}

test("FairReads returns to the event loop between frames, and resumes each paused stream", async () => {
  const reads = new FairReads();
  const streams = [
    new BusyStream(reads, "bulk"),
    new BusyStream(reads, "bulk"),
    new BusyStream(reads, "session"),
  ];
  for (const stream of streams) stream.flow();
  const first = streams.map(({ frames }) => frames);
  assert.ok(
    first.every((count) => count >= 1 && count <= 2),
    String(first),
  );
  for (let turn = 0; turn < 12; turn += 1) await nextTurn();
  const since = streams.map(({ frames }, at) => frames - first[at]!);
  assert.ok(
    since.every((count) => count >= 2),
    `frames after the first turn: ${since.join()}`,
  );
  for (const stream of streams) stream.resume = () => {};
});

test("FairReads resumes sessions in the next turn, for any number of busy bulk streams", async () => {
  const reads = new FairReads();
  const bulks = Array.from({ length: 8 }, () => new BusyStream(reads, "bulk"));
  const sessions = [new BusyStream(reads, "session"), new BusyStream(reads, "session")];
  const streams = [...bulks, ...sessions];
  for (const stream of streams) stream.flow();
  await nextTurn();
  await nextTurn();
  for (const stream of streams) stream.resume = () => {};
  assert.deepEqual(
    sessions.map(({ frames }) => frames > 1),
    [true, true],
  );
});

test("FairReads lets a session catch up while other work takes most of each turn", async (t) => {
  let nowMs = 0;
  t.mock.method(performance, "now", () => nowMs);
  const reads = new FairReads();
  let unread = 0;
  const flow = (): void => {
    while (unread > 0 && !stream.isPaused) {
      reads.beforeFrame();
      nowMs += 5;
      unread -= 1;
      reads.afterFrame(stream, "session");
    }
  };
  const stream = {
    isPaused: false,
    pause() {
      stream.isPaused = true;
    },
    resume() {
      stream.isPaused = false;
      process.nextTick(flow);
    },
  };
  // The peer sends 20 changes per second, and resolving and writing take 200 ms in each turn.
  for (let turn = 0; turn < 50; turn += 1) {
    unread += 4;
    flow();
    nowMs += 200;
    await nextTurn();
    assert.ok(unread <= 4, `${unread} changes are unread after turn ${turn}`);
  }
});
