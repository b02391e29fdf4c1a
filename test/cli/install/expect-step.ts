import { mock } from "node:test";
import { defineCommand } from "../../../src/cli/common/command.ts";
import type { DaemonClient } from "../../../src/cli/common/daemon-client.ts";
import type { Session } from "../../../src/cli/common/session.ts";
import { screen, terminal } from "../../../src/cli/output.ts";
import { assertLines } from "./memory-cluster.ts";

/** Runs one step of `install` on a `MemoryCluster`, and asserts its lines. The whole command would parse all manifests each time. */
export async function expectStep(
  step: (session: Session, daemon: DaemonClient) => Promise<unknown>,
  ...lines: readonly string[]
): Promise<void> {
  const printed: string[] = [];
  const print = (text: string) => void printed.push(`${text}\n`);
  const methods = [
    mock.method(terminal, "log", print),
    mock.method(terminal, "error", print),
    mock.method(screen, "widthOf", () => Number.POSITIVE_INFINITY),
  ];
  const run = async (session: Session) => {
    await step(session, await session.daemon());
    return "ok" as const;
  };
  await defineCommand({ kind: "task", help: "", options: {}, timeout: "5m", run }).run(["--context=east"]);
  for (const method of methods) method.mock.restore();
  assertLines(printed.join(""), lines);
}
