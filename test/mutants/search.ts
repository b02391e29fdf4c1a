/** Finds a test that notices each mutant, with few runs of the slow tests. */
import { readFileSync } from "node:fs";
import { matchesGlob } from "node:path";
import { groupApart, type Mutant } from "./mutants.ts";
import type { Failure, ProjectCopy, Selection } from "./project-copy.ts";

/** The code that is mutated, with the quick tests that notice most of its mutants. */
export const NEAREST_TESTS: Readonly<Record<string, readonly string[]>> = {
  "src/cli/install/**/*.ts": ["cli/install/!(install|install-plan)", "cli/install/install{-plan,}"],
  // A fault in `process-tree.ts` could end other processes, or delete another folder.
  "src/cli/transport/!(process-tree).ts": ["cli/transport/*", "cli/{kubectl,common/daemon-client}"],
  "src/daemon/*.ts": ["daemon/!(idle-gc)"],
  "src/daemon/process/*.ts": ["daemon/!(idle-gc)"],
  "src/daemon/facts/*.ts": ["daemon/facts/*"],
  "src/daemon/failed-addresses/*.ts": ["daemon/failed-addresses/*"],
  "src/daemon/history/*.ts": ["daemon/history/*"],
  "src/daemon/moves/*.ts": ["daemon/{history,logging}/*"],
  "src/daemon/logging/*.ts": ["daemon/logging/*"],
  "src/daemon/pipeline/*.ts": [
    "daemon/pipeline/!(large-cluster)",
    "sim/failover/half-failures/{takeover,restarts}",
  ],
  "src/daemon/resolver/*.ts": ["daemon/resolver/!(long-returns|quiet-days)"],
  "src/daemon/start/*.ts": ["daemon/start/*"],
  "src/gossip/membership/*.ts": [
    "gossip/membership/*",
    "gossip/{relays,connections}/*",
    "gossip/{core,member-policies}",
  ],
  "src/health/*conclusions.ts": [
    "health/*conclusions",
    "health/{false-evidence,gentle,overload,silent-nodes,two-faults}",
    "health/{failures,stored-findings}",
  ],
  "src/history/*.ts": ["history/*", "daemon/history/history-store"],
  "src/kubernetes/attached-service/*.ts": ["kubernetes/attached-service/*"],
  "src/kubernetes/clusterset-member/*.ts": ["kubernetes/clusterset-member/*"],
  "src/kubernetes/endpoint-slice/*.ts": [
    "kubernetes/endpoint-slice/!(endpoint-moves)",
    "kubernetes/restore/restore-records",
    "kubernetes/service-import/{copies-and-pruning,failed-writes,foreign-objects,repairs,restarts,slice-check}",
  ],
  "src/kubernetes/failover-policy/*.ts": ["kubernetes/failover-policy/*"],
  "src/kubernetes/leader-election/*.ts": ["kubernetes/leader-election/*"],
  "src/kubernetes/service-entry/*.ts": ["kubernetes/service-entry/*"],
  "src/kubernetes/service-export/*.ts": [
    "kubernetes/service-export/*",
    "sim/failover/half-failures/takeover",
  ],
  "src/kubernetes/service-import/*.ts": ["kubernetes/service-import/!(bulk-import)"],
  "src/resolve/attach/*.ts": [
    "resolve/attach/*",
    "resolve/duplicate-endpoints",
    "daemon/resolver/return{,-advice}",
    "kubernetes/attached-service/headless-services",
  ],
  "src/resolve/return/*.ts": [
    "resolve/return/*",
    "daemon/resolver/{return,histories}",
    "daemon/pipeline/stored-recoveries",
  ],
  "src/resolve/selection/*.ts": [
    "resolve/selection/!(primary)",
    "resolve/{decide-eligibility,regions,outside,traffic/*}",
    "daemon/resolver/{hold,pause,drain,return,histories}",
    "daemon/pipeline/stored-recoveries",
  ],
  "src/resolve/terms/*.ts": ["resolve/terms/*", "resolve/selection/primary"],
  "src/trust/*.ts": ["trust/!(identity)", "trust/identity"],
  "src/xds/*.ts": ["xds/!(server)", "xds/server"],
};
/** The folders of `npm test` that use this code, the quickest first. */
const FOLDERS = [
  "trust",
  "resolve",
  "problems",
  "history",
  "gossip",
  "grpc",
  "daemon",
  "health",
  "sim",
  "xds",
  "http",
  "kubernetes",
  "cli",
  "clients/install",
];
const MAX_CPU_SECONDS = { few: 60, all: 1_800 };

