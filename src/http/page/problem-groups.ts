import { byText } from "../../model/names.ts";
import { bySeverity, kindOf, runbookOf } from "../../model/problems.ts";
import { serviceOfObject } from "../../resolve/report/attachment-report.ts";
import type { Problem } from "../status/problems.ts";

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

/** The groups with the largest effect on clients come first. */
export function groupProblems(problems: readonly Problem[]): readonly ProblemGroup[] {
  return Array.from(
    Map.groupBy(problems, ({ code }) => code),
    ([code, group]): ProblemGroup => {
      const examples = group.sort((a, b) => byText(a.object, b.object)).slice(0, MAX_EXAMPLES);
      const { severity, object } = examples[0]!;
      const service = serviceOfObject(object);
      return {
        code,
        severity,
        title: kindOf(code).title,
        count: group.length,
        examples: examples.map(({ object, message }) => ({ object, message })),
        command: `kubectl causeway ${service === undefined ? "check" : `explain ${service}`}`,
        runbook: runbookOf(code),
      };
    },
  ).sort(bySeverity);
}
