import assert from "node:assert/strict";
import { AsyncLocalStorage } from "node:async_hooks";
import { PassThrough } from "node:stream";
import { test } from "node:test";
import { setImmediate as nextTurn } from "node:timers/promises";
import { GRPC_LIMITS } from "../../src/grpc/grpc-limits.ts";
import { GrpcLink, listenOutside } from "../../src/grpc/grpc-link.ts";
import { systemClock } from "../../src/runtime/clock.ts";

test("GrpcLink.finish delivers buffered frames before it reports the end", async () => {
  const call = new PassThrough({ objectMode: true });
  const link = new GrpcLink(call, {
    channel: "session",
    limits: GRPC_LIMITS,
    clock: systemClock,
    abort: () => {},
  });
  const events: string[] = [];
  link.listen({
    opened: () => {},
    frame: (bytes) => {
      for (const endMs = performance.now() + 10; performance.now() < endMs;);
      events.push(String(bytes[0]));
    },
    drained: () => {},
    closed: () => events.push("closed"),
  });
  for (let number = 0; number < 5; number += 1) call.write(Uint8Array.of(number));
  await nextTurn();
  assert.ok(events.length < 5, "the stream is paused");
  link.finish({ kind: "closed", reason: "closed by the peer" });
  assert.deepEqual(events, ["0", "1", "2", "3", "4", "closed"]);
});

test("listenOutside calls the listener outside the contexts of all connections", () => {
  const connections = [new AsyncLocalStorage<string>(), new AsyncLocalStorage<string>()] as const;
  const contexts: unknown[] = [];
  const listener = listenOutside({
    opened: () => {},
    frame: () => contexts.push(...connections.map((connection) => connection.getStore())),
    drained: () => {},
    closed: () => {},
  });
  connections[0].run("to a peer", () =>
    connections[1].run("from a peer", () => listener.frame(new Uint8Array())),
  );
  assert.deepEqual(contexts, [undefined, undefined]);
});
