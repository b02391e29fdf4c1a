import { writeFileSync } from "node:fs";
import { PROBLEMS, type ProblemCode, SEVERITIES, type Severity } from "../../src/model/problems.ts";
import { nextStepText } from "../../src/problems/next-step.ts";
import { PROBLEM_HELP } from "../../src/problems/problem-help.ts";

export const PROBLEMS_PAGE = new URL("../../deploy/manual/problems.md", import.meta.url);

const INTRODUCTION = `# Problem codes

<!-- Generated from src/model/problems.ts and src/problems/problem-help.ts: npm run generate:problems -->

\`kubectl causeway status\` lists each problem with its code, its object and what to do. The code is also the label \`code\` of the metric \`causeway_problems\`.
[Troubleshooting](troubleshooting.md) starts from what clients see instead.

Words in capitals stand for your names. \`kubectl causeway check\` prints each command with them filled in.
`;

const MEANINGS: Readonly<Record<Severity, string>> = {
  critical:
    "## Critical\n\nClients fail now or soon, or a key is in the wrong hands. `status` exits with 2. A code without an alert of its own fires `CausewayProblem`.",
  warning:
    "## Warning\n\nSomething does not work as intended, but no connection is known to fail because of it. `status` exits with 1. A code without an alert of its own fires [`CausewayWarning`](../runbooks/problems/CausewayWarning.md).",
  info: "## Information\n\nWorth knowing, and often intended. These codes change no exit status, and fire no alert.",
};

export function problemsPage(): string {
  const sections = SEVERITIES.map((severity) => {
    const rows = Object.entries(PROBLEMS)
      .filter(([, kind]) => kind.severity === severity)
      .map(([code, { runbook }]) => {
        const [meaning] = PROBLEM_HELP[code as ProblemCode];
        const link = runbook === undefined ? "" : ` ([runbook](../runbooks/${runbook}.md))`;
        return `| \`${code}\` | ${meaning} | ${nextStepText(code as ProblemCode)}${link} |\n`;
      });
    return `${MEANINGS[severity]}\n\n| Code | Meaning | Next step |\n|---|---|---|\n${rows.join("")}`;
  });
  return [INTRODUCTION, ...sections].join("\n");
}

if (import.meta.main) writeFileSync(PROBLEMS_PAGE, problemsPage());
