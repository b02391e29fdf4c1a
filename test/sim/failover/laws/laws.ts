/**
 * The laws of `src/resolve/README.md`. Each compares two runs of one history, or two moments of one run, so that none needs a second
 * copy of the rules.
 */

import assert from "node:assert/strict";
import { isDeepStrictEqual } from "node:util";
import { messageOf } from "../../../../src/model/errors.ts";
import type { ImportedCluster, ImportedService } from "../../../../src/model/imported-service.ts";
import { parseClusterId } from "../../../../src/model/names.ts";
import type { Random } from "../../../../src/runtime/random.ts";
import { CART, EAST } from "../../../resolve/builders.ts";
import { pick, seededRandom } from "../../world/random.ts";
import { EXPIRE_MS } from "../scene.ts";
import {
  hasExpiredEarly,
  hasLostSmallStandby,
  hasLostStandby,
  hasOnlyFailedPods,
  isBeyondStored,
  isFrozenInOneRunOnly,
  isInUse,
  isKeptByLimit,
  keepsFirstPods,
} from "./exceptions.ts";
import { predict } from "./forecast-law.ts";
import {
  type Cluster,
  describeState,
  isIsolated,
  randomSetup,
  randomStart,
  SAME_OUTAGE_SECONDS,
  type Setup,
  type State,
} from "./history.ts";
import { type Moments, Run, type Views } from "./run.ts";
import { clustersByName, clustersOf, OUTSIDE, readShares, type Shares, sizeOf } from "./shares.ts";
import { calmSecondsOf, randomSteps, type Step } from "./steps.ts";

const STEPS = 30;
const STORE_SECONDS = 5;

interface History {
  readonly setup: Setup;
  readonly start: State;
  readonly steps: readonly Step[];
}

interface Variant {
  readonly setup?: Setup;
  readonly hasIdlePort?: boolean;
  readonly change?: (state: State) => State;
  /** Called directly before each step. */
  readonly prepare?: (run: Run, step: Step, at: number) => Promise<unknown>;
}

/** @returns how often each law has been applied */
export function checkLaws(seed: number): Promise<ReadonlyMap<string, number>> {
  const random = seededRandom(`laws ${seed}`);
  const start = randomStart(random);
  const setup = randomSetup(
    random,
    start.clusters.map(({ id }) => id),
  );
  return checkHistory(
    `seed ${seed}`,
    { setup, start, steps: randomSteps(random, setup, start, STEPS) },
    random,
  );
}

/** Like {@link checkLaws}, for a given history. */
export async function checkHistory(
  name: string,
  history: History,
  random: Random,
): Promise<ReadonlyMap<string, number>> {
  const { setup } = history;
  const judge = new Judge(name, history);
  const base = await checkForecasts(history, judge);
  for (const [at, moments] of base.entries()) {
    const { loses, prediction } = moments.step;
    if (loses !== undefined)
      judge.check("a loss attracts nothing", at, () =>
        checkNoGain(
          loses,
          moments,
          (view) => hasOnlyFailedPods(view) || isKeptByLimit(loses, view) || hasLostSmallStandby(loses, view),
        ),
      );
    if (isFrozenSilence(moments.step, setup))
      judge.check("Freeze freezes", at, () =>
        checkNoGain(EAST, moments, (view) => hasOnlyFailedPods(view) || hasLostStandby(loses, view)),
      );
    if (prediction?.kind === "pause")
      judge.check("a pause erases no size", at, () => checkSizesStay(moments));
  }
  await checkRestarts(history, base, judge, random);
  await checkIdle(history, base, judge, random);
  await checkPauses(history, base, judge);
  return judge.counts;
}

class Judge {
  readonly counts = new Map<string, number>();
  readonly #name: string;
  readonly #history: History;

  constructor(name: string, history: History) {
    this.#name = name;
    this.#history = history;
  }

