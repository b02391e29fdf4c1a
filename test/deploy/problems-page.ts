import { writeFileSync } from "node:fs";
import { PROBLEMS, type ProblemCode, SEVERITIES, type Severity } from "../../src/model/problems.ts";
import { listCriticalEffects } from "../../src/problems/causes.ts";
import { nextStepText } from "../../src/problems/next-step.ts";
import { PROBLEM_HELP } from "../../src/problems/problem-help.ts";
import { writeRunbookSteps } from "./runbook-steps.ts";

export const PROBLEMS_PAGE = new URL("../../deploy/manual/reference/problems.md", import.meta.url);

const INTRODUCTION = `# Problem codes

<!-- Generated from src/model/problems.ts and src/problems/problem-help.ts: npm run generate:problems -->

\`kubectl causeway status\` lists each problem with its code, its object and what to do. The code is also the label \`code\` of the metric \`causeway_problems\`.
[Troubleshooting](../topics/troubleshooting.md) is organised by the symptoms that clients see, and [the glossary](glossary.md) explains terms such as hold, reserve and consent.

Words in capitals are placeholders. \`kubectl causeway check\` prints each command with the real names.
`;

const MEANINGS: Readonly<Record<Severity, string>> = {
  critical:
    "## Critical\n\nClients fail now or soon, or a key is in the wrong hands. `status` exits with 2. A code without an alert of its own fires `CausewayProblem`.",
  warning:
    '## Warning\n\nSomething does not work as intended. While `status` marks the code with `!` and exits with 1, no connection is known to fail because of it. A code without an alert of its own fires [`CausewayWarning`](../../runbooks/problems/CausewayWarning.md).\n\n**Some warnings can cause a critical problem.** `status` then marks the warning with `✗`, exits with 2, and names the [critical code](#critical) after "As a result".',
  info: "## Information\n\nThese codes report states that are often intended. They change no exit status, and fire no alert.",
};

/** If this many codes have the same next step, they get a table of their own, which states the step once. */
const MIN_CODES_OF_GROUP = 4;

export function problemsPage(): string {
  return [INTRODUCTION, ...SEVERITIES.map(sectionOf)].join("\n");
}

function sectionOf(severity: Severity): string {
  const codes = (Object.keys(PROBLEMS) as ProblemCode[]).filter(
    (code) => PROBLEMS[code].severity === severity,
  );
  const groups = [...Map.groupBy(codes, stepOf)].filter(([, group]) => group.length >= MIN_CODES_OF_GROUP);
  const rows = codes
    .filter((code) => !groups.some(([, group]) => group.includes(code)))
    .map((code) => `${cellsOf(code)} ${stepOf(code)} |`);
  return [
    `${MEANINGS[severity]}\n\n| Code | Meaning | Next step |\n|---|---|---|\n${rows.join("\n")}\n`,
    ...groups.map(
      ([step, group]) =>
        `**The following codes have the same next step.** ${step}.\n\n| Code | Meaning |\n|---|---|\n${group.map(cellsOf).join("\n")}\n`,
    ),
  ].join("\n");
}

function cellsOf(code: ProblemCode): string {
  const [meaning] = PROBLEM_HELP[code];
  const canBeCritical = PROBLEMS[code].severity === "warning" && listCriticalEffects(code).length > 0;
  return `| \`${code}\` | ${meaning}${canBeCritical ? ". It can be [critical](#warning)" : ""} |`;
}

function stepOf(code: ProblemCode): string {
  const { runbook } = PROBLEMS[code];
  return nextStepText(code) + (runbook === undefined ? "" : ` ([runbook](../../runbooks/${runbook}.md))`);
}

if (import.meta.main) {
  writeFileSync(PROBLEMS_PAGE, problemsPage());
  writeRunbookSteps();
}
