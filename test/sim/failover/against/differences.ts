import type { IntendedDifference } from "./intended.ts";
import { SAMPLE_MS, type Sample, type Trace } from "./recording.ts";
import type { Route } from "./routes.ts";

/** Today's code may be worse for this long in one trace, because each daemon tries the pods at other times. */
const TOLERATED_MS = 10_000;
/** Smaller differences between two shares of lost connections do not count. */
const TOLERATED_LOSS_RATIO = 0.01;
const MAX_WRITES_RATIO = 1.2;
const MIN_EXTRA_WRITES = 10;
const MAX_PRINTED_PERIODS = 6;
const NO_ROUTE: Route = { reached: [], preferred: [], usesStandby: false, lossRatio: 1 };

const HARMS = ["loses connections", "moves healthy traffic", "warns"] as const;

/** One respect in which today's code is worse than the release, in one sample or in its writes. */
export interface Difference {
  readonly harm: (typeof HARMS)[number] | "writes more";
  /** The name of a route, of the object of a problem, or of a resource. */
  readonly subject: string;
  /** What the two versions do. */
  readonly detail: string;
  /** A description of the simulated state at `atMs`. For the harm "writes more", it is the result of {@link findDivergence} instead. */
  readonly situation: string;
  readonly atMs: number;
  /** For the harm "warns": the codes of all problems that the release reports at that time. */
  readonly releaseCodes?: readonly string[];
  /** For the harm "warns": whether the subject loses all connections at a port with the release. */
  readonly isDown?: boolean;
}

export interface Comparison {
  /** A description of each harm that exceeds its limit without being intended. */
  readonly regressions: readonly string[];
  /** The names of the intended differences that occurred. */
  readonly intended: readonly string[];
}

/** Returns where two traces show different scripts, which makes their comparison void. */
export function findScriptChange(today: Trace, release: Trace): string | undefined {
  const textOf = (sample: Sample | undefined) =>
    sample === undefined ? "the end" : `${sample.atMs / 1_000} s, "${sample.situation}"`;
  for (let at = 0; at < Math.max(today.samples.length, release.samples.length); at += 1) {
    const [now, then] = [textOf(today.samples[at]), textOf(release.samples[at])];
    if (now !== then) return `today: ${now}; with the release: ${then}`;
  }
  return undefined;
}

/** Compares the traces second by second, so that an improvement at one time does not hide a regression at another. */
export function compareTraces(today: Trace, release: Trace, list: readonly IntendedDifference[]): Comparison {
  const intended = new Set<string>();
  const isUnintended = (difference: Difference): boolean => {
    const entry = list.find((each) => each.covers(difference));
    if (entry !== undefined) intended.add(entry.name);
    return entry === undefined;
  };
  const differences = release.samples
    .slice(0, today.samples.length)
    .flatMap((then, at) => compareSamples(today.samples[at]!, then))
    .filter(isUnintended);
  const regressions = [
    ...HARMS.flatMap((harm) => describeHarm(differences.filter((each) => each.harm === harm))),
    ...describeWrites(today, release, isUnintended),
  ];
  return { regressions, intended: [...intended] };
}

function compareSamples(today: Sample, release: Sample): readonly Difference[] {
  const { atMs, situation } = today;
  const ofRoutes = [...release.routes].flatMap(([subject, then]) => {
    const now = today.routes.get(subject) ?? NO_ROUTE;
    const harm = compareRoutes(now, then);
    if (harm === undefined) return [];
    const detail = `reaches ${now.reached.join(" ") || "nothing"} instead of ${then.reached.join(" ")}`;
    return { harm, subject, detail, situation, atMs };
  });
  const releaseCodes = release.problems.map(({ code }) => code);
  // Another code for the same object is no difference, unless it ranks higher.
  const ofProblems = today.problems.flatMap(({ severity, code, object: subject }) => {
    const before = release.problems.filter(({ object }) => object === subject);
    if (before.some((each) => each.severity === severity || each.severity === "critical")) return [];
    const detail = `${severity} ${code} instead of ${before.length === 0 ? "nothing" : "a warning"}`;
    const isDown = release.routes
      .entries()
      .some(([name, { lossRatio }]) => name.startsWith(`${subject}, `) && lossRatio === 1);
    return { harm: "warns" as const, subject, detail, situation, atMs, releaseCodes, isDown };
  });
  return [...ofRoutes, ...ofProblems];
}

function compareRoutes(today: Route, release: Route): Difference["harm"] | undefined {
  if (today.lossRatio > release.lossRatio + TOLERATED_LOSS_RATIO) return "loses connections";
  if (release.preferred.some((address) => !today.reached.includes(address))) return "moves healthy traffic";
  const wasHealthyAtHome = !release.usesStandby && release.lossRatio === 0;
  return wasHealthyAtHome && today.usesStandby ? "moves healthy traffic" : undefined;
}

/** @param differences all of one harm, in the order of their times */
function describeHarm(differences: readonly Difference[]): readonly string[] {
  const totalMs = new Set(differences.map(({ atMs }) => atMs)).size * SAMPLE_MS;
  if (totalMs <= TOLERATED_MS) return [];
  const periods: { first: Difference; lastMs: number }[] = [];
  for (const difference of differences) {
    const { subject, detail, atMs } = difference;
    const period = periods.findLast(({ first }) => first.subject === subject && first.detail === detail);
    if (period !== undefined && period.lastMs + SAMPLE_MS >= atMs) period.lastMs = atMs;
    else periods.push({ first: difference, lastMs: atMs });
  }
  const lines = periods.slice(0, MAX_PRINTED_PERIODS).map(({ first, lastMs }) => {
    const { atMs, subject, detail, situation } = first;
    return `  ${atMs / 1_000} to ${lastMs / 1_000} s, ${subject}: ${detail}${situation && ` (${situation})`}`;
  });
  if (periods.length > lines.length) lines.push(`  and ${periods.length - lines.length} more`);
  return [[`today's code ${differences[0]!.harm} for ${totalMs / 1_000} s longer`, ...lines].join("\n")];
}

/** Finds the first sample in which one version loses more connections than the other. Returns its `situation`, or "" if there is none. */
function findDivergence(today: Trace, release: Trace): string {
  const differs = (now: Sample, at: number) => {
    const then = release.samples[at] ?? now;
    const differences = [...compareSamples(then, now), ...compareSamples(now, then)];
    return differences.some(({ harm }) => harm === "loses connections");
  };
  return today.samples.find(differs)?.situation ?? "";
}

function describeWrites(
  today: Trace,
  release: Trace,
  isUnintended: (difference: Difference) => boolean,
): readonly string[] {
  const lines: string[] = [];
  const situation = findDivergence(today, release);
  let count = 0;
  for (const [subject, now] of today.writes) {
    const then = release.writes.get(subject) ?? 0;
    const detail = `${now} instead of ${then}`;
    const isExtra = now > then && isUnintended({ harm: "writes more", subject, detail, situation, atMs: 0 });
    if (isExtra) lines.push(`  ${subject}: ${detail}`);
    count += isExtra ? now : Math.min(now, then);
  }
  const before = release.writes.values().reduce((sum, each) => sum + each, 0);
  if (count < MAX_WRITES_RATIO * before || count < before + MIN_EXTRA_WRITES) return [];
  return [[`today's code makes ${count} writes instead of ${before}`, ...lines].join("\n")];
}
