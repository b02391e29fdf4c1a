import { basename, join } from "node:path";
import { fileURLToPath } from "node:url";
import { findFiles, type TestSelection } from "../support/selection.ts";
import type { Clusters } from "./harness/clusters.ts";
import { FACTS_VARIABLE } from "./harness/facts.ts";
import { log, seconds } from "./log.ts";
import {
  CILIUM_FOLDER,
  describeRound,
  FAILURES_FILE,
  type Options,
  OVERLAY_FOLDER,
  type Round,
  SITES_FILE,
  SITES_FOLDER,
  type SuiteName,
  UNTIMED_VARIABLE,
} from "./options.ts";

const FOLDER = fileURLToPath(new URL(".", import.meta.url));

/** Runs the tests `times` times, and prints each result. @returns the worst exit status */
export async function runTests(
  clusters: Clusters,
  round: Round,
  { files, times, selection, isUntimed }: Options,
  signal: AbortSignal,
): Promise<number> {
  if (isUntimed) process.env[UNTIMED_VARIABLE] = "true";
  let worst = 0;
  for (let run = 1; run <= times; run += 1) {
    const startedMs = performance.now();
    const status = await runFiles(clusters, round.suites, files, selection, signal);
    const result = `${status === 0 ? "passed" : "FAILED"} after ${seconds(startedMs)}`;
    const name = times === 1 ? "Run" : `Run ${run} of ${times}`;
    log(`${name} with ${describeRound(round)}: ${result}.`);
    worst = Math.max(worst, status);
  }
  return worst;
}

/**
 * Files whose tests use only their own namespace, and so can run in parallel. The other files stop daemons and API servers, or
 * count writes.
 */
const PARALLEL_FILES: ReadonlySet<string> = new Set(
  [
    "pooled-client",
    "path",
    "imports",
    "slices",
    "connectivity",
    "names",
    "attached-names",
    "services",
    "endpoints",
    "conflicts",
    "admission-policy",
  ].map((name) => `${name}.cluster.ts`),
);
const AT_ONCE = 3;

/** @returns the worst exit status of the test runner */
async function runFiles(
  clusters: Clusters,
  suites: SuiteName,
  files: readonly string[],
  selection: TestSelection,
  signal: AbortSignal,
): Promise<number> {
  const isQuiet = (file: string) => PARALLEL_FILES.has(basename(file));
  const quiet = files.filter(isQuiet);
  const others = files.filter((file) => !isQuiet(file));
  return Math.max(
    quiet.length === 0 ? 0 : await runTogether(clusters, suites, quiet, selection, AT_ONCE, signal),
    others.length === 0 ? 0 : await runTogether(clusters, suites, others, selection, 1, signal),
  );
}

async function runTogether(
  { factsFile, facts }: Clusters,
  suites: SuiteName,
  files: readonly string[],
  selection: TestSelection,
  atOnce: number,
  signal: AbortSignal,
): Promise<number> {
  const environment = {
    ...process.env,
    [FACTS_VARIABLE]: factsFile,
    ...((suites === "api" || suites === "quickApi") && {
      CAUSEWAY_TEST_KUBECONFIG: facts.kubeconfig,
      TEST_KUBECONFIG: facts.kubeconfig,
      KUBECTL: facts.kubectl,
    }),
  };
  const status = await selection.run([`--test-concurrency=${atOnce}`, ...files], environment, signal);
  signal.throwIfAborted();
  return status;
}

/** Suites that need special clusters. Each consists of the one test file with the same name. */
const OWN_CLUSTERS: readonly SuiteName[] = ["families", "replicas"];

/** Files whose first cluster needs three nodes. */
const THREE_NODE_FILES: ReadonlySet<string> = new Set(["pools.bare.ts", "witnesses.bare.ts"]);

/** Files that cover the public conformance suite. */
const CONFORMANCE = ["imports", "slices", "connectivity", "names"];

/** Files that use the API server in `CAUSEWAY_TEST_KUBECONFIG`. */
const API_FILES = [
  "../embedded-kubernetes/api/{apply,custom-resources,lists,objects,services,watch}.test.ts",
  "../kubernetes/kubernetes.test.ts",
  "../kubernetes/clusterset-member/largest-member.test.ts",
];

/** Splits the tests into runs that each start their own clusters. @throws SelectionError if a file is missing */
export function planRuns(options: Options): readonly (readonly [Round, Options])[] {
  return options.rounds.flatMap((round): (readonly [Round, Options])[] => {
    const files =
      options.files.length > 0 ? options.files.flatMap((file) => findFiles([file])) : filesOf(round.suites);
    if (!round.isBare) return [[round, { ...options, files }]];
    return Array.from({ length: options.times }, () => files)
      .flat()
      .map((file) => [
        { ...round, hasThreeNodes: THREE_NODE_FILES.has(basename(file)) },
        { ...options, files: [file], times: 1 },
      ]);
  });
}

function filesOf(suites: SuiteName): readonly string[] {
  if (suites === "bare")
    return find(["*/*.bare.ts"]).filter(
      (file) =>
        ![SITES_FOLDER, OVERLAY_FOLDER, CILIUM_FOLDER].some((folder) => file.startsWith(FOLDER + folder)),
    );
  if (suites === "overlay") return find([`${OVERLAY_FOLDER}*.bare.ts`]);
  if (suites === "cilium") return find([`${CILIUM_FOLDER}*.bare.ts`]);
  if (suites === "sites") return find([SITES_FOLDER + SITES_FILE]);
  if (suites === "conformance") return find(CONFORMANCE.map((name) => `services/${name}.cluster.ts`));
  if (suites === "quick") return find([...PARALLEL_FILES].map((name) => `services/${name}`));
  if (suites === "situations") return find(["situations/*.cluster.ts"]);
  if (suites === "failures") return find([`failures/${FAILURES_FILE}`]);
  if (OWN_CLUSTERS.includes(suites)) return find([`*/${suites}.cluster.ts`]);
  if (suites === "quickApi") return find(API_FILES);
  if (suites === "api") return find([...API_FILES, "../clients/api/*.kubectl.ts"]);
  return find(["!(situations)/*.cluster.ts"]).filter(
    (file) =>
      !file.endsWith(FAILURES_FILE) && !OWN_CLUSTERS.some((name) => file.endsWith(`/${name}.cluster.ts`)),
  );
}

function find(patterns: readonly string[]): readonly string[] {
  return findFiles(patterns, FOLDER).map((file) => join(FOLDER, file));
}
