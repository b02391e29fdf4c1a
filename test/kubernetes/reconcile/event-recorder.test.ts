import assert from "node:assert/strict";
import { test } from "node:test";
import type { ApiRequest } from "../../../src/kubernetes/client/client.ts";
import type { ApiResponse } from "../../../src/kubernetes/client/response.ts";
import { ConcurrencyLimiter } from "../../../src/kubernetes/reconcile/concurrency-limiter.ts";
import { EventRecorder } from "../../../src/kubernetes/reconcile/event-recorder.ts";
import { fields, text } from "../../../src/text/json.ts";
import { silentLog } from "../../support/silent-log.ts";
import { VirtualClock } from "../../support/virtual-clock.ts";
import { ModelApi } from "../model-api.ts";

const target = { apiVersion: "v1", kind: "Service", namespace: "shop", name: "cart", uid: "u1" };

interface Setup {
  readonly recorder: EventRecorder;
  readonly requests: ApiRequest[];
  readonly clock: VirtualClock;
}

async function withRecorder(
  answer: (request: ApiRequest) => ApiResponse | Promise<ApiResponse>,
  run: (setup: Setup) => Promise<void>,
  limiter = new ConcurrencyLimiter(),
): Promise<void> {
  const clock = new VirtualClock();
  const requests: ApiRequest[] = [];
  const client = Object.assign(new ModelApi(), {
    request: async (request: ApiRequest) => {
      requests.push(request);
      return answer(request);
    },
  });
  await using recorder = new EventRecorder({ client, clock, random: () => 0.5, log: silentLog, limiter });
  await run({ recorder, requests, clock });
}

const accepted = () => ({ status: 201, body: {} });

test("EventRecorder waits for urgent writes, but not longer than 30 s", async () => {
  const limiter = new ConcurrencyLimiter();
  const removeQueue = limiter.add({
    nextGroup: (priority) => (priority === "urgent" ? "shop" : undefined),
    start: async () => {},
  });
  await withRecorder(
    accepted,
    async ({ recorder, requests, clock }) => {
      recorder.record(target, "Warning", "TrafficMoved", "away");
      await clock.advance(29_800);
      assert.equal(requests.length, 0);
      await clock.advance(400);
      assert.equal(requests.length, 1);
      recorder.record(target, "Normal", "TrafficMoved", "back");
      await clock.advance(1_000);
      removeQueue();
      await clock.advance(100);
      assert.equal(requests.length, 2);
    },
    limiter,
  );
});

test("EventRecorder creates an Event in the namespace of the object", async () => {
  await withRecorder(accepted, async ({ recorder, requests, clock }) => {
    recorder.record(target, "Warning", "NameConflict", "in the way");
    assert.equal(requests.length, 0);
    await clock.advance(0);
    const [request] = requests;
    assert.equal(request?.method, "POST");
    assert.equal(request?.path, "/api/v1/namespaces/shop/events");
    const body = fields(request?.body);
    assert.deepEqual(body.involvedObject, target);
    assert.equal(body.type, "Warning");
    assert.equal(body.reason, "NameConflict");
    assert.equal(body.message, "in the way");
    assert.equal(body.count, 1);
    assert.equal(body.firstTimestamp, "2026-01-01T00:00:00.000Z");
    assert.match(text(fields(body.metadata).name), /^cart\.[0-9a-f]+$/);
  });
});

test("EventRecorder creates Events of cluster-scoped objects in the namespace default", async () => {
  await withRecorder(accepted, async ({ recorder, requests, clock }) => {
    recorder.record({ apiVersion: "v1", kind: "Node", name: "n", uid: "u" }, "Normal", "Seen", "it");
    await clock.advance(0);
    assert.equal(requests[0]?.path, "/api/v1/namespaces/default/events");
  });
});

test("EventRecorder aggregates the same reason for ten minutes, with the latest message", async () => {
  await withRecorder(accepted, async ({ recorder, requests, clock }) => {
    recorder.record(target, "Warning", "NameConflict", "first");
    await clock.advance(60_000);
    recorder.record(target, "Warning", "NameConflict", "second");
    recorder.record(target, "Warning", "NameConflict", "third");
    await clock.advance(60_000);
    assert.equal(requests.length, 2);
    assert.equal(requests[1]?.method, "PATCH");
    assert.deepEqual(requests[1]?.body, {
      count: 3,
      lastTimestamp: "2026-01-01T00:01:00.000Z",
      message: "third",
    });
    await clock.advance(600_000);
    recorder.record(target, "Warning", "NameConflict", "much later");
    await clock.advance(0);
    assert.equal(requests[2]?.method, "POST");
  });
});

