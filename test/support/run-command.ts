import { mock } from "node:test";
import { runCommand } from "../../src/cli/commands.ts";
import { screen, terminal } from "../../src/cli/output.ts";
import { useKuberc } from "./kuberc.ts";

export interface CommandResult {
  readonly code: number;
  readonly stdout: string;
  readonly stderr: string;
}

/** Runs a command of `causeway` in this process and captures its output. Only one command may run at a time. */
export function causeway(...args: readonly string[]): Promise<CommandResult> {
  return causewayInColumns(Number.POSITIVE_INFINITY, ...args);
}

/** Like {@link causeway}, as on a terminal of this width. */
export async function causewayInColumns(columns: number, ...args: readonly string[]): Promise<CommandResult> {
  using _ = useKuberc();
  const width = mock.method(screen, "widthOf", () => columns);
  const output = { log: "", error: "" };
  const methods = (["log", "error"] as const).map((name) =>
    mock.method(terminal, name, (text: string) => {
      output[name] += `${text}\n`;
    }),
  );
  try {
    return { code: await runCommand(args), stdout: output.log, stderr: output.error };
  } finally {
    for (const method of [...methods, width]) method.mock.restore();
  }
}
