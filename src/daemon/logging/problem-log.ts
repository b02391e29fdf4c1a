import type { Logger } from "pino";
import { kindOf, type Severity } from "../../model/problems.ts";
import type { Problem } from "../../problems/problem.ts";

/** Logs the beginning and the end of each critical problem, and of each that leaves this cluster with outdated endpoints. */
export class ProblemLog {
  readonly #log: Logger;
  #known = new Map<string, Problem>();

  constructor(log: Logger) {
    this.#log = log;
  }

  /** @param problems all current problems, not only new ones */
  update(problems: readonly Problem[]): void {
    const logged = problems.filter(isLogged);
    const present = new Map(logged.map((problem) => [`${problem.code} ${problem.object}`, problem]));
    for (const [key, { severity, code, message }] of present)
      if (!this.#known.has(key))
        this.#log[severity === "critical" ? "error" : "warn"]({ code, detail: message }, titleOf(severity));
    for (const [key, { severity, code }] of this.#known)
      if (!present.has(key)) this.#log.info({ code }, `${titleOf(severity)} is over`);
    this.#known = present;
  }
}

function isLogged({ severity, code }: Problem): boolean {
  const { effect } = kindOf(code);
  return severity === "critical" || effect === "outdatedHere" || effect === "cutOff";
}

function titleOf(severity: Severity): string {
  return severity === "critical" ? "critical problem" : "problem";
}
