import assert from "node:assert/strict";

function timeFunctions(): Readonly<Record<string, unknown>> {
  return {
    "performance.now": Reflect.get(performance, "now"),
    "Date.now": Date.now,
    setTimeout,
    setInterval,
    setImmediate,
  };
}

const REAL = timeFunctions();

/**
 * Fails if a file has left a mock of a clock or timer behind, which would disable the timeouts of later files in its process.
 * That happens if one test mocks a method twice: `node:test` then restores the first mock, not the original.
 */
export function assertRealTime(): void {
  for (const [name, current] of Object.entries(timeFunctions()))
    assert.ok(current === REAL[name], `${name} is still mocked after the last test of this file`);
}
