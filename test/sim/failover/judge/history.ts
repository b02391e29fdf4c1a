/** Judges the history of one cluster by what the script did, and by the clusters that its clients reached. */
import type { History, ReportedEntry } from "../../../../src/history/entry.ts";
import type { Action, ActionKind, Reach, Script } from "./script.ts";

/** The script notices its own actions, and the daemon writes a move, within this time. */
const SLACK_MS = 3_000;
const MOVE_MESSAGE = /^(New connections|Traffic) /;
/** The steps of one move lie within this time. */
const STEP_MS = 1_000;
/** From the manual: shorter spills are omitted, and so are the exports that a daemon learns of at first. */
const OMITTED_MS = 30_000;

const FAULTS: readonly ActionKind[] = ["disconnect", "breakPods"];
const PODS: readonly ActionKind[] = ["breakPods", "changePods", "replace"];
/** The causes that are a failure in any situation. */
const FAILURE = /^\S+ is unreachable/;

interface Wording {
  readonly pattern: RegExp;
  /** The script must have taken one of these actions, and not undone it. */
  readonly names: readonly ActionKind[];
  /** It may follow its action after any time, and the cluster must have had a fault. */
  readonly isRecovery?: true;
}

/** The first one that matches a cause applies. */
const WORDINGS: readonly Wording[] = [
  { pattern: /is reachable again/, names: ["connect"] },
  {
    pattern: /has recovered|the hold of|failback|respond again|failed endpoints|recently/,
    names: [],
    isRecovery: true,
  },
  { pattern: /can no longer judge/, names: [], isRecovery: true },
  { pattern: /unreachable, and/, names: ["breakPods", "replace"] },
  { pattern: /unreachable/, names: ["disconnect"] },
  { pattern: /primary|standby/, names: ["promote", "replace", "refuse", "unexport", "restart", "grant"] },
  { pattern: /the Service of its ServiceExport/, names: ["replace", "unexport", "export"] },
  { pattern: /no longer exports/, names: ["unexport"] },
  { pattern: /exports it again|is imported now|began to export/, names: ["export", "grant"] },
  { pattern: /no longer revoked|granted .* again|can be used from here/, names: ["grant"] },
  { pattern: /is revoked|no longer granted|cannot be used from here/, names: ["refuse"] },
  { pattern: /no longer drained|back in use/, names: ["undrain"] },
  { pattern: /is drained/, names: ["drain"] },
  { pattern: /has weight 0/, names: ["zeroWeight"] },
  { pattern: /has weight/, names: ["restoreWeight"] },
  { pattern: /FailoverPolicy|it now uses/, names: ["changePolicy"] },
  { pattern: /are paused/, names: ["pause"] },
  { pattern: /pause has ended/, names: ["resume"] },
  {
    pattern: /refuses? connections|not respond|has failed while|have failed while/,
    names: ["breakPods", "replace"],
  },
  { pattern: /endpoints?\b/, names: PODS },
];

export interface Expectations {
  /** A move that an action causes follows it within this time. */
  readonly reactionMs: number;
  /** When the script first did something harmful that its actions do not show. */
  readonly firstFaultMs?: number;
  /** All faults and holds are over. The listed problems remain, as `status` reports them. */
  readonly healed?: { readonly problems: readonly string[] } | undefined;
}

interface Report extends History {
  readonly cluster: string;
  readonly entries: readonly ReportedEntry[];
  readonly nowMs: number;
}

/** @returns a message for each violation */
export function judgeHistory(script: Script, report: Report, expectations: Expectations): readonly string[] {
  const { actions, reaches } = script;
  const { entries } = report;
  const { reactionMs, firstFaultMs = Infinity, healed } = expectations;
  const outages = [...reaches.values()].flat().filter(({ clusters }) => clusters.length === 0);
  // A refused cluster is a planned change, unless the clients have no other.
  const isFault = ({ kind, atMs }: Action): boolean =>
    FAULTS.includes(kind) || (kind === "refuse" && outages.some((each) => isNear(atMs, each, SLACK_MS)));
  const faultMs = Math.min(firstFaultMs, actions.find(isFault)?.atMs ?? Infinity);
  const failures = entries.filter(({ level }) => level === "warning" || level === "critical");
  const about = (entry: ReportedEntry, text: string): string => `"${entry.message}" at ${entry.atMs} ${text}`;
  return [
    ...[...reaches].flatMap(([client, each]) => findOmissions(client, each, script, report)),
    ...entries
      .filter(({ kind }) => kind === "move")
      .flatMap((entry) => judgeCauses(entry, entries, actions, reactionMs).map((text) => about(entry, text))),
    ...entries
      .filter((entry) => entry.kind === "move" && !failures.includes(entry))
      .filter(({ message }) => causesOf(message).some((text) => FAILURE.test(text)))
      .filter(({ message }) => !mayBeSettled(message))
      .map((each) => about(each, "is not marked as a failure")),
    ...failures
      .filter(({ atMs }) => atMs < faultMs - SLACK_MS)
      // After a promotion, Kubernetes keeps sending traffic to the own pods of an attached Service.
      .filter(({ attached, code }) => !(attached && code === "SecondPrimary"))
      .map((each) => about(each, "follows no fault")),
    ...failures
      .filter(({ lasting, code = "" }) => healed && lasting && !healed.problems.includes(code))
      .map((each) => about(each, "is ongoing after the healing")),
  ];
}

