import type { TestEvent } from "node:test/reporters";

export interface ReportedTest {
  /** The names of its suites, and its own. */
  readonly names: readonly string[];
  readonly skip?: string | boolean;
}

/** A reporter for `node --test`. It writes a {@link ReportedTest} as a line of JSON for each test, and for each skipped suite. */
export default async function* reportRanTests(events: AsyncIterable<TestEvent>): AsyncGenerator<string> {
  const names: string[] = [];
  for await (const { type, data } of events) {
    if (type === "test:start") names[data.nesting] = data.name;
    if (type !== "test:pass" && type !== "test:fail") continue;
    // The runner reports a file in which no test has run as a passed test with the name of the file.
    const isFile = data.file?.endsWith(data.name.replace(/^(\.\.?\/)+/, "")) === true;
    if (data.skip || (data.details.type !== "suite" && !isFile && !data.todo))
      yield `${JSON.stringify({ names: [...names.slice(0, data.nesting), data.name], skip: data.skip })}\n`;
  }
}
