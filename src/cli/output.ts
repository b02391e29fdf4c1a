import { Console } from "node:console";
import { stringify } from "yaml";
import { CLI_COMMAND } from "../runtime/command-names.ts";

/** The console of all commands. It ignores a closed pipe. Unlike {@link print}, it does not replace control characters. */
export const terminal = new Console(process.stdout, process.stderr);

/** Text from a cluster could use these characters to move the cursor or to reorder a line. */
const CONTROL_CHARACTERS = /(?![\n\t])[\p{Cc}\p{Bidi_Control}]/gu;

export function print(text: string): void {
  terminal.log(text.replaceAll(CONTROL_CHARACTERS, "?"));
}

export function printError(text: string): void {
  terminal.error(text.replaceAll(CONTROL_CHARACTERS, "?"));
}

/** Prints a YAML stream that kubectl, which reads YAML 1.1, can apply. */
export function printObjects(objects: readonly object[]): void {
  const options = { version: "1.1", aliasDuplicateObjects: false, lineWidth: 0 } as const;
  for (const object of objects) print(`---\n${stringify(object, options).trimEnd()}`);
}

/** Prints the command of Causeway that the user types next. */
export function printNext(purpose: string, args: readonly string[]): void {
  print(`\nNext, ${purpose}:\n  ${CLI_COMMAND} ${args.map(shellWord).join(" ")}`);
}

/** Quotes a text if a shell would not read it as one literal word. */
export function shellWord(text: string): string {
  return /^[\w@%+=:,./-]+$/.test(text) ? text : `'${text.replaceAll("'", "'\\''")}'`;
}
