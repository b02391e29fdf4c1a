import assert from "node:assert/strict";
import { test } from "node:test";
import {
  describeObjects,
  groupProblems,
  type Result,
  sourcesText,
  withSources,
} from "../../../src/cli/common/equal-results.ts";

function linesOf(code: string, ...problems: readonly `${string}|${string}|${string}`[]): readonly string[] {
  const results = problems.map((problem): Result => {
    const [source = "", object = "", text = ""] = problem.split("|");
    return { source, object, text };
  });
  return groupProblems(code, results, false).map(
    (group) => `${describeObjects(code, group)}: ${group[0].text}${sourcesText(group, 3)}`,
  );
}

test("groupProblems puts first what most clusters report, and says whose text it shows", () => {
  assert.deepEqual(linesOf("PeerSilent", "c|a|since 1", "c|b|since 1", "b|c|since 2", "a|c|since 3"), [
    "c: since 3 (in a; similar in b)",
    "a and b: since 1 (in c)",
  ]);
});

test("groupProblems keeps two different problems of one object in one cluster", () => {
  assert.deepEqual(linesOf("WithoutEffect", "a|p|minReady", "a|p|weights", "b|p|minReady"), [
    "p: minReady (in a and b)",
    "p: weights (in a)",
  ]);
});

test("groupProblems has one line for the services of missing namespaces, and never blames a cluster that has one", () => {
  assert.deepEqual(linesOf("NamespaceMissing", "a|x/1|lacks", "a|x/2|lacks", "a|y/1|lacks", "b|z/1|lacks"), [
    "3 services in x and y: lacks (in a)",
    "z/1: lacks (in b)",
  ]);
});

test("withSources names a cluster by its context if its id is unknown or occurs twice", () => {
  const reports = [["one", "east"], ["two", "west"], ["three", "west"], ["four"]].map(
    ([context = "", id]) => ({ context, id }),
  );
  assert.deepEqual(
    withSources(reports, ({ id }) => id).map(({ source }) => source),
    ["east", "two", "three", "four"],
  );
});
