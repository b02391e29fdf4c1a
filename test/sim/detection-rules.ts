import assert from "node:assert/strict";
import { randomSample } from "../../src/gossip/overlay/random-sample.ts";
import type { Random } from "../../src/runtime/random.ts";
import { detectionTimes, startIdleSet } from "./detection.ts";
import type { Fault } from "./faults/faults.ts";
import { clusterNames, type Simulation, SMALL_OVERLAY } from "./simulation.ts";
import { type Program, THIS_PROGRAM } from "./world/program.ts";
import { between, pick, seededRandom } from "./world/random.ts";

/** Maximum time from the failure of a cluster until all others find it unreachable, by the shape of the set. */
const DETECTED_WITHIN_MS = {
  two: 3_500,
  mesh: 3_500,
  cutLink: 7_500,
  outboundOnly: 7_500,
  overlay: 5_000,
  hubs: 6_500,
  /** For the teams. The centres are hubs. */
  star: 5_000,
};
type Shape = keyof typeof DETECTED_WITHIN_MS;
const OTHER_SHAPES = (Object.keys(DETECTED_WITHIN_MS) as Shape[]).filter((shape) => shape !== "star");

const STALL_MS = 700;
const PAUSE_MS = 3_000;
const RESTART_MAX_MS = 10_000;
const OBSERVED_MS = 15_000;
const OVERLAY_COUNT = 12;

interface Trial {
  readonly shape: Shape;
  readonly set: Simulation;
  /** The cluster that fails. In a set with relays, another cluster has no session with it. */
  readonly target: string;
}

/**
 * Applies one fault to a healthy set, with the default timeouts, and checks these rules:
 * - A pause of 3 s or an announced restart, of one replica or of both, makes no cluster unreachable.
 * - A failed cluster is unreachable in time, see {@link DETECTED_WITHIN_MS}.
 * - A stall of an observer delays that by no more than the stall.
 */
export function checkDetection(
  seed: number,
  programOf: (name: string) => Program = () => THIS_PROGRAM,
  centreCount = 0,
): void {
  const random = seededRandom(`${seed} detection`);
  const trial = startTrial(seed, random, programOf, centreCount);
  if (random() < 0.5) checkTolerated(trial, random);
  else checkDetected(trial, random);
}

function startTrial(
  seed: number,
  random: Random,
  programOf: (name: string) => Program,
  centreCount: number,
): Trial {
  const shape = centreCount > 0 ? "star" : pick(random, OTHER_SHAPES);
  const names = clusterNames(countOf(shape, random) + centreCount);
  const [chosen, observer] = randomSample(random, names, 2) as [string, string];
  const centres = names.slice(0, centreCount);
  const target = shape === "star" && random() < 0.5 ? pick(random, centres) : chosen;
  const set = startIdleSet(names.length, {
    seed: `${seed} detection`,
    path: { latencyMs: between(random, 1, 50) },
    outboundOnly: shape === "outboundOnly" ? [target, observer] : [],
    replicated: names.length <= 5 && random() < 0.5 ? names.filter(() => random() < 0.7) : [],
    programOf,
    ...(shape === "overlay" && { limits: SMALL_OVERLAY, isSettled: false }),
    ...(shape === "hubs" && { hubs: names.slice(0, between(random, 2, 3)), isSettled: false }),
    ...(shape === "star" && { centres, isSettled: false }),
  });
  if (shape === "cutLink") {
    for (const a of hostsOf(set, target))
      for (const b of hostsOf(set, observer))
        set.inject({ atMs: 0, kind: "cut", a, b, isOneWay: false, forMs: 120_000 });
    set.advance(6_000);
  }
  set.advance(between(random, 0, 5_000));
  return { shape, set, target };
}

function countOf(shape: Shape, random: Random): number {
  if (shape === "two") return 2;
  return shape === "overlay" ? OVERLAY_COUNT : pick(random, [3, 3, 3, 4, 5, 9]);
}

function checkTolerated({ shape, set }: Trial, random: Random): void {
  const { name, cluster } = pick(random, set.clusters);
  const isPause = random() < 0.5;
  const faults = (random() < 0.5 ? [name] : hostsOf(set, cluster)).map(
    (a): Fault =>
      isPause
        ? { atMs: 0, kind: "stop", a, forMs: PAUSE_MS }
        : { atMs: between(random, 0, 200), kind: "restart", a, forMs: between(random, 500, RESTART_MAX_MS) },
  );
  const firstNote = set.notes.length;
  for (const fault of faults) set.timeline.after(fault.atMs, () => set.inject(fault));
  set.advance(OBSERVED_MS);
  for (const { by, note } of set.notes.slice(firstNote)) {
    if (note.kind !== "peerState" || note.to !== "unreachable") continue;
    assert.fail(`${describe(shape, set, faults)}: ${by} found ${note.cluster} unreachable: ${note.cause}`);
  }
}

function checkDetected({ shape, set, target }: Trial, random: Random): void {
  const observers = set.clusters
    .filter((each) => each.cluster !== target && each.isJoinedWith(set.cluster(target).cluster))
    .map(({ name }) => name);
  const isSilent = random() < 0.8;
  const faults = hostsOf(set, target).flatMap((a): Fault[] => [
    { atMs: 0, kind: "crash", a, isSilent, forMs: OBSERVED_MS },
    ...(isSilent ? [{ atMs: 0, kind: "isolate", a, forMs: OBSERVED_MS } as const] : []),
  ]);
  // Only in these shapes does a host check find the failure.
  const hasStall = isSilent && (shape === "two" || shape === "mesh") && random() < 0.5;
  const stall: Fault = {
    atMs: between(random, 0, 3_000),
    kind: "stop",
    a: pick(random, observers),
    forMs: STALL_MS,
  };
  if (hasStall) set.timeline.after(stall.atMs, () => set.inject(stall));
  const times = detectionTimes(set, target, faults, OBSERVED_MS - 1);
  for (const name of observers) {
    const isCentre = shape === "star" && !set.cluster(name).isTeam;
    const limitMs = DETECTED_WITHIN_MS[isCentre ? "hubs" : shape] + (hasStall ? STALL_MS : 0);
    const tookMs = times.get(name) ?? Number.POSITIVE_INFINITY;
    const what = describe(shape, set, hasStall ? [...faults, stall] : faults);
    assert.ok(tookMs <= limitMs, `${what}: ${name} detected the failure after ${tookMs} ms`);
  }
}

function hostsOf({ clusters }: Simulation, id: string): readonly string[] {
  return clusters.filter(({ cluster }) => cluster === id).map(({ name }) => name);
}

function describe(shape: Shape, { clusters }: Simulation, faults: readonly Fault[]): string {
  return `Healthy set (${shape}) of ${clusters.map(({ name }) => name).join(", ")} with ${JSON.stringify(faults)}`;
}
