import { randomBytes } from "node:crypto";
import { writeFile } from "node:fs/promises";
import { table } from "../../http/status/safe-text.ts";
import { identifyClusters } from "../operate/clusterset.ts";
import { COMMON_OPTIONS, type Command, defineCommand } from "../operate/command.ts";
import { parseChoices, parseNamespace } from "../operate/flags.ts";
import type { Session } from "../operate/session.ts";
import { MARKS } from "../operate/text.ts";
import { usageError } from "../options.ts";
import { type CaseResult, caseName, runTest, TESTS, type TestName } from "./cases.ts";
import { junitReport } from "./junit.ts";
import { Probe } from "./probe.ts";
import { NAME_PREFIX } from "./probe-objects.ts";

const HELP = `Proves that names and packets work between clusters. It exports a probe pod from each cluster, resolves and reaches it
from the others, tests a failover, and removes the probes, also after an error or Ctrl-C.

Usage: causeway verify --contexts A,B [OPTION …]

  --only LIST              of ${TESTS.join(", ")} (default: all)
  --junit FILE             write the results as JUnit XML too
  -n, --namespace NAME     use this existing namespace, with its grants and NetworkPolicies (default: a temporary one)
  --image IMAGE            an image of Causeway for the probes (default: that of each daemon)`;

const RESULT_MARKS = { passed: MARKS.ok, failed: MARKS.critical, skipped: "-" } as const;

export const command: Command = defineCommand({
  help: HELP,
  options: {
    only: { type: "list", completion: TESTS },
    junit: { type: "string", completion: "files" },
    namespace: COMMON_OPTIONS.namespace,
    image: { type: "string" },
  },
  async run(session, values) {
    const { output } = session;
    const tests = parseChoices("--only", values.only, TESTS);
    const run = NAME_PREFIX + randomBytes(4).toString("hex");
    const namespace = parseNamespace("--namespace", values.namespace ?? run);
    if (session.options.contexts.length < 2) throw usageError("--contexts must name at least two clusters");
    // Empty the file now, so that a wrong path fails before the tests run, and no report of an earlier run remains.
    if (values.junit !== undefined) await writeFile(values.junit, "");
    const clusters = await identifyClusters(session);
    const networks = new Set(clusters.flatMap(({ self }) => self.network || []));
    const options = {
      run,
      namespace,
      image: values.image,
      serviceType: networks.size > 1 ? "NodePort" : "ClusterIP",
    } as const;
    const probes = clusters.map(
      (cluster, at) => new Probe(session, cluster, { ...options, ownService: `${run}-${at}` }),
    );

    output.progress(`Starting a probe in namespace ${namespace} of each cluster …`);
    let cases: readonly CaseResult[];
    let leftovers: readonly string[];
    try {
      cases = await runTests(session, tests, probes);
    } finally {
      leftovers = (await Promise.all(probes.map((probe) => probe.remove()))).filter(
        (each) => each !== undefined,
      );
      output.error(...leftovers);
    }
    if (values.junit !== undefined) await writeFile(values.junit, junitReport(cases));
    const { passed = [], failed = [], skipped = [] } = Object.groupBy(cases, ({ result }) => result);
    const health =
      failed.length > 0 ? "critical" : leftovers.length > 0 || passed.length === 0 ? "warning" : "ok";
    await output.result("verify", { health, cases, leftovers }, () => [
      `${MARKS[health]} ${passed.length} passed, ${failed.length} failed, ${skipped.length} skipped. ${leftovers.length > 0 ? "Some probes are left" : "The probes were deleted"}.`,
    ]);
    return health;
  },
});

async function runTests(
  session: Session,
  tests: readonly TestName[],
  probes: readonly Probe[],
): Promise<readonly CaseResult[]> {
  const starts = probes.map(async (probe) => ({ probe, client: await probe.start() }));
  // Wait for all probes even if one fails. Otherwise a slow probe could create objects after the cleanup.
  await Promise.allSettled(starts);
  const running = await Promise.all(starts);
  const cases: CaseResult[] = [];
  for (const test of tests) {
    const results = await runTest(session, test, running);
    session.output.progress(
      test,
      ...table(
        results.map((each) => [`${RESULT_MARKS[each.result]} ${caseName(each)}`, each.message]),
        "  ",
      ),
    );
    cases.push(...results);
  }
  return cases;
}
