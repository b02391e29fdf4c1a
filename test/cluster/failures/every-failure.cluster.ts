/**
 * Applies each kind of failure, and each harmless change, while clients in pods use several services with different policies.
 * Prints the lost connections and the times in one table. Causeway runs in pods with its default settings.
 */
import { after, describe, type TestContext, test } from "node:test";
import { log } from "../log.ts";
import { UNTIMED_VARIABLE } from "../options.ts";
import { openClusters } from "../support/test-cluster.ts";
import { CLUSTER_CASES, THIRD_CLUSTER_CASES } from "./staged/cluster-cases.ts";
import { Clusterset } from "./staged/clusterset.ts";
import { BLOCKED_DAEMON, DAEMON_CASES, FLAPPING_LINK } from "./staged/daemon-cases.ts";
import { HARM_CASES } from "./staged/harm-cases.ts";
import { LOCAL_CASES, LOCAL_POLICY_CASES } from "./staged/local-cases.ts";
import { MARIADB } from "./staged/mariadb-case.ts";
import { DAEMON_OUTAGE, NODE_CASES } from "./staged/node-cases.ts";
import { OWN_NODE_CASES } from "./staged/own-node-cases.ts";
import { PAUSED_CHECKS } from "./staged/pause-case.ts";
import { HANGING_PROGRAMS } from "./staged/probe-case.ts";
import { REPORT_CASES } from "./staged/report-cases.ts";
import { formatTable, type Result, staleEntryLines, summaryOf } from "./staged/results.ts";
import { RETURN_CASES } from "./staged/return-cases.ts";
import { SCALING_CASES } from "./staged/scaling-cases.ts";
import {
  NETWORK_POLICIES,
  REUSED_SOURCE_PORTS,
  ROLLOUT,
  SERVICE_CHANGES,
  SERVICE_FAILURES,
} from "./staged/service-cases.ts";
import { type Case, type Group, Stage } from "./staged/stage.ts";
import { STALE_CASES } from "./staged/stale-cases.ts";
import { DEAD_WEBHOOK } from "./staged/webhook-case.ts";

/** They run one after the other, because cases that share two cores change each other's times. */
const STEPS: readonly (Case | Group)[] = [
  ...CLUSTER_CASES,
  MARIADB,
  REUSED_SOURCE_PORTS,
  ...NODE_CASES,
  ...OWN_NODE_CASES,
  ...LOCAL_CASES,
  DEAD_WEBHOOK,
  DAEMON_OUTAGE,
  ...SERVICE_FAILURES,
  HANGING_PROGRAMS,
  ...REPORT_CASES,
  ...HARM_CASES,
  ...RETURN_CASES,
  SCALING_CASES,
  { ...NETWORK_POLICIES, cases: [...NETWORK_POLICIES.cases, ...LOCAL_POLICY_CASES] },
  SERVICE_CHANGES,
  ROLLOUT,
  PAUSED_CHECKS,
  ...STALE_CASES,
  ...DAEMON_CASES,
  BLOCKED_DAEMON,
  ...THIRD_CLUSTER_CASES,
  // This case is last, because gossip waits longer for the peer after it.
  FLAPPING_LINK,
];
const MAX_PRINTED_ENTRIES = 5;

const isTimed = process.env[UNTIMED_VARIABLE] === undefined;
const set = new Clusterset(openClusters().clusters);
/** The results of each case, in the order of the steps. */
const results = new Map<Case, readonly Result[]>();

after(async () => {
  await set[Symbol.asyncDispose]();
  console.log(`\n${formatTable([...results.values()].flat())}\n`);
});

/** A failed case is repeated once if the machine was too slow even for a plain Service. */
async function runCase(t: TestContext, each: Case): Promise<void> {
  const stage = new Stage(set, each.name, isTimed);
  try {
    await playAndReport(t, each, stage);
  } catch (error) {
    if (stage.plainLossCount === 0) throw error;
    const text = `${each.name}: a plain Service lost ${stage.plainLossCount} connections too, so the case is repeated once`;
    log(text);
    t.diagnostic(text);
    await stage.deleteNamespaces();
    await playAndReport(t, each, new Stage(set, `${each.name} (repeated)`, isTimed));
  }
}

async function playAndReport(t: TestContext, each: Case, stage: Stage): Promise<void> {
  try {
    await stage.play(each);
  } catch (error) {
    if (stage.results.length === 0)
      stage.results.push({ name: each.name, sinceMs: 0, services: [], losses: [] });
    for (const result of stage.results) result.hasFailed = true;
    log(`${each.name}: ${error instanceof Error ? error.message : String(error)}`);
    throw error;
  } finally {
    results.set(each, stage.results);
    for (const result of stage.results) log(`${result.hasFailed ? "FAILED" : "ok"} ${summaryOf(result)}`);
    const entries = stage.results.flatMap((result) => staleEntryLines(result).slice(0, MAX_PRINTED_ENTRIES));
    for (const line of [...stage.notes, ...entries]) t.diagnostic(line);
  }
}

function addTests(step: Case | Group): void {
  if ("cases" in step) {
    describe(step.name, { concurrency: true }, () => {
      for (const each of step.cases) addTests(each);
    });
    return;
  }
  results.set(step, []);
  const skip = step.needsThird && set.third === undefined && "needs three clusters";
  test(step.name, { skip: skip ?? false }, (t) => runCase(t, step));
}

for (const step of STEPS) addTests(step);
