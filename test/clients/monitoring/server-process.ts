import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { eventually } from "../../support/eventually.ts";

export interface ServerProcess extends AsyncDisposable {
  /** `host:port` */
  readonly address: string;
}

/** Starts Prometheus or Alertmanager in a folder, on a port of the loopback address that the kernel chooses. */
export async function startServer(
  program: string,
  args: readonly string[],
  folder: string,
): Promise<ServerProcess> {
  await using parts = new AsyncDisposableStack();
  const child = spawn(program, [...args, "--web.listen-address=127.0.0.1:0"], {
    cwd: folder,
    stdio: ["ignore", "ignore", "pipe"],
  });
  await once(child, "spawn");
  const exited = once(child, "exit");
  parts.defer(async () => {
    child.kill("SIGKILL");
    await exited;
  });
  let log = "";
  child.stderr.on("data", (chunk) => {
    log += chunk;
  });
  const findAddress = () => /"Listening on".* address=(\S+)/.exec(log)?.[1] ?? assert.fail(log);
  await eventually(`${program} listens`, () => findAddress() !== "");
  const opened = parts.move();
  return { address: findAddress(), [Symbol.asyncDispose]: () => opened.disposeAsync() };
}
