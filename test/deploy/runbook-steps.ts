/** Writes the next steps of the commands and the page into the runbooks, as a quotation at the top of "Mitigation". */
import { writeFileSync } from "node:fs";
import { parseClusterId, parseServiceName } from "../../src/model/names.ts";
import { PROBLEMS, type ProblemCode, runbookOf } from "../../src/model/problems.ts";
import {
  choiceSteps,
  type PrimaryStep,
  primarySteps,
  primaryStepText,
  reunionSteps,
} from "../../src/problems/primary-steps.ts";
import { PROBLEM_HELP } from "../../src/problems/problem-help.ts";
import { RUNBOOKS } from "./runbooks.ts";

const WITH_PRIMARY: readonly ProblemCode[] = ["NothingReady", "NoReachableEndpoint"];
const EXAMPLE = { cluster: parseClusterId("west"), standbys: [parseClusterId("east")] };
const NEWEST = { cluster: "west", term: 2, formerPrimaries: ["east"], cutOff: ["east"] };
const SERVICE = parseServiceName("shop/cart");

/** The critical problems, and their most common cause. */
const CODES = (Object.keys(PROBLEMS) as ProblemCode[]).filter(
  (code) => PROBLEMS[code].severity === "critical" || code === "PeerSilent",
);

export function withNextSteps(path: string, text: string): string {
  const codes = CODES.filter((code) => runbookOf(code) === path);
  if (codes.length === 0) return text;
  const steps = Array.from(
    Map.groupBy(codes, (code) => PROBLEM_HELP[code][1]),
    ([advice, same]) => `**Next step for ${same.join(" and ")}:** ${advice}.`,
  );
  if (codes.some((code) => WITH_PRIMARY.includes(code)))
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
    writeFileSync(new URL(`../../${path}`, import.meta.url), withNextSteps(path, text));
}
