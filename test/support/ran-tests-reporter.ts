import type { TestEvent } from "node:test/reporters";

/** A reporter for `node --test`. For each test that was not skipped, it writes a line of JSON: the names of its suites, and its own. */
export default async function* reportRanTests(events: AsyncIterable<TestEvent>): AsyncGenerator<string> {
  const names: string[] = [];
  for await (const { type, data } of events) {
    if (type === "test:start") names[data.nesting] = data.name;
    if (type !== "test:pass" && type !== "test:fail") continue;
    // The runner reports a file in which no test has run as a passed test with the name of the file.
    const isFile = data.file?.endsWith(data.name.replace(/^(\.\.?\/)+/, "")) === true;
    if (data.details.type !== "suite" && !isFile && !data.skip && !data.todo)
      yield `${JSON.stringify([...names.slice(0, data.nesting), data.name])}\n`;
  }
}
