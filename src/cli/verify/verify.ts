import { randomBytes } from "node:crypto";
import { writeFile } from "node:fs/promises";
import { CLI_COMMAND } from "../../config/command-names.ts";
import { isDnsLabel, VERIFY_PREFIX } from "../../model/names.ts";
import type { KubeObject } from "../../setup/object-types.ts";
import { usageError } from "../../setup/usage-error.ts";
import { COMMON_OPTIONS, type Command, defineCommand } from "../common/command.ts";
import { parseChoices, parseNamespace } from "../common/flags.ts";
import { whyNoNamespace } from "../common/names.ts";
import type { Session } from "../common/session.ts";
import { countText, MARKS } from "../common/text.ts";
import {
  type CaseResult,
  caseName,
  hasLocalTimeout,
  NEW_POD_MS,
  runTest,
  TESTS,
  type TestName,
  testPairs,
} from "./cases.ts";
import { testImports } from "./import-cases.ts";
import { junitReport } from "./junit.ts";
import { meshNotes } from "./mesh.ts";
import { checkPolicies, warnOfHiddenDeny } from "./network-policies.ts";
import { listNodes, testNodes } from "./node-cases.ts";
import {
  findPodSets,
  listMasqueradingNotes,
  listMasqueradingWarnings,
  type PodSets,
  testPodSets,
} from "./pod-set-cases.ts";
import { Probe, type RunningProbe } from "./probe.ts";
import type { ProbeSpec } from "./probe-objects.ts";
import { findSites, type Site } from "./sites.ts";
import { sourceLines } from "./source-addresses.ts";

const HELP = `Proves that names and packets work between clusters. It exports a test pod from each cluster, resolves and reaches it
from the others with small and large packets, tests a failover and an idle reserve, and removes the pods, also after an
error or Ctrl-C. It prints the source addresses that arrive, which NetworkPolicies and firewalls must admit.

With -n and one context, or if you may not export services, it tests the services that the namespace imports already: it
resolves each name, and connects to the first TCP port of each cluster's addresses. The role edit in the namespace is enough.
With -n, it also tests the names and ports of the remote pods of each Service with causeway.dev/attach-mode=all-pods.

Usage: causeway verify --contexts A,B [OPTION …]
       causeway verify -n NAMESPACE [OPTION …]

  --only LIST              of ${TESTS.join(", ")} (default: all)
  --all-nodes              repeat dns and connect from every node, a few at a time, and list the nodes that fail
  --junit FILE             write the results as JUnit XML too
  -n, --namespace NAME     use this existing namespace, with its grants and NetworkPolicies (default: a temporary one)
  --image IMAGE            an image of Causeway for the test pods (default: that of each daemon, or of this release)
  --zone NAME              DNS zone of the services (default: that of each daemon, or clusterset.local)`;

const TEMPORARY_NAMESPACE =
  "The NetworkPolicies of your namespaces were not tested. To test those of one, add -n NAMESPACE.";
/** Imported services do not report the source address, so only a run between test pods can show it. */
const ABOUT_MASQUERADING = `A NetworkPolicy in another cluster must admit the source address that arrives there. Behind masquerading, that is the address of the client's node. To show it: ${CLI_COMMAND} verify --contexts HERE,PEER`;

const RESULT_MARKS = { passed: MARKS.ok, failed: MARKS.critical, skipped: "-" } as const;

