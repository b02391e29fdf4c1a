/**
 * Writes the generated quotations of the runbooks: the critical problems that a warning can cause, below the title, and the next steps
 * of the commands and the page, at the top of "Mitigation".
 */
import { writeFileSync } from "node:fs";
import { dirname, relative } from "node:path";
import { parseClusterId, parseServiceName } from "../../src/model/names.ts";
import { PROBLEMS, type ProblemCode, runbookOf } from "../../src/model/problems.ts";
import { listCriticalEffects } from "../../src/problems/causes.ts";
import {
  choiceSteps,
  type PrimaryStep,
  primarySteps,
  primaryStepText,
  reunionSteps,
} from "../../src/problems/primary-steps.ts";
import { PROBLEM_HELP } from "../../src/problems/problem-help.ts";
import { RUNBOOKS } from "./runbooks.ts";

const MAX_NAMED_CAUSES = 3;
const EXAMPLE = { cluster: parseClusterId("west"), standbys: [parseClusterId("east")] };
const NEWEST = { cluster: "west", term: 2, formerPrimaries: ["east"], cutOff: ["east"] };
const SERVICE = parseServiceName("shop/cart");

/** The critical problems, and their most common cause. */
const CODES = (Object.keys(PROBLEMS) as ProblemCode[]).filter(
  (code) => PROBLEMS[code].severity === "critical" || code === "PeerSilent",
);

/** `status` marks a cause like its worst consequence, so the runbook of such a warning begins with that case. */
export function withCriticalCase(path: string, text: string): string {
  const warnings = (Object.keys(PROBLEMS) as ProblemCode[]).filter(
    (code) => runbookOf(code) === path && PROBLEMS[code].severity === "warning",
  );
  const causes = warnings.filter((code) => listCriticalEffects(code).length > 0);
  if (causes.length === 0) return text;
  const names = causes.length > MAX_NAMED_CAUSES ? "a warning" : orList(causes.map((code) => `\`${code}\``));
  const links = Array.from(
    new Set(causes.flatMap(listCriticalEffects)),
    (code) => `[\`${code}\`](${relative(dirname(path), runbookOf(code))})`,
  );
  const quotation = `> **If \`status\` marks ${names} with \`✗\` and exits with 2, clients are affected.** Do not assume that their traffic has moved. First read the runbook of the critical code that follows "As a result": ${orList(links)}.`;
  return text.replace(/(?<=^# .*\n\n)(>.*\n\n)?/, () => `${quotation}\n\n`);
}

function orList(items: readonly string[]): string {
  return new Intl.ListFormat("en-GB", { type: "disjunction" }).format(items);
}

export function withNextSteps(path: string, text: string): string {
  const codes = CODES.filter((code) => runbookOf(code) === path);
  if (codes.length === 0) return text;
  const steps = Array.from(
    Map.groupBy(codes, (code) => PROBLEM_HELP[code][1]),
    ([advice, same]) => `**Next step for ${same.join(" and ")}:** ${advice}.`,
  );
  if (codes.includes("NoReachableEndpoint"))
    steps.push(listOf("With a primary", primarySteps(SERVICE, EXAMPLE)));
  if (codes.includes("SecondPrimary"))
    steps.push(
      listOf("If a former primary has returned without contact", reunionSteps(SERVICE, NEWEST)),
      listOf("If the terms do not decide", choiceSteps(SERVICE)),
    );
  return text.replace(/(?<=^## Mitigation\n\n)((>.*\n)+\n)?/m, () => `> ${steps.join("\n>\n> ")}\n\n`);
}

function listOf(title: string, steps: readonly PrimaryStep[]): string {
  const format = (_cluster: string, words: readonly string[]) =>
    `\`causeway ${words.join(" ")} --contexts east,west,north\``;
  const [introduction, ...items] = steps.map((step) => `${primaryStepText(step, format)}.`);
  return `**${title}:** ${introduction}\n>\n> ${items.join("\n> ")}`;
}

export function writeRunbookSteps(): void {
  for (const [path, text] of RUNBOOKS)
    writeFileSync(
      new URL(`../../${path}`, import.meta.url),
      withCriticalCase(path, withNextSteps(path, text)),
    );
}