  /** @throws Error with the history up to the step, if the check throws */
  check(law: string, at: number, check: () => void): void {
    this.counts.set(law, (this.counts.get(law) ?? 0) + 1);
    try {
      check();
    } catch (cause) {
      const { setup, start, steps } = this.#history;
      const lines = [
        `${this.#name}, step ${at + 1}: the law "${law}" is broken: ${messageOf(cause)}`,
        JSON.stringify(setup),
        ...start.clusters.map((cluster) => JSON.stringify({ ...cluster, pods: undefined })),
        `start: ${describeState(start)}`,
        ...steps
          .slice(0, at + 1)
          .map(({ at: second, name, state }) => `${second} s: ${name}: ${describeState(state)}`),
      ];
      throw new Error(lines.join("\n"), { cause });
    }
  }
}

async function play({ setup, start, steps }: History, variant: Variant): Promise<readonly Moments[]> {
  const { change = (state) => state, prepare } = variant;
  await using run = new Run(variant.setup ?? setup, change(start), variant.hasIdlePort);
  await run.begin();
  const all: Moments[] = [];
  for (const [at, step] of steps.entries()) {
    const before = run.views;
    await prepare?.(run, step, at);
    await run.apply(change(step.state));
    const first = run.views;
    await run.advanceTo(Math.max(step.at, step.until - STORE_SECONDS));
    const stored = run.views;
    await run.advanceTo(step.until);
    all.push({ step, before, first, stored, last: run.views });
  }
  return all;
}

/** @returns the run without any variation */
async function checkForecasts(history: History, judge: Judge): Promise<readonly Moments[]> {
  const { setup, steps } = history;
  const isLong = (step: Step | undefined) => !step || step.until - step.at >= calmSecondsOf(setup);
  const checks = new Map<number, Awaited<ReturnType<typeof predict>>>();
  const base = await play(history, {
    prepare: async (run, step, at) => checks.set(at, await predict(run, step, isLong(steps[at - 1]))),
  });
  for (const [at, { step, first, last }] of base.entries()) {
    const check = checks.get(at);
    if (check === undefined) continue;
    const end = isLong(step) ? await untilExpired(history, at, first, last) : undefined;
    judge.check("a forecast comes true", at, () => check(first, end));
  }
  return base;
}

/** The views at the end of a long step. If a cluster has yet to expire, the history is played again, and that step waits for it. */
async function untilExpired(history: History, at: number, first: Views, last: Views): Promise<Views> {
  const step = history.steps[at]!;
  const hasLoss = clustersOf(first).some(({ eligibility }) => eligibility?.kind === "unreachable");
  // The forecast of a pause says nothing about the end.
  if (!hasLoss || isIsolated(step.state) || step.prediction?.kind === "pause") return last;
  const steps = [...history.steps.slice(0, at), { ...step, until: step.until + EXPIRE_MS / 1_000 }];
  return (await play({ ...history, steps }, {})).at(-1)!.last;
}

/** @param isExcepted whether the law does not apply to a view after the step */
function checkNoGain(
  cluster: string,
  { before, first }: Moments,
  isExcepted: (view: ImportedService) => boolean,
): void {
  const judged = new Map(first.entries().filter(([, view]) => !isExcepted(view)));
  const [was, is] = [readShares(before), readShares(judged)];
  for (const [who, shares] of Object.entries(is).filter(([who]) => who !== OUTSIDE))
    assert.ok(
      (shares[cluster] ?? 0) <= (was[who]?.[cluster] ?? 0),
      `${who}: from ${JSON.stringify(was[who])} to ${JSON.stringify(shares)}`,
    );
}

function isFrozenSilence({ loses, isSilence = false, state }: Step, { rules }: Setup): boolean {
  const others = state.clusters.slice(1);
  const { silentSince = 0 } = others.find(({ id }) => id === loses) ?? {};
  const isCovered = others.every(
    (each) => (each.silentSince ?? Number.POSITIVE_INFINITY) <= silentSince + SAME_OUTAGE_SECONDS,
  );
  return isSilence && isCovered && rules?.onIsolation === "freeze";
}

function checkSizesStay({ before, first }: Moments): void {
  const now = clustersByName(first);
  for (const [name, { size }] of clustersByName(before))
    if (size !== undefined && size.counted > size.present)
      assert.ok(now.has(name) && sizeOf(now.get(name)!) >= size.pods, name);
}

