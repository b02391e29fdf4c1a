import assert from "node:assert/strict";
import { test } from "node:test";
import { Dispatcher } from "undici";
import { MAX_BATCH_MS, MIN_BATCH_BYTES, sendRequest } from "../../../src/kubernetes/client/http-request.ts";
import { TURN_BUDGET_MS } from "../../../src/runtime/event-loop.ts";

/** A connection whose responses the test controls. */
class FakeConnection extends Dispatcher {
  handler: Dispatcher.DispatchHandler | undefined;
  readonly calls: string[] = [];
  readonly controller: Dispatcher.DispatchController = {
    aborted: false,
    paused: false,
    reason: null,
    abort: ({ message }) => this.calls.push(`abort: ${message}`),
    pause: () => this.calls.push("pause"),
    resume: () => this.calls.push("resume"),
  };

  override dispatch(_options: Dispatcher.DispatchOptions, handler: Dispatcher.DispatchHandler): boolean {
    this.handler = handler;
    return true;
  }

  begin(status = 200): void {
    this.handler?.onRequestStart?.(this.controller, {});
    this.handler?.onResponseStart?.(this.controller, status, {});
  }

  data(bytes: number): void {
    this.handler?.onResponseData?.(this.controller, Buffer.alloc(bytes));
  }

  end(): void {
    this.handler?.onResponseEnd?.(this.controller, {});
  }
}

const request = { method: "GET", path: "/x", headers: {} } as const;
const never = new AbortController().signal;

test("sendRequest yields to the event loop once its chunks have taken a turn", async (t) => {
  const connection = new FakeConnection();
  let bytes = 0;
  t.mock.method(performance, "now", () => (bytes / (4 * MIN_BATCH_BYTES)) * TURN_BUDGET_MS);
  const exchanged = sendRequest(connection, { ...request, signal: never }, () => (chunk) => {
    bytes += chunk.length;
  });
  connection.begin();
  for (let n = 0; n < 3; n += 1) connection.data(MIN_BATCH_BYTES);
  assert.deepEqual(connection.calls, []);
  connection.data(MIN_BATCH_BYTES);
  assert.deepEqual(connection.calls, ["pause"]);
  await new Promise((resolve) => setImmediate(resolve));
  assert.deepEqual(connection.calls, ["pause", "resume"]);
  connection.end();
  await exchanged;
  assert.equal(bytes, 4 * MIN_BATCH_BYTES);
});

test("sendRequest delivers a batch of watch events in one turn, even if each takes the time of a turn", (t) => {
  let nowMs = 0;
  t.mock.method(performance, "now", () => nowMs);
  const countUntilPause = (eventBytes: number, eventMs: number) => {
    const connection = new FakeConnection();
    let count = 0;
    void sendRequest(connection, { ...request, signal: never }, () => () => {
      count += 1;
      nowMs += eventMs;
    });
    connection.begin();
    while (!connection.calls.includes("pause")) connection.data(eventBytes);
    connection.end();
    return count;
  };
  assert.equal(countUntilPause(MIN_BATCH_BYTES / 16, TURN_BUDGET_MS), 16);
  assert.equal(countUntilPause(100, MAX_BATCH_MS / 2), 2, "slow handlers must not block the event loop");
});

test("sendRequest throws errors of callbacks, and aborts the request", async () => {
  for (const where of ["head", "chunk"]) {
    const connection = new FakeConnection();
    let calls = 0;
    const exchanged = sendRequest(connection, { ...request, signal: never }, () => {
      if (where === "head") throw new Error("bad head");
      return () => {
        calls += 1;
        throw new Error("bad chunk");
      };
    });
    connection.begin();
    connection.data(1);
    connection.data(1);
    connection.end();
    await assert.rejects(exchanged, new RegExp(`bad ${where}`));
    assert.deepEqual(connection.calls, [`abort: bad ${where}`]);
    assert.equal(calls, where === "head" ? 0 : 1);
  }
});

test("sendRequest ignores informational responses", async () => {
  const connection = new FakeConnection();
  const statuses: number[] = [];
  const exchanged = sendRequest(connection, { ...request, signal: never }, ({ status }) => {
    statuses.push(status);
    return () => {};
  });
  connection.begin(103);
  connection.begin(200);
  connection.end();
  await exchanged;
  assert.deepEqual(statuses, [200]);
});

test("sendRequest does not send an aborted request", async () => {
  const early = new AbortController();
  early.abort(new Error("enough"));
  const unused = new FakeConnection();
  await assert.rejects(
    sendRequest(unused, { ...request, signal: early.signal }, () => () => {}),
    /enough/,
  );
  assert.equal(unused.handler, undefined);
  const queued = new FakeConnection();
  const stop = new AbortController();
  const exchanged = sendRequest(queued, { ...request, signal: stop.signal }, () => () => {});
  stop.abort(new Error("enough"));
  await assert.rejects(exchanged, /enough/);
  queued.begin();
  assert.deepEqual(queued.calls, ["abort: aborted before it was sent"]);
});
