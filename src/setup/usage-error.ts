import { DaemonError, type ErrorCode } from "../model/errors.ts";

/** An error with further lines for the user, such as the commands to run next. */
export class CommandError extends DaemonError {
  readonly details: readonly string[];

  constructor(code: ErrorCode, message: string, details: readonly string[], options?: ErrorOptions) {
    super(code, message, options);
    this.details = details;
  }
}

/** Creates an error for wrong use of a command, or for a change that it refuses. */
export function usageError(message: string, ...details: readonly string[]): DaemonError {
  return new CommandError("CONFIG_INVALID", message, details);
}
