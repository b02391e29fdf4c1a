/** Adds to the page what only several contexts show: clusters without contact that use different primaries. */
import { foldProblems } from "../../problems/causes.ts";
import { listEffects } from "../../problems/incident-text.ts";
import type { Problem } from "../../problems/problem.ts";
import type { Overview } from "../page/overview.ts";
import { groupIncident } from "../page/problem-groups.ts";
import type { StatusDocument } from "../status/status-text.ts";

/** @returns the problems `SecondPrimary` of each status, in the same order */
export type ComparePrimaries = (statuses: readonly StatusDocument[]) => readonly (readonly Problem[])[];

/** Returns the overview with these problems first, and with their effect as its title. */
export function withSecondPrimaries(overview: Overview, found: readonly Problem[]): Overview {
  const { self, headline, problems } = overview;
  const [incident] = foldProblems(found, self.cluster);
  if (incident === undefined) return overview;
  const [title = headline.title] = listEffects(incident, self.cluster);
  const sentences = [...(headline.level === "ok" ? [] : [`${headline.title}.`]), ...headline.sentences];
  // Leave out the daemon's own steps for a primary. It does not know of the other one, so they could lead to a third promotion.
  const others = problems.map((group) => ({ ...group, primarySteps: [] }));
  return {
    ...overview,
    headline: { ...headline, level: incident.severity, title, sentences },
    problems: [groupIncident(incident), ...others],
  };
}
