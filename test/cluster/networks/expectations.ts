import assert from "node:assert/strict";
import { until } from "../failures/staged/pods.ts";
import { Shell } from "../install/user.ts";
import type { TestCluster } from "../support/test-cluster.ts";
import type { Traffic } from "../support/traffic.ts";
import { statusOf } from "../with/pages.ts";

/** Traffic has settled when this many requests in a row to each target have the expected result. */
const SETTLED_REQUESTS = 40;

/** Waits until exactly these pods answer, and no request is lost. */
export function untilAnsweredBy(
  traffic: Traffic,
  pods: readonly string[],
  targets = traffic.targets,
): Promise<void> {
  const sinceMs = Date.now();
  return until(`answers from ${pods.join(", ")}`, () => {
    // A lost request is recorded a second later than the others.
    const finished = traffic.since(sinceMs).filter(({ atMs }) => atMs < Date.now() - 1_500);
    for (const target of targets) {
      const last = finished
        .filter((each) => each.target === target)
        .sort((a, b) => a.atMs - b.atMs)
        .slice(-SETTLED_REQUESTS);
      assert.equal(last.length, SETTLED_REQUESTS);
      assert.deepEqual(new Set(last.map(({ pod }) => pod)), new Set(pods), target);
    }
  });
}

export function untilProblems(cluster: TestCluster, expected: RegExp): Promise<void> {
  return until(`the problems of ${cluster.id}`, async () => {
    const { problems } = await statusOf(new Shell(), cluster);
    const found = problems.filter(({ severity }) => severity !== "info");
    assert.match(found.map(({ code }) => code).join(), expected, JSON.stringify(found));
  });
}

/** Runs a command of a user, and asserts its exit status and its output. */
export async function expectOutput(
  command: string,
  status: number,
  ...patterns: readonly RegExp[]
): Promise<string> {
  const output = await new Shell().run(`set +e; ${command.trim()}; test $? = ${status}`);
  for (const pattern of patterns) assert.match(output, pattern);
  return `$ ${command.trim()}\n${output}`;
}