export const command: Command = defineCommand({
  help: HELP,
  options: {
    only: { type: "list", completion: TESTS },
    "all-nodes": { type: "boolean" },
    junit: { type: "string", completion: "files" },
    namespace: COMMON_OPTIONS.namespace,
    image: { type: "string" },
    zone: { type: "string" },
  },
  isChanging: () => true,
  async run(session, values) {
    const { output } = session;
    const tests = parseChoices("--only", values.only, TESTS);
    if (values["all-nodes"] && tests.every((test) => test === "failover"))
      throw usageError("--all-nodes repeats dns and connect, so --only must include one of them");
    const run = VERIFY_PREFIX + randomBytes(4).toString("hex");
    const namespace = parseNamespace("--namespace", values.namespace ?? run);
    const { zone } = values;
    if (zone?.split(".").every(isDnsLabel) === false)
      throw usageError(`--zone must be a DNS name such as clusterset.local: got ${JSON.stringify(zone)}`);
    // Empty the file now, so that a wrong path fails before the tests run, and no report of an earlier run remains.
    if (values.junit !== undefined) await writeFile(values.junit, "");
    const isOneCluster = session.options.contexts.length < 2 || (await session.contexts()).length < 2;
    if (isOneCluster && values.namespace === undefined)
      throw usageError("--contexts must name at least two clusters, unless -n names a namespace");
    const sites = await findSites(session, values.namespace);
    for (const { kubectl } of values.namespace === undefined ? [] : sites) {
      const missing = await whyNoNamespace(kubectl, namespace);
      if (missing !== undefined) throw usageError(`${kubectl.context}: ${missing}`);
    }
    const nodes = values["all-nodes"] ? await Promise.all(sites.map(listNodes)) : undefined;
    const networks = new Set(sites.flatMap(({ network }) => network || []));
    const objects = chooseObjects(sites);
    const options = {
      run,
      namespace,
      image: values.image,
      zone,
      objects,
      serviceType: networks.size > 1 ? "NodePort" : "ClusterIP",
    } as const;
    const probes = sites.map((site, at) => {
      // The name of a context need not be a valid cluster id.
      const cluster = site.daemon === undefined ? `probe-${at}` : site.id;
      return new Probe(session, site, { ...options, cluster, ownService: `${run}-${at}` });
    });

    const podSets = await findPodSets(values.namespace === undefined ? [] : sites, namespace);
    const policyRun = { ...options, tests, podSets };
    const { warning, untested } =
      values.namespace === undefined
        ? { warning: [], untested: [TEMPORARY_NAMESPACE] }
        : await checkPolicies(session, sites, policyRun);
    output.progress(...warning);
    output.progress(`Starting a test pod in namespace ${namespace} of each cluster …`);
    let cases: readonly CaseResult[];
    let denied: readonly Site[] = [];
    let leftovers: readonly string[];
    try {
      const running = await startAll(probes);
      cases = await runTests(session, tests, running, objects, nodes, podSets);
      // With a warning, the policies that verify can read already explain a failure.
      const triesOwnExport = objects !== "pod" && warning.length === 0;
      if (values.namespace !== undefined) denied = await findDeniedSites(running, cases, triesOwnExport);
    } finally {
      leftovers = (await Promise.all(probes.map((probe) => probe.remove()))).filter(
        (each) => each !== undefined,
      );
      output.error(...leftovers);
    }
    if (values.junit !== undefined) await writeFile(values.junit, junitReport(cases));
    const { passed = [], failed = [], skipped = [] } = Object.groupBy(cases, ({ result }) => result);
    const warned = skipped.filter(({ isWarning }) => isWarning);
    const hasTested = passed.length + warned.length > 0;
    const isIncomplete = leftovers.length > 0 || cases.some(({ cause }) => cause === "proxy");
    const health = failed.length > 0 ? "critical" : isIncomplete || !hasTested ? "warning" : "ok";
    const hasImportFailed = objects === "pod" && failed.some(({ test }) => test === "connect");
    const advice = denied.length > 0 ? await warnOfHiddenDeny(session, denied, policyRun) : warning;
    const notes = [
      ...untested,
      ...meshNotes(probes, cases),
      ...listMasqueradingNotes(podSets, cases),
      ...(hasImportFailed && denied.length === 0 ? [ABOUT_MASQUERADING] : []),
    ];
    const warnings = listMasqueradingWarnings(podSets, cases);
    const warningCount = warned.length + warnings.length;
    const mark = MARKS[health === "ok" && warningCount > 0 ? "warning" : health];
    const counts = [
      `${passed.length} passed, ${failed.length} failed, ${skipped.length - warned.length} skipped`,
      ...(warningCount > 0 ? [countText(warningCount, "warning")] : []),
    ];
    await output.result("verify", { health, cases, leftovers, notes, warnings }, () => [
      ...sourceLines(cases),
      ...warnings.map((each) => `${MARKS.warning} ${each}`),
      ...notes,
      ...(failed.length + warned.length > 0 ? advice : []),
      `${mark} ${counts.join(", ")}. ${leftovers.length > 0 ? "Some test pods are left" : "The test pods were deleted"}.`,
    ]);
    return health;
  },
});

