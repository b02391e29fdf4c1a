import { readConditions } from "../../kubernetes/objects/conditions.ts";
import { lacksPermission } from "../../setup/api-error.ts";
import type { KubeObject } from "../../setup/object-types.ts";
import { usageError } from "../../setup/usage-error.ts";
import { listText } from "../../text/printable.ts";
import { oneLine, type Session } from "../common/session.ts";
import { countText } from "../common/text.ts";
import { type CaseResult, NO_PACKETS, type Outcome, secondsSince, skipped } from "./cases.ts";
import { PodNotStarted, type RunningProbe } from "./probe.ts";
import type { Site } from "./sites.ts";

/** Additional probe pods that exist in one cluster at the same time. */
const CONCURRENT_NODES = 4;
const MAX_NAMED = 3;

export async function listNodes({ kubectl }: Site): Promise<readonly KubeObject[]> {
  try {
    return await kubectl.api.list("Node", { labelSelector: "kubernetes.io/os=linux" });
  } catch (error) {
    throw lacksPermission(error)
      ? usageError(`${kubectl.context}: --all-nodes needs the right to list Nodes`)
      : error;
  }
}

/** Repeats tests from a pod on each node of one cluster. @returns one result for each node */
export async function testNodes(
  session: Session,
  { probe, client }: RunningProbe,
  nodes: readonly KubeObject[],
  runTests: (from: RunningProbe) => Promise<readonly CaseResult[]>,
): Promise<readonly CaseResult[]> {
  const subject = { test: "nodes", from: probe.site.id } as const;
  if (client.packets === undefined) return [{ ...subject, ...skipped(NO_PACKETS) }];
  const outcomeOf = async (node: KubeObject): Promise<Outcome> => {
    if (!readConditions(node).some(({ type, status }) => type === "Ready" && status === "True"))
      return skipped("the node is not ready");
    const startedMs = performance.now();
    const outcome = await probe.onNode(node, runTests).then(summarize, summarizeError);
    return { ...outcome, seconds: secondsSince(startedMs) };
  };
  const results: CaseResult[] = [];
  const queue = nodes.entries();
  // A worker never throws, so that none creates a pod after the cleanup.
  const work = async () => {
    for (const [at, node] of queue)
      if (!session.signal.aborted)
        results[at] = { ...subject, node: node.metadata.name, ...(await outcomeOf(node)) };
  };
  await Promise.all(Array.from({ length: CONCURRENT_NODES }, work));
  return results;
}

/** A full node says nothing about the network. A node of AWS Fargate is always full, because it runs only one pod. */
function summarizeError(error: unknown): Pick<Outcome, "result" | "message"> {
  if (error instanceof PodNotStarted && error.isNodeFull)
    return skipped("the node has no room for another pod");
  return { result: "failed", message: oneLine(error) };
}

function summarize(cases: readonly CaseResult[]): Omit<Outcome, "seconds"> {
  const sources = cases.flatMap((each) => each.sources ?? []);
  return { ...resultOf(cases), ...(sources.length > 0 && { sources }) };
}

function resultOf(cases: readonly CaseResult[]): Pick<Outcome, "result" | "isWarning" | "message"> {
  const { passed = [], failed = [] } = Object.groupBy(cases, ({ result }) => result);
  const describe = (some: readonly CaseResult[]) =>
    listText(
      some.map(({ test, to, message }) => `${test} to ${to}: ${message}`),
      MAX_NAMED,
    );
  if (failed.length > 0) return { result: "failed", message: describe(failed) };
  const warned = cases.filter(({ isWarning }) => isWarning);
  if (warned.length > 0) return { result: "skipped", isWarning: true, message: describe(warned) };
  const untested = cases.find(({ cause }) => cause === "proxy");
  if (untested !== undefined) return skipped(untested.message);
  if (passed.length === 0) return skipped("all tests were skipped");
  return { result: "passed", message: `${countText(passed.length, "test")} passed` };
}