test("EventRecorder creates separate Events for another reason, type or uid", async () => {
  await withRecorder(accepted, async ({ recorder, requests, clock }) => {
    recorder.record(target, "Warning", "A", "x");
    recorder.record(target, "Normal", "A", "x");
    recorder.record(target, "Warning", "B", "x");
    recorder.record({ ...target, uid: "u2" }, "Warning", "A", "x");
    await clock.advance(0);
    assert.deepEqual(
      requests.map(({ method }) => method),
      ["POST", "POST", "POST", "POST"],
    );
  });
});

test("EventRecorder creates an Event again that the server has deleted", async () => {
  const answer = ({ method }: ApiRequest) => ({ status: method === "PATCH" ? 404 : 201, body: {} });
  await withRecorder(answer, async ({ recorder, requests, clock }) => {
    recorder.record(target, "Warning", "A", "x");
    await clock.advance(0);
    recorder.record(target, "Warning", "A", "x");
    await clock.advance(0);
    assert.deepEqual(
      requests.map(({ method }) => method),
      ["POST", "PATCH", "POST"],
    );
    assert.equal(recorder.dropped, 0);
  });
});

test("EventRecorder creates separate Events for separate messages on request", async () => {
  await withRecorder(
    () => ({ status: 201, body: {} }),
    async ({ recorder, requests, clock }) => {
      for (const message of ["to west", "back", "to west"]) {
        recorder.record(target, "Warning", "TrafficMoved", message, { apart: true });
        await clock.advance(0);
      }
      const sent = requests.map(({ method, body }) => [method, fields(body).message]);
      assert.deepEqual(sent, [
        ["POST", "to west"],
        ["POST", "back"],
        ["PATCH", "to west"],
      ]);
    },
  );
});

test("EventRecorder counts Events that the server rejects", async () => {
  let status = 403;
  await withRecorder(
    () => ({ status, body: {} }),
    async ({ recorder, requests, clock }) => {
      recorder.record(target, "Warning", "A", "x");
      await clock.advance(0);
      assert.equal(recorder.dropped, 1);
      status = 201;
      recorder.record(target, "Warning", "A", "x");
      await clock.advance(0);
      assert.equal(requests[1]?.method, "POST");
      assert.equal(recorder.dropped, 1);
    },
  );
});

test("EventRecorder limits the waiting Events, and sends those of one namespace one after another", async () => {
  const clock = new VirtualClock();
  await withRecorder(
    async () => {
      await clock.sleep(1_000);
      return { status: 201, body: {} };
    },
    async ({ recorder, requests }) => {
      for (let n = 0; n < 10_044; n += 1) recorder.record({ ...target, name: `s${n}` }, "Warning", "A", "x");
      assert.equal(recorder.dropped, 44);
      for (let n = 0; n < 10_044; n += 1)
        recorder.record({ ...target, name: `s${n % 10_000}` }, "Warning", "A", "x");
      assert.equal(recorder.dropped, 44);
      await clock.advance(500);
      assert.equal(requests.length, 1);
      await clock.advance(11_000_000);
      assert.equal(requests.length, 10_000);
    },
  );
});

test("EventRecorder sends Events of other namespaces while a webhook delays those of one", async () => {
  const clock = new VirtualClock();
  await withRecorder(
    async ({ path }) => {
      if (path.includes("/legacy/")) await clock.sleep(30_000);
      return { status: 201, body: {} };
    },
    async ({ recorder, requests }) => {
      const sentTo = (namespace: string) =>
        requests.filter(({ path }) => path.includes(`/${namespace}/`)).length;
      for (let n = 0; n < 20; n += 1)
        for (const namespace of ["legacy", "shop", "a", "b", "c", "d"])
          recorder.record({ ...target, namespace, name: `s${n}` }, "Warning", "A", "x");
      await clock.advance(1_000);
      assert.equal(sentTo("legacy"), 1);
      for (const namespace of ["shop", "a", "b", "c", "d"]) assert.equal(sentTo(namespace), 20);
      await clock.advance(600_000);
      assert.equal(sentTo("legacy"), 20);
    },
  );
});
