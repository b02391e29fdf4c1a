import { byText, isServiceName } from "../../model/names.ts";
import type { Problem } from "../status/problems.ts";
import { runbookOf } from "../status/runbooks.ts";
import { bySeverity } from "../status/severities.ts";

/** All problems with the same code. One failure can cause thousands of them. */
export interface ProblemGroup extends Pick<Problem, "code" | "severity"> {
  readonly title: string;
  readonly count: number;
  readonly examples: readonly Pick<Problem, "object" | "message">[];
  /** The command that shows the details. It contains no text that a shell would interpret. */
  readonly command: string;
  readonly runbook: string;
}

const MAX_EXAMPLES = 3;

/** Titles of the codes that are not clear enough when they are split into words. */
const TITLES: ReadonlyMap<string, string> = new Map([
  ["NothingReady", "No endpoints"],
  ["LastResort", "Only a last resort is left"],
  ["OnlyTerminating", "Only terminating endpoints"],
  ["DnsSelfCheckFailed", "DNS does not answer"],
  ["DnsNotSynced", "DNS is not ready"],
  ["Isolated", "Cut off from the clusterset"],
  ["ApiUnavailable", "The Kubernetes API does not answer"],
  ["NoSequencer", "No replica is the leader"],
  ["NotNumbered", "Changes are not published"],
  ["CertificateExpires", "The certificate needs renewal"],
  ["PeerSilent", "Cluster does not answer"],
  ["ClusterDnsNotForwarding", "The cluster's DNS does not forward the zone"],
  ["ObjectDeleted", "Deleted by another client"],
  ["KindNotWatched", "Cannot watch the Kubernetes API"],
  ["WatchUnreliable", "Unreliable watch of the Kubernetes API"],
  ["Pending", "Waiting for an address"],
  ["KindAbsent", "CRD missing"],
  ["KindForbidden", "Permission missing"],
  ["OptionalKindAbsent", "Optional API not installed"],
]);

/** The groups with the largest effect on clients come first. */
export function groupProblems(problems: readonly Problem[]): readonly ProblemGroup[] {
  return Array.from(
    Map.groupBy(problems, ({ code }) => code),
    ([code, group]): ProblemGroup => {
      const examples = group.sort((a, b) => byText(a.object, b.object)).slice(0, MAX_EXAMPLES);
      const { severity, object } = examples[0]!;
      return {
        code,
        severity,
        title: TITLES.get(code) ?? toWords(code),
        count: group.length,
        examples: examples.map(({ object, message }) => ({ object, message })),
        command: `kubectl causeway ${isServiceName(object) ? `explain ${object}` : "check"}`,
        runbook: runbookOf(code),
      };
    },
  ).sort(bySeverity);
}

/** For example, `DnsTableFull` becomes `DNS table full`. */
function toWords(code: string): string {
  return code.replace(/(?!^)[A-Z][a-z]/g, (start) => ` ${start.toLowerCase()}`).replace(/^Dns/, "DNS");
}
