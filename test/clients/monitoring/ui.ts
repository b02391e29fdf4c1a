import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { createInterface } from "node:readline";
import { fileURLToPath } from "node:url";
import type { UiServer } from "../../../src/http/ui/ui-server.ts";

const COMMAND = fileURLToPath(new URL("../../../src/cli/causeway", import.meta.url));

/**
 * Runs `causeway ui`. Disposing of the result sends Ctrl-C, and asserts that the command succeeds.
 * @param flags by default, they leave the preferred port to the one test that needs it
 */
export async function startUi(
  kubeconfig: string,
  contexts: readonly string[],
  flags: readonly string[] = ["--port=0"],
): Promise<UiServer> {
  const child = spawn(COMMAND, ["ui", "--kubeconfig", kubeconfig, "--contexts", contexts.join(), ...flags], {
    stdio: ["ignore", "pipe", "inherit"],
  });
  const exited = once(child, "exit");
  const [line] = await Promise.race([once(createInterface(child.stdout), "line"), exited]);
  return {
    url: /http:\S+/.exec(String(line))?.[0] ?? assert.fail(`causeway ui printed no URL: ${line}`),
    async [Symbol.asyncDispose]() {
      child.kill("SIGINT");
      assert.deepEqual(await exited, [0, null]);
    },
  };
}