/**
 * Whether a decision may have settled the fault that a move names. The rule for the state then decides whether there is a failover. A pause
 * takes traffic from an unreachable standby, and a drained cluster can fail while it is the last resort.
 */
function mayBeSettled(message: string): boolean {
  const causes = causesOf(message);
  const drained = /^New connections moved from (\S+) \(last resort, drained\) to [^:(]* \(last resort/.exec(
    message,
  )?.[1];
  return causes.includes("the checks are paused") || causes.every((text) => text.startsWith(`${drained} `));
}

function findOmissions(
  client: string,
  reaches: readonly Reach[],
  { actions, unimportedMs }: Script,
  { cluster, entries, dropped, beganMs, nowMs }: Report,
): readonly string[] {
  const moves = entries.filter(
    ({ kind, attached, services, message }) =>
      kind === "move" &&
      MOVE_MESSAGE.test(message) &&
      (attached ? services.some((each) => each.endsWith(`/${client}`)) : client === "import"),
  );
  const ofOtherPorts = moves.filter(({ message }) => /^[^:]* for port admin\b/.test(message));
  const unrecorded = [
    { atMs: 0, endMs: Math.max(beganMs, ...dropped.map(({ untilMs }) => untilMs)) },
    ...entries.filter(({ kind }) => kind === "gap"),
  ];
  const beginsSpill = (at: number): boolean => {
    const [before, reach] = [reaches[at - 1], reaches[at]!];
    const isOfPods = actions.some(({ kind, atMs }) => PODS.includes(kind) && isNear(atMs, reach, OMITTED_MS));
    return before !== undefined && before.clusters.length > 0 && hasGrown(before, reach) && isOfPods;
  };
  const isSpill = (at: number): boolean =>
    beginsSpill(at) && (reaches[at + 1]?.afterMs ?? nowMs) - reaches[at]!.atMs <= OMITTED_MS;
  // If another action follows while a spill is too short to count, the entry has the time of that action.
  const takesOverSpill = (move: ReportedEntry, at: number): boolean =>
    beginsSpill(at) &&
    actions.some(
      ({ atMs }) =>
        atMs > reaches[at]!.atMs &&
        atMs <= reaches[at]!.atMs + OMITTED_MS &&
        Math.abs(move.atMs - atMs) <= SLACK_MS,
    );
  const isLearned = (at: number): boolean => {
    const [before, reach] = [reaches[at - 1]!, reaches[at]!];
    const isFirstExport = unimportedMs.values().some((atMs) => isNear(atMs, reach, SLACK_MS));
    // A new daemon counts that time from its first result, which can come some seconds after its start.
    const firstResultMs = (startMs: number): number =>
      reaches.find(
        (each, index) => reaches[index - 1]?.clusters.length === 0 && isNear(startMs, each, SLACK_MS),
      )?.atMs ?? startMs;
    const isNewDaemon = actions.some(
      ({ kind, atMs }) =>
        kind === "restart" &&
        [atMs, firstResultMs(atMs)].some((sinceMs) => isNear(sinceMs, reach, OMITTED_MS)),
    );
    return hasGrown(before, reach) && (isFirstExport || isNewDaemon);
  };
  return reaches.flatMap((reach, at) => {
    const before = reaches[at - 1];
    if (before === undefined) return [];
    // Several moves can lie between two observations, and the move before this one can be an omitted spill.
    const near = moves
      .filter((move) => isNear(move.atMs, reach, SLACK_MS) || takesOverSpill(move, at))
      .map((each) => endsOf(each, cluster));
    const origins = isSpill(at - 1) ? [before, reaches[at - 2]!] : [before];
    const hasOrigin = near.some(([from]) => origins.some((origin) => isListOf(from, origin)));
    if (hasOrigin && near.some(([, to]) => isListOf(to, reach))) return [];
    const isUnrecorded = unrecorded.some(
      ({ atMs, endMs = atMs }) => atMs <= reach.atMs && endMs + SLACK_MS >= reach.afterMs,
    );
    const endsSpill = isSpill(at - 1) && reaches[at - 2]!.clusters.join() === reach.clusters.join();
    const isOfNamespace = actions.some(
      (each) => each.kind === "replace" && each.cluster === cluster && isNear(each.atMs, reach, SLACK_MS),
    );
    // If ports move differently at the same time, only one of them has an entry.
    const isOfOtherPort = ofOtherPorts.some(({ atMs }) => isNear(atMs, reach, SLACK_MS));
    if (isOfOtherPort) return [];
    if (isUnrecorded || isOfNamespace || isSpill(at) || endsSpill || isLearned(at)) return [];
    return `no entry at ${reach.atMs} for ${client}: from [${before.clusters.join()}] to [${reach.clusters.join()}]`;
  });
}

/** The origin and the destination of a move, each as a list of clusters that can end with `2 more`. */
function endsOf({ message }: ReportedEntry, own: string): readonly [string[], string[]] {
  const plain = message
    .replaceAll(/(, no longer)? as a last resort| \([^)]*\)| \d+ %| for ports? [^:;.]*/g, "")
    .replaceAll("own cluster", own);
  const [, from = "", to = from] =
    /moved from (.*?) to ([^:;.]*)/.exec(plain) ?? /stays in ([^:;.]*)/.exec(plain) ?? [];
  const listOf = (text: string): string[] =>
    text === "nothing" ? [] : [...new Set(text.replaceAll("cluster ", "").split(/, | and /))];
  return [listOf(from), listOf(to)];
}

function isListOf(listed: readonly string[], { clusters }: Reach): boolean {
  const counts = listed.map((name) => (clusters.includes(name) ? 1 : Number(/^(\d+) more$/.exec(name)?.[1])));
  return counts.reduce((a, b) => a + b, 0) === clusters.length;
}

function hasGrown(before: Reach, after: Reach): boolean {
  return before.clusters.every((cluster) => after.clusters.includes(cluster));
}

/** Whether a time is at most `leadMs` before a change. */
function isNear(timeMs: number, { afterMs, atMs }: Reach, leadMs: number): boolean {
  return timeMs >= afterMs - leadMs && timeMs <= atMs + SLACK_MS;
}

function judgeCauses(
  entry: ReportedEntry,
  entries: readonly ReportedEntry[],
  all: readonly Action[],
  reactionMs: number,
): readonly string[] {
  const { message, atMs } = entry;
  const actions = all.filter((action) => action.atMs <= atMs + SLACK_MS);
  const causes = causesOf(message).map((text) => ({ text, ...findNamed(text, actions, atMs) }));
  const invented = causes.filter(({ named }) => named.length === 0);
  if (invented.length > 0) return invented.map(({ text }) => `names what the script did not do: ${text}`);
  const recent = actions.filter((action) => action.atMs >= atMs - reactionMs);
  const [first] = recent;
  if (first === undefined || first.atMs > atMs || !MOVE_MESSAGE.test(message)) return [];
  const isOnly = recent.every(({ kind, cluster }) => kind === first.kind && cluster === first.cluster);
  // A new contact and a new daemon reveal earlier actions, and a hold or a failback ends at any time.
  const reveals = first.kind === "connect" || first.kind === "restart";
  const isNamed =
    causes.some(({ named, isRecovery }) => reveals || isRecovery || named.includes(first)) ||
    listEarlierSteps(entry, entries)
      .flatMap((step) => causesOf(step.message))
      .some((text) => findNamed(text, actions, atMs).named.includes(first));
  return isOnly && !isNamed ? [`does not name its only action: ${first.kind} ${first.cluster ?? ""}`] : [];
}

/** An attached Service can move in two steps, because it sees its own pods before its import does. */
function listEarlierSteps(entry: ReportedEntry, entries: readonly ReportedEntry[]): readonly ReportedEntry[] {
  if (!entry.attached) return [];
  return entries
    .filter(({ kind, attached, atMs }) => kind === "move" && attached && atMs < entry.atMs)
    .filter(({ atMs }) => entry.atMs - atMs < STEP_MS)
    .filter(({ services }) => entry.services.every((service) => services.includes(service)));
}

function causesOf(message: string): readonly string[] {
  const [, causes] = /^.*?: (.*)$/.exec(message.replace(/\. Writes to Kubernetes.*/, "")) ?? [];
  // The text of a refused address has advice of its own.
  const plain = causes
    ?.replace(/(cannot be used from here) \(.*\)/, "$1")
    .replaceAll(/ \(evidence: .*?\)/g, "");
  const parts = plain?.split("; ") ?? [];
  return parts.filter((text) => !text.startsWith("the failover continues"));
}

function findNamed(
  text: string,
  actions: readonly Action[],
  atMs: number,
): { readonly named: readonly Action[]; readonly isRecovery: boolean } {
  const { names = [], isRecovery = false } = WORDINGS.find(({ pattern }) => pattern.test(text)) ?? {};
  const words = new Set(text.split(/\W+/));
  // A promotion can be made in any cluster.
  const concerns = ({ cluster }: Action): boolean =>
    cluster === undefined || words.has(cluster) || names.includes("promote");
  const isInEffect = ({ kind, undoneMs = Infinity }: Action): boolean =>
    names.includes(kind) && undoneMs >= atMs - SLACK_MS;
  // A drain or another primary also takes the traffic away, so that a failback follows.
  const isRecoveredFrom = ({ kind }: Action): boolean =>
    FAULTS.includes(kind) || (/failback/.test(text) && kind !== "export" && kind !== "changePods");
  return { named: actions.filter(concerns).filter(isRecovery ? isRecoveredFrom : isInEffect), isRecovery };
}