export type OnNoticed = (mutant: Mutant, failure: Failure) => void;

/** @returns the mutants that the nearest tests do not notice */
export function runNearestTests(
  copy: ProjectCopy,
  mutants: readonly Mutant[],
  onNoticed: OnNoticed,
): readonly Mutant[] {
  return Object.entries(NEAREST_TESTS).flatMap(([source, patterns]) => {
    const inSource = mutants.filter(({ file }) => matchesGlob(file, source));
    return inSource.length === 0 ? [] : testEach(copy, inSource, copy.findTests(patterns), onNoticed);
  });
}

/** @returns the mutants that no test notices */
export function runAllTests(
  copy: ProjectCopy,
  mutants: readonly Mutant[],
  onNoticed: OnNoticed,
): readonly Mutant[] {
  return groupApart(mutants).flatMap((group) => testTogether(copy, group, onNoticed));
}

function testEach(
  copy: ProjectCopy,
  mutants: readonly Mutant[],
  files: readonly string[],
  onNoticed: OnNoticed,
): readonly Mutant[] {
  const selection = { files, maxCpuSeconds: MAX_CPU_SECONDS.few };
  const broken = copy.test([], selection);
  if (broken) throw new Error(`A test fails without a mutant: ${failureText(broken)}`);
  return mutants.filter((mutant) => {
    const failure = copy.test([mutant], { ...selection, files: nearestFirst(files, mutant.file) });
    if (failure) onNoticed(mutant, failure);
    return !failure;
  });
}

/** Puts first the tests that are named after a source file, and then those that import it. */
function nearestFirst(tests: readonly string[], source: string): readonly string[] {
  const stem = source.replace(/^src(.*)\.ts$/, "test$1");
  const groups = [
    tests.filter((test) => test === `${stem}.test.ts`),
    tests.filter((test) => test.startsWith(`${stem}-`)),
    tests.filter((test) => readFileSync(test, "utf8").includes(source)),
    tests,
  ];
  return [...new Set(groups.flat())];
}

/** Runs all tests once, with all mutants planted. So a mutant can survive because another one hides it. */
function testTogether(
  copy: ProjectCopy,
  mutants: readonly Mutant[],
  onNoticed: OnNoticed,
): readonly Mutant[] {
  let left = mutants;
  let files = copy.findTests(FOLDERS.map((folder) => `${folder}/**/*`));
  let skipped: readonly string[] = [];
  while (left.length > 0 && files.length > 0) {
    const failure = copy.test(left, { files, skipped, maxCpuSeconds: MAX_CPU_SECONDS.all });
    if (failure === undefined) break;
    const { file, test, ran } = failure;
    const selection = { files: [file], only: test, maxCpuSeconds: MAX_CPU_SECONDS.few };
    const isBroken = copy.test([], selection) !== undefined;
    if (isBroken) console.error(`Ignored, because it fails without a mutant: ${failureText(failure)}`);
    const causes = isBroken ? [] : findCauses(copy, left, selection);
    for (const mutant of causes) onNoticed(mutant, failure);
    left = left.filter((each) => !causes.includes(each));
    skipped = file === files[0] ? [...skipped, ...ran] : ran;
    files = files.slice(files.indexOf(file) + (test === undefined ? 1 : 0));
  }
  return left;
}

/** Halves a group that has failed, down to the mutants that fail by themselves. A failure by chance does not repeat that often. */
function findCauses(copy: ProjectCopy, mutants: readonly Mutant[], selection: Selection): readonly Mutant[] {
  const fails = (some: readonly Mutant[]) => copy.test(some, selection) !== undefined;
  if (mutants.length === 1) return fails(mutants) ? mutants : [];
  const middle = mutants.length >> 1;
  const halves = [mutants.slice(0, middle), mutants.slice(middle)];
  return halves.flatMap((half) => (fails(half) ? findCauses(copy, half, selection) : []));
}

export function failureText({ file, test = "while loading" }: Failure): string {
  return `${file}: ${test}`;
}