function assertSame(actual: Shares, expected: Shares): void {
  for (const who of new Set([...Object.keys(actual), ...Object.keys(expected)]))
    assert.deepEqual(
      actual[who],
      expected[who],
      `${who}: ${JSON.stringify(actual[who])} instead of ${JSON.stringify(expected[who])}`,
    );
}

async function checkRestarts(
  history: History,
  base: readonly Moments[],
  judge: Judge,
  random: Random,
): Promise<void> {
  if (!history.steps.some(({ replaces }) => replaces)) return;
  const other = await play(history, {
    prepare: async (run, { replaces }) => {
      if (replaces === "restart") await run.restart();
      else if (replaces === "leader") await run.changeLeader();
      else if (random() < 0.1) await run.startFollower();
    },
  });
  for (const [at, { last }] of other.entries()) {
    const [steps, expected] = [history.steps.slice(0, at + 1), base[at]!.last];
    if (hasExpiredEarly(steps, last, expected)) return;
    const differs = !isDeepStrictEqual(readShares(last), readShares(expected));
    if (differs && isBeyondStored(history.setup, base.slice(0, at + 1), last)) return;
    judge.check("a restart changes nothing", at, () => assertSame(readShares(last), readShares(expected)));
  }
}

/** The variant has a further port without pods, a further tier without an export, or a further export, until that gets traffic. */
async function checkIdle(
  history: History,
  base: readonly Moments[],
  judge: Judge,
  random: Random,
): Promise<void> {
  const { setup, start } = history;
  const spare = start.clusters.find(({ isExporter }) => !isExporter)?.id;
  const { rules } = setup;
  const exports = (state: State): State => {
    const clusters = state.clusters.map(
      (each): Cluster => (each.id === spare ? { ...each, isExporter: true } : each),
    );
    return { ...state, clusters };
  };
  const variants: Variant[] = [{ hasIdlePort: true }];
  if (rules !== undefined) {
    const empty = { kind: "clusters", clusters: [parseClusterId("mars")] } as const;
    variants.push({ setup: { ...setup, rules: { ...rules, tiers: [empty, ...rules.tiers] } } });
  }
  const variant = spare === undefined ? pick(random, variants) : { change: exports };
  for (const [at, { first, last }] of (await play(history, variant)).entries()) {
    if (spare !== undefined && [first, last].some((views) => isInUse(spare, views))) return;
    judge.check("what is idle changes nothing", at, () =>
      assertSame(readShares(last), readShares(base[at]!.last)),
    );
  }
}

async function checkPauses(history: History, base: readonly Moments[], judge: Judge): Promise<void> {
  if (!history.steps.some(({ state }) => state.isPaused)) return;
  const withoutChecks = ({ clusters, ...state }: State): State => ({
    ...state,
    isPaused: false,
    clusters: clusters.map((each) => ({
      ...each,
      path: undefined,
      pods: each.pods.map(({ address, zone, state }) => ({ address, zone, state })),
    })),
  });
  let hasAgreed = false;
  const unchecked = await play(history, { change: withoutChecks });
  for (const [at, { step, last }] of unchecked.entries()) {
    const paused = base[at]!.last;
    const areAlike =
      haveReturnsEnded(paused, last) &&
      !keepsFirstPods(history.setup, step, paused, last) &&
      !isFrozenInOneRunOnly(base.slice(0, at + 1), unchecked.slice(0, at + 1));
    hasAgreed = step.state.isPaused && (hasAgreed || areAlike);
    if (hasAgreed)
      judge.check("a pause is the same as no check", at, () =>
        assertSame(readShares(paused), readShares(last)),
      );
  }
}

/** A hold in the paused run is no excuse, because the pause must have ended those that checks caused. */
function haveReturnsEnded(paused: Views, unchecked: Views): boolean {
  const hasReturn = ({ size }: ImportedCluster) =>
    size !== undefined && Boolean(size.fade ?? size.former ?? size.settling ?? size.phase === "returning");
  const isHeld = ({ eligibility }: ImportedCluster) => eligibility?.kind === "recovering";
  return (
    paused.has(CART) &&
    ![paused, unchecked].flatMap(clustersOf).some(hasReturn) &&
    !clustersOf(unchecked).some(isHeld)
  );
}
