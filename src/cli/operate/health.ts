import type { Severity } from "../../model/problems.ts";

/** Exit statuses of the commands for operators, as in the convention of Nagios plugins. */
export const EXIT_STATUS = { ok: 0, warning: 1, critical: 2, unknown: 3 } as const;

export type Health = keyof typeof EXIT_STATUS;

/** `critical` comes before `unknown`, because a known effect on clients is more important than a missing answer. */
const WORST_FIRST: readonly Health[] = ["critical", "unknown", "warning"];

export function worstOf(all: readonly Health[]): Health {
  return WORST_FIRST.find((health) => all.includes(health)) ?? "ok";
}

export function healthOf({ severity }: { readonly severity: Severity }): Health {
  return severity === "info" ? "ok" : severity;
}
