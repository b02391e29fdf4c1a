import { isMember } from "../../../model/member.ts";
import { namesText } from "../../../problems/incident-text.ts";
import { groupOverlapping } from "../../common/group-overlapping.ts";
import type { Session } from "../../common/session.ts";
import type { StatusReport } from "./status-report.ts";

type Report = Pick<StatusReport, "self" | "peers" | "neverConnected"> & { readonly context: string };

const UNKNOWN_CENTRE = "CENTRE";

/**
 * Finds clusters that have the same name for their clusterset, but were never joined. No daemon can report that.
 * @returns the groups of clusters that know each other, for each clusterset that has several
 */
export function findSeparateGroups(reports: readonly Report[]): readonly (readonly (readonly Report[])[])[] {
  const membersOf = (report: Report) => [report.self.cluster, ...listJoined(report, reports)];
  const clustersets = Map.groupBy(reports, ({ self }) => self.clusterset).values();
  return Array.from(clustersets, (same) => groupOverlapping(same, membersOf)).filter(
    ({ length }) => length > 1,
  );
}

/**
 * Lists the peers of the cluster in `report`. Also lists a cluster that has never connected, if each of the two has a ClusterSetMember for
 * the other: running `join` again would change nothing.
 */
function listJoined(report: Report, all: readonly Report[]): readonly string[] {
  const awaits = ({ neverConnected = [] }: Report, { self }: Report): boolean =>
    neverConnected.some(({ cluster }) => cluster === self.cluster);
  const mutual = all.filter((other) => awaits(report, other) && awaits(other, report));
  return [...report.peers, ...mutual.map(({ self }) => self)].map(({ cluster }) => cluster);
}

export function separateGroupLines(reports: readonly Report[], session: Session): readonly string[] {
  return findSeparateGroups(reports).flatMap((groups) => {
    const names = groups.map((group) => namesText(group.map(({ self }) => self.cluster)));
    return [
      `  - These do not know each other, so they share no services: ${names.join("; ")}`,
      ...joinLines(groups, session),
    ];
  });
}

function joinLines(groups: readonly (readonly Report[])[], session: Session): readonly string[] {
  const reports = groups.flat();
  if (reports.some(({ self }) => self.isTeam))
    return [
      "    If they belong to one star, join each team only with its centres:",
      ...joinsOfStar(reports).map((contexts) => `      ${session.suggest(contexts, "join")}`),
    ];
  // A pattern stays a pattern, so that `join` asks before it trusts what that has matched.
  const contexts = session.options.patterns ?? reports.map(({ context }) => context);
  return [`    If they belong together, join them: ${session.suggest(contexts, "join")}`];
}

/** Returns the contexts of each join. One join with two teams would let them import each other's services. */
function joinsOfStar(reports: readonly Report[]): readonly (readonly string[])[] {
  const centres = findCentres(reports);
  const unjoined = reports.filter(
    (report) => listJoined(report, reports).length === 0 && !centres.includes(report.context),
  );
  return (unjoined.length > 0 ? unjoined.map(({ context }) => context) : ["TEAM"]).map((team) => [
    ...centres,
    team,
  ]);
}

/** Returns the contexts of the centres, or a placeholder where the reports do not identify one. */
function findCentres(reports: readonly Report[]): readonly string[] {
  const ofTeams = reports
    .filter(({ self }) => self.isTeam)
    .map(({ peers }) => peers.filter(isMember).map(({ cluster }) => cluster))
    .filter(({ length }) => length > 0);
  const [star, ...otherStars] = groupOverlapping(ofTeams, (ids) => ids);
  if (otherStars.length > 0) return [UNKNOWN_CENTRE];
  if (star !== undefined) {
    const contextOf = (id: string) => reports.find(({ self }) => self.cluster === id)?.context;
    return [...new Set(star.flat().map((id) => contextOf(id) ?? UNKNOWN_CENTRE))];
  }
  const candidates = reports.filter(({ self }) => !self.isTeam);
  return [candidates.length === 1 ? candidates[0]!.context : UNKNOWN_CENTRE];
}
