/** Compares the next step of a situation in all reports. */
import assert from "node:assert/strict";
import type { Page } from "playwright-core";
import { type ProblemCode, runbookOf } from "../../../src/model/problems.ts";
import { awaitCommand, expectCommand } from "../../cli/common/expect-command.ts";
import { RUNBOOKS } from "../../deploy/runbooks.ts";
import { untilText } from "../monitoring/browser.ts";

export interface Reports {
  readonly context: string;
  /** The status page of that context. */
  readonly page: Page;
  /** Absent if the situation is not about a service, so that `explain` does not report it. */
  readonly service?: string | undefined;
}

/**
 * Takes a step from `status`, and expects it in `check`, `explain`, the page and the runbook of `code`.
 * @param step its first group is the step; default: the line below the problem
 * @returns the output of `status`
 */
export async function expectSameStep(
  code: ProblemCode,
  { context, page, service }: Reports,
  step = new RegExp(`✗ ${code} .*\\n +Next, (.*): \\S*causeway `),
): Promise<string> {
  const printed = await awaitCommand(`status --context ${context}`, 2, step);
  const same = new RegExp(RegExp.escape(step.exec(printed)![1]!), "i");
  await expectCommand(`check --context ${context}`, 2, same);
  if (service) await expectCommand(`explain ${service} --context ${context}`, 2, same);
  assert.match(await untilText(page, "#problems", same), same);
  assert.match(RUNBOOKS.get(runbookOf(code))!, same);
  return printed;
}
