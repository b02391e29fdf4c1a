import type { EventData } from "node:test";
import type { TestEvent } from "node:test/reporters";
import { inspect } from "node:util";

/**
 * A reporter for `node --test`, where each top-level suite is a test file. It prints a line for each finished file, each failure
 * and skipped test at once, and Node's summary. Node's own reporters hold back a process until all earlier ones have ended.
 */
export default async function* reportFiles(events: AsyncIterable<TestEvent>): AsyncGenerator<string> {
  const failed: string[] = [];
  for await (const { type, data } of events) {
    if (type === "test:stderr") yield data.message;
    if (type === "test:diagnostic" && data.nesting === 0) yield `ℹ ${data.message}\n`;
    if (type !== "test:complete") continue;
    const { name, nesting, skip, details } = data;
    if (skip) yield `- ${name} # skipped: ${skip}\n`;
    if (hasOwnFailure(data)) {
      failed.push(`✖ ${name}\n`);
      yield `✖ ${name}\n${inspect(details.error?.cause ?? details.error).replace(/^/gm, "    ")}\n`;
    }
    if (nesting === 0 && details.type === "suite")
      yield `${details.passed ? "✔" : "✖"} ${name} (${(details.duration_ms / 1_000).toFixed(1)} s)\n`;
  }
  if (failed.length > 0) yield `\nFailed, with the details above:\n${failed.join("")}`;
}

function hasOwnFailure({ details: { error } }: EventData.TestComplete): boolean {
  return error !== undefined && !("failureType" in error && error.failureType === "subtestsFailed");
}
