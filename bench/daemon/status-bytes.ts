import assert from "node:assert/strict";
import { NARROW_COMMANDS, runCounting } from "../../test/cli/common/status-bytes.ts";
import { checkFigure } from "../support/goal.ts";

// Counts the bytes that commands read from the daemon's listener, with 300 and with 3,000 services in one namespace. The listener has
// generated data, and rules answer the requests to the Kubernetes API.

for (const command of NARROW_COMMANDS) {
  const [few, many] = [await runCounting(command, 300), await runCounting(command, 3_000)];
  assert.deepEqual([few.code, many.code], [0, 0], many.stdout);
  console.log(`${command}: ${few.readBytes} and ${many.readBytes} bytes`);
  checkFigure("bytes with 3,000 services", many.readBytes / few.readBytes, " × with 300", { atMost: 2 });
}
