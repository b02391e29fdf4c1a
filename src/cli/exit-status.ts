import { constants } from "node:os";
import { DaemonError } from "../model/errors.ts";

/**
 * The exit statuses of all commands. Scripts depend on them.
 * - A `report` command tells the health of a clusterset, in the convention of Nagios plugins. Every error is 3, so that a script
 *   cannot mistake it for a state of the clusterset.
 * - A `task` command does something, and follows the convention of Unix programs.
 */
export const EXIT_STATUS = {
  report: { ok: 0, warning: 1, critical: 2, unknown: 3, wrongUse: 3 },
  task: { ok: 0, warning: 1, critical: 1, unknown: 1, wrongUse: 2 },
} as const;

export type CommandKind = keyof typeof EXIT_STATUS;

export const EXIT_STATUS_HELP: Readonly<Record<CommandKind, string>> = {
  report:
    "Exit status: 0 healthy, 1 something needs a look, 2 clients are affected, 3 no answer or wrong use.",
  task: "Exit status: 0 done, 1 failed, 2 refused or wrong use, 130 interrupted by Ctrl-C.",
};

export function exitStatusOfError(kind: CommandKind, error: unknown): number {
  const isWrongUse = error instanceof DaemonError && error.code === "CONFIG_INVALID";
  return EXIT_STATUS[kind][isWrongUse ? "wrongUse" : "unknown"];
}

/** A task ends with the status that a shell reports for a program that the signal has killed. */
export function exitStatusOfSignal(kind: CommandKind, signal: NodeJS.Signals): number {
  return kind === "report" ? EXIT_STATUS.report.unknown : 128 + constants.signals[signal];
}
