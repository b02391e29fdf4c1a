import { Console } from "node:console";
import { isatty } from "node:tty";

/** The console of all commands. It ignores a closed pipe. Unlike {@link print}, it does not replace control characters. */
export const terminal = new Console(process.stdout, process.stderr);

export const screen = {
  /** @returns the number of columns, which is infinite for a file or a pipe */
  widthOf: (stream: NodeJS.WriteStream): number => stream.columns || Number.POSITIVE_INFINITY,
};

/** Text from a cluster could use these characters to move the cursor or to reorder a line. */
const CONTROL_CHARACTERS = /(?![\n\t])[\p{Cc}\p{Bidi_Control}]/gu;

export function print(text: string): void {
  terminal.log(text.replaceAll(CONTROL_CHARACTERS, "?"));
}

export function printError(text: string): void {
  terminal.error(text.replaceAll(CONTROL_CHARACTERS, "?"));
}

/** Shows the text of a login plugin, which may end without a line break. */
export function printPrompt(text: string): void {
  process.stderr.write(text.replaceAll(CONTROL_CHARACTERS, "?"));
}

/** Whether a user can type an answer. */
export function hasTerminal(): boolean {
  return isatty(0);
}

/** Whether a user would also see the question. A script that runs on a terminal may capture standard error. */
export function isInteractive(): boolean {
  return hasTerminal() && isatty(2);
}
