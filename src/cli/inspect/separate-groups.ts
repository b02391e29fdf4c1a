import { namesText } from "../../problems/incident-text.ts";
import { groupOverlapping } from "../common/group-overlapping.ts";
import type { Session } from "../common/session.ts";
import type { StatusReport } from "./status-report.ts";

type Report = Pick<StatusReport, "self" | "peers"> & { readonly context: string };

/**
 * Finds clusters that have the same name for their clusterset, but were never joined. No daemon can report that.
 * @returns the groups of clusters that know each other, for each clusterset that has several
 */
export function findSeparateGroups(reports: readonly Report[]): readonly (readonly (readonly Report[])[])[] {
  const membersOf = ({ self, peers }: Report) => [self, ...peers].map(({ cluster }) => cluster);
  const clustersets = Map.groupBy(reports, ({ self }) => self.clusterset).values();
  return Array.from(clustersets, (same) => groupOverlapping(same, membersOf)).filter(
    ({ length }) => length > 1,
  );
}

export function separateGroupLines(reports: readonly Report[], session: Session): readonly string[] {
  return findSeparateGroups(reports).flatMap((groups) => {
    const names = groups.map((group) => namesText(group.map(({ self }) => self.cluster)));
    // A pattern stays a pattern, so that `join` asks before it trusts what that has matched.
    const contexts = session.options.patterns ?? groups.flat().map(({ context }) => context);
    return [
      `  - These do not know each other, so they share no services: ${names.join("; ")}`,
      `    If they belong together, join them: ${session.suggest(contexts, "join")}`,
    ];
  });
}