function chooseObjects(sites: readonly Site[]): ProbeSpec["objects"] {
  if (sites.length < 2 || !sites.every(({ mayExport }) => mayExport)) return "pod";
  return sites.every(({ mayCreatePolicy }) => mayCreatePolicy) ? "all" : "exports";
}

async function startAll(probes: readonly Probe[]): Promise<readonly RunningProbe[]> {
  const starts = probes.map((probe) => probe.start());
  // Wait for all probes even if one fails. Otherwise a slow probe could create objects after the cleanup.
  await Promise.allSettled(starts);
  return Promise.all(starts);
}

/** Finds the sites in which even local pods time out. Between test pods, `connect` has tried only the remote ones. */
async function findDeniedSites(
  running: readonly RunningProbe[],
  cases: readonly CaseResult[],
  triesOwnExport: boolean,
): Promise<readonly Site[]> {
  const failed = cases.filter(({ result }) => result === "failed");
  const needsAttempt = triesOwnExport && failed.some(({ test }) => test === "connect");
  const isDenied = async (each: RunningProbe): Promise<boolean> =>
    failed.some(({ from, cause }) => from === each.probe.site.id && cause === "localTimeout") ||
    (needsAttempt && (await hasLocalTimeout(each)));
  const results = await Promise.all(running.map(isDenied));
  return running.filter((_, at) => results[at]).map(({ probe }) => probe.site);
}

/** @param nodes with `--all-nodes`, those of each probe's cluster */
async function runTests(
  session: Session,
  tests: readonly TestName[],
  running: readonly RunningProbe[],
  objects: ProbeSpec["objects"],
  nodes: readonly (readonly KubeObject[])[] | undefined,
  podSets: PodSets,
): Promise<readonly CaseResult[]> {
  const cases: CaseResult[] = [];
  for (const test of tests) {
    const ofServices =
      objects === "pod"
        ? (await Promise.all(running.map((from) => testImports(session, test, from)))).flat()
        : await runTest(session, test, running);
    const ofPods = await Promise.all(running.map((from) => testPodSets(session, test, from, podSets)));
    const results = [...ofServices, ...ofPods.flat()];
    session.output.progress(test, { rows: results.map(caseRow), indent: "  " });
    cases.push(...results);
  }
  if (nodes === undefined) return cases;
  const repeat = async (from: RunningProbe) => {
    const results: CaseResult[] = [];
    for (const test of tests.filter((each) => each !== "failover"))
      results.push(
        ...(await (objects === "pod"
          ? testImports(session, test, from)
          : testPairs(session, test, from, running, NEW_POD_MS))),
        ...(await testPodSets(session, test, from, podSets)),
      );
    return results;
  };
  session.output.progress("nodes");
  const byCluster = await Promise.all(
    running.map((from, at) => testNodes(session, from, nodes[at]!, repeat)),
  );
  session.signal.throwIfAborted();
  session.output.progress({ rows: byCluster.flatMap(nodeRows), indent: "  " });
  return [...cases, ...byCluster.flat()];
}

function caseRow(each: CaseResult): readonly string[] {
  const { test, node, result, isWarning, message } = each;
  const origin =
    node === undefined || test === "nodes" || (result === "skipped" && !isWarning)
      ? ""
      : ` (from node ${node})`;
  return [`${isWarning ? MARKS.warning : RESULT_MARKS[result]} ${caseName(each)}`, message + origin];
}

/** Counts the nodes of one cluster that have passed, and lists the others. */
function nodeRows(results: readonly CaseResult[]): readonly (readonly string[])[] {
  const others = results.filter(({ result }) => result !== "passed");
  const count = results.length - others.length;
  if (count === 0) return others.map(caseRow);
  const mark = others.some(({ result }) => result === "failed") ? RESULT_MARKS.failed : RESULT_MARKS.passed;
  return [
    [`${mark} ${results[0]!.from}`, `${count} of ${countText(results.length, "node")} passed`],
    ...others.map(caseRow),
  ];
}
