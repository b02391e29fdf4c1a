import assert from "node:assert/strict";
import { mock } from "node:test";
import {
  CLUSTERSET_COMMANDS,
  type CommandResult,
  countBytes,
  NARROW_COMMANDS,
  openClusterset,
  runCounting,
} from "../../test/cli/common/status-bytes.ts";
import { checkFigure } from "../support/goal.ts";

// Counts the bytes that commands read from the listeners of all replicas, with 1,000 and with 10,000 services. The listeners have
// generated data, and rules answer the requests to the Kubernetes API. In the outage, 20 further services have moved or are down.

const [FEW, MANY] = [1_000, 10_000];
const FAILING = 20;

function compare(command: string, few: CommandResult, many: CommandResult): void {
  // The exit status 3 means that a daemon did not answer.
  assert.ok(few.code < 3 && many.code === few.code, many.stdout);
  console.log(`${command}: ${few.readBytes} and ${many.readBytes} bytes`);
  checkFigure("bytes with 10,000 services", many.readBytes / few.readBytes, " × with 1,000", { atMost: 2 });
}

async function runAll(count: number, failingCount: number): Promise<readonly CommandResult[]> {
  await using parts = new AsyncDisposableStack();
  parts.defer(() => mock.reset());
  await openClusterset({ mock, after: (end) => parts.defer(end as () => void) }, count, failingCount);
  const results: CommandResult[] = [];
  for (const command of CLUSTERSET_COMMANDS) results.push(await countBytes(command));
  return results;
}

for (const command of NARROW_COMMANDS)
  compare(command, await runCounting(command, FEW), await runCounting(command, MANY));

for (const failingCount of [0, FAILING]) {
  const [few, many] = [await runAll(FEW, failingCount), await runAll(MANY, failingCount)];
  for (const [at, command] of CLUSTERSET_COMMANDS.entries()) {
    if (failingCount === 0) assert.equal(few[at]!.code, 0, few[at]!.stdout);
    compare(`${command}${failingCount > 0 ? ", in an outage" : ""}`, few[at]!, many[at]!);
  }
}
