import { syncBuiltinESMExports } from "node:module";
import { mock } from "node:test";
import timers from "node:timers/promises";
import type { SimulatedDaemon } from "../../sim/failover/daemon.ts";
import type { VirtualClock } from "../../support/virtual-clock.ts";

/**
 * Makes a daemon's resolver take `costMs` of virtual time per service, as if the daemon were short of CPU.
 * Until the returned object is disposed, call `clock.advance` instead of waiting for the resolver. The resolver itself waits for the
 * virtual clock, so waiting for it would never end.
 */
export function slowDownResolver(daemon: SimulatedDaemon, clock: VirtualClock, costMs: number): Disposable {
  const { memory } = daemon.pipeline.resolver;
  const [record, nextTurn] = [memory.record.bind(memory), timers.setImmediate];
  let [cpuMs, busyUntilMs] = [0, 0];
  const mocks = [
    mock.method(memory, "record", (...args: Parameters<typeof record>) => {
      cpuMs += costMs;
      busyUntilMs = Math.max(busyUntilMs, clock.now()) + costMs;
      return record(...args);
    }),
    mock.method(performance, "now", () => cpuMs),
    mock.method(timers, "setImmediate", () =>
      busyUntilMs > clock.now() ? clock.sleep(busyUntilMs - clock.now()) : nextTurn(),
    ),
  ];
  syncBuiltinESMExports();
  return {
    [Symbol.dispose]() {
      for (const each of mocks) each.mock.restore();
      syncBuiltinESMExports();
    },
  };
}
