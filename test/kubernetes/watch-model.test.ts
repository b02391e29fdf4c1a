import assert from "node:assert/strict";
import { test } from "node:test";
import { Informer } from "../../src/kubernetes/informer/informer.ts";
import { SERVICES } from "../../src/kubernetes/objects/resources.ts";
import * as fc from "../support/fast-check.ts";
import { silentLog } from "../support/silent-log.ts";
import { VirtualClock } from "../support/virtual-clock.ts";
import { ModelApi, type ModelFault, type ModelObject } from "./model-api.ts";

/** Changes and faults of the API server. */
type Step = (world: World) => void | Promise<void>;

interface World {
  readonly api: ModelApi;
  readonly clock: VirtualClock;
  restore: (() => void) | undefined;
}

const name = fc.constantFrom("a", "b", "c", "d", "e");
const FAULTS: readonly ModelFault[] = [
  () => new Error("connection refused"),
  () => ({ status: 500, body: {} }),
  () => ({ status: 403, body: {} }),
  () => ({ status: 404, body: {} }),
  () => ({ status: 429, body: {}, retryAfterMs: 2_000 }),
  ({ verb }) => (verb === "watch" ? { status: 403, body: {} } : undefined),
  ({ verb }) => (verb === "watch" ? { status: 410, body: {} } : undefined),
  ({ query }) => (query.continue ? { status: 410, body: {} } : undefined),
];

function step(title: string, arbitrary: fc.Arbitrary<Step>): fc.Arbitrary<readonly [string, Step]> {
  return arbitrary.map((run) => [title, run] as const);
}

function always(title: string, run: Step): fc.Arbitrary<readonly [string, Step]> {
  return fc.constant([title, run] as const);
}

const STEP = fc.oneof(
  {
    weight: 6,
    arbitrary: step(
      "put",
      fc.tuple(name, fc.nat(3)).map(
        ([key, value]) =>
          ({ api }) =>
            api.put(key, value),
      ),
    ),
  },
  {
    weight: 3,
    arbitrary: step(
      "delete",
      name.map(
        (key) =>
          ({ api }) =>
            api.delete(key),
      ),
    ),
  },
  {
    weight: 1,
    arbitrary: step(
      "touch",
      name.map(
        (key) =>
          ({ api }) =>
            api.touch(key),
      ),
    ),
  },
  {
    weight: 4,
    arbitrary: step(
      "wait",
      fc.nat(40_000).map(
        (ms) =>
          ({ clock }) =>
            clock.advance(ms),
      ),
    ),
  },
  { weight: 1, arbitrary: always("end watches", ({ api }) => api.endWatches()) },
  { weight: 1, arbitrary: always("cut watches", ({ api }) => api.endWatches(new Error("cut"))) },
  { weight: 1, arbitrary: always("mute watches", ({ api }) => api.muteWatches()) },
  {
    weight: 1,
    arbitrary: step(
      "ERROR event",
      fc.constantFrom(410, 429, 500).map(
        (code) =>
          ({ api }) =>
            api.errorWatches(code),
      ),
    ),
  },
  { weight: 1, arbitrary: always("bookmark", ({ api }) => api.bookmark()) },
  { weight: 1, arbitrary: always("compact", ({ api }) => api.compact()) },
  {
    weight: 1,
    arbitrary: step(
      "repeat",
      fc.nat(8).map(
        (count) =>
          ({ api }) =>
            api.repeat(count),
      ),
    ),
  },
  {
    weight: 1,
    arbitrary: always("lose an event", ({ api }) => {
      api.loseNext = true;
    }),
  },
  {
    weight: 1,
    arbitrary: step(
      "cut lists",
      fc.nat(3).map((count) => ({ api }) => {
        api.breakListsAfter = count;
      }),
    ),
  },
  {
    weight: 2,
    arbitrary: step(
      "fault",
      fc.constantFrom(...FAULTS).map((fault) => ({ api }) => {
        api.fault = fault;
      }),
    ),
  },
  { weight: 2, arbitrary: always("heal", ({ api }) => heal(api)) },
  {
    weight: 1,
    arbitrary: always("back up", (world) => {
      world.restore = world.api.backup();
    }),
  },
  {
    weight: 1,
    arbitrary: always("restore", (world) => {
      world.restore?.();
      world.restore = undefined;
    }),
  },
);

function heal(api: ModelApi): void {
  api.fault = () => undefined;
  api.breakListsAfter = undefined;
}

/** Applies the reported changes, and fails if one does not match the state before it. */
class Replay {
  readonly state = new Map<string, number>();

  apply(key: string, next: number | undefined, previous: number | undefined): void {
    assert.equal(this.state.get(key), previous, `reported of ${key} with another past`);
    assert.ok(next !== undefined || previous !== undefined, `reported of ${key} for nothing`);
    if (next === undefined) this.state.delete(key);
    else this.state.set(key, next);
  }
}

test("Informer has the objects of the API server after any faults, and has reported each change", async () => {
  const steps = fc.array(STEP, { minLength: 1, maxLength: 60 });
  await fc.assert(
    fc.property(steps, fc.integer({ min: 1, max: 4 }), async (run, pageSize) => {
      const world: World = { api: new ModelApi(), clock: new VirtualClock(), restore: undefined };
      const { api, clock } = world;
      const replay = new Replay();
      const watch = new Informer<number>({
        client: api,
        kind: SERVICES,
        decode: (raw) => (raw as ModelObject).value,
        clock,
        random: () => 0.5,
        log: silentLog,
        limits: { pageSize },
      });
      watch.onChange((key, next, previous) => replay.apply(key, next, previous));
      for (const [, act] of run) await act(world);
      heal(api);
      // A lost event is found by the next periodic list, after half an hour.
      await clock.advance(32 * 60_000);
      const known = new Map([...api.state.keys()].map((key) => [key, watch.get(key)]));
      assert.deepEqual(known, api.state);
      assert.equal(watch.size, api.state.size);
      assert.deepEqual(replay.state, api.state);
      assert.equal(watch.stats.handlerErrors, 0);
      assert.equal(watch.state, "synced");
      const requestsBefore = api.requests.length;
      await clock.advance(60_000);
      assert.ok(api.requests.length - requestsBefore <= 2, "requests continue without changes");
      await watch[Symbol.asyncDispose]();
      assert.equal(clock.sleeperCount, 0);
    }),
    { numRuns: 150 },
  );
});
