import type { Severity } from "../../model/problems.ts";

export type Health = "ok" | "warning" | "critical" | "unknown";

/** `critical` comes before `unknown`, because a known effect on clients is more important than a missing answer. */
const WORST_FIRST: readonly Health[] = ["critical", "unknown", "warning"];

export function worstOf(all: readonly Health[]): Health {
  return WORST_FIRST.find((health) => all.includes(health)) ?? "ok";
}

export function healthOf({ severity }: { readonly severity: Severity }): Health {
  return severity === "info" ? "ok" : severity;
}
