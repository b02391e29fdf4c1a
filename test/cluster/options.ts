import { parseArgs } from "node:util";
import { TestSelection } from "../support/selection.ts";
import { HarnessError } from "./errors.ts";
import type { ClustersOptions } from "./harness/clusters.ts";
import { MAX_CLUSTERS, type TopologyOptions } from "./harness/topology.ts";
import type { ProgramOptions } from "./programs/programs.ts";

/** A combination of clusters to start, and the tests to run on them if no files are given. */
export interface Round extends ClustersOptions {
  readonly suites: SuiteName;
}

/**
 * - `clusters`: tests that need a clusterset of similar clusters.
 * - `conformance`: the tests of `clusters` that cover the public conformance suite.
 * - `quick`: the tests of `clusters` that use only their own namespace, and so can run in parallel.
 * - `families`: tests that need clusters with different IP families.
 * - `replicas`: tests that need a cluster with several replicas of its daemon.
 * - `bare`: tests that install Causeway themselves. Each file gets new clusters.
 * - `sites`: the test of two sites with the same ranges and a tunnel. It installs Causeway itself.
 * - `overlay`: the tests of masquerading and NetworkPolicies. They install Causeway themselves.
 * - `cilium`: the tests with real Cilium. They install Causeway themselves.
 * - `situations`: outages as `causeway status`, the page, alerts and logs show them. They need three clusters.
 * - `failures`: the connections that clients lose in each kind of failure. The test installs Causeway itself.
 * - `api`: tests of the embedded API server and of the Kubernetes controllers, which must pass with a real API server, too.
 * - `quickApi`: the tests of `api` without those of kubectl.
 */
export type SuiteName =
  | "clusters"
  | "conformance"
  | "quick"
  | "families"
  | "replicas"
  | "bare"
  | "sites"
  | "overlay"
  | "cilium"
  | "situations"
  | "failures"
  | "api"
  | "quickApi";

export interface Options {
  /** Rounds to run, one after the other. `npm run cluster` runs only the first. */
  readonly rounds: readonly Round[];
  /** How often the tests of each round run. */
  readonly times: number;
  /** Test files to run. Default: all. For the public conformance suite: its folder or version. */
  readonly files: readonly string[];
  /** The names of the tests to run, and of those that have run in all rounds. */
  readonly selection: TestSelection;
  /** Whether the suites `failures` and `sites` leave out their time limits. */
  readonly isUntimed: boolean;
  readonly programs: ProgramOptions;
  /** Whether to install the programs into the cache without starting anything. */
  readonly isInstallOnly: boolean;
  /** Whether clusters keep running until Ctrl-C after a test or a program has failed. */
  readonly isKeptOnFailure: boolean;
  /** Folder into which the logs are copied at the end, also without a failure. */
  readonly logs: string | undefined;
}

/** After a failure without `--logs`, the logs are copied to a new folder in this one. */
export const FAILURE_LOGS = ".causeway/cluster-logs";
/** The only file of the suite `failures`. */
export const FAILURES_FILE = "every-failure.cluster.ts";
/** The folder of the tests that need `--sites`, and the one that runs by default. */
export const SITES_FOLDER = "networks/";
export const SITES_FILE = "two-sites.bare.ts";
/** The folder of the tests that need `--overlay`. */
export const OVERLAY_FOLDER = "policies/";
/** The folder of the tests that need `--cilium`. */
export const CILIUM_FOLDER = "cilium/";
/** Environment variable that is set for the tests with `--untimed`. */
export const UNTIMED_VARIABLE = "CAUSEWAY_UNTIMED";
/** Default of `--nodes`. A daemon would refuse to start with an unknown variable that begins with `CAUSEWAY_`. */
export const NODES_VARIABLE = "TEST_NODES";
const MAX_TIMES = 1_000;

export const HELP = `Starts real Kubernetes clusters on this machine, without containers, with a Causeway daemon in each.

Usage: npm run test:cluster -- [options] [test files]   runs the tests against them
       npm run cluster -- [options]                     leaves them running until Ctrl-C
       npm run test:conformance -- [options] [SUITE]    runs the public conformance suite of the Multi-Cluster Services API: SUITE is
                                                        a checkout of kubernetes-sigs/mcs-api, or a version of its Go module

  --install        only install the programs, into the cache
  --programs DIR   search for programs in this folder first, then in PATH, then in the cache
  --kubernetes V   version of Kubernetes, 1.25 or newer, such as 1.34, or 1.38.0 to build one that conda-forge lacks
  --keep           after a failure, leave the clusters running until Ctrl-C
  --clusters N     number of clusters, 1 to ${MAX_CLUSTERS} (default 2); with --failures 2 or 3 (default)
  --families F     ipv4, dual (IPv4 and IPv6), or mixed (the first cluster is dual, the others are ipv4) (default ipv4)
  --reverse        reverse the order of the clusters; tests export from the first one
  --conformance    run only the tests that cover the public conformance suite
  --quick          run only the tests that can run in parallel, and no tests of kubectl; takes a few minutes
  --replicas       start a replica of the daemon on every node, and run the tests of replicas
  --situations     test what status, page, alerts and logs show during outages, with three clusters; needs chromium and prometheus
  --failures       apply each kind of failure under client load, and print lost connections and times; needs chromium,
                   prometheus and prometheus-alertmanager
  --sites          like --bare, but with the same ranges and NAT between the clusters; the tests connect them by WireGuard
  --overlay        like --bare, but with the pod network of k3s: VXLAN, masquerading and NetworkPolicies; needs ipset
  --cilium         like --bare, but on real nodes with Cilium as the pod network, and without kube-proxy
  --untimed        with --failures or --sites, leave out the time limits, but no other check; for busy machines
  --api            start only one API server, and run the tests of the embedded API server and of the Kubernetes
                   controllers against it
  --all            run the tests in all combinations: 2 and 3 clusters, each family, both orders
  --only PATTERN   run only the tests whose name matches this regular expression; each of its alternatives must match one
  --times N        run the tests N times for each combination (default 1)
  --no-daemons     install the CRDs and roles, but start no daemons
  --bare           start clusters without Causeway, and run the tests that install its image (*.bare.ts)
  --nodes KIND     with --bare: real (kubeadm, kubelet and containerd) or stand-in. Tests of the installation and the
                   kubelet use real nodes by default, and other tests the stand-in. The variable ${NODES_VARIABLE} changes that default
  --logs FOLDER    copy the logs to this folder at the end (default: only after a failure, to ${FAILURE_LOGS})
  --help           print this text
`;

const FAMILIES = {
  ipv4: { families: ["IPv4"] },
  dual: { families: ["IPv4", "IPv6"] },
  mixed: { families: ["IPv4", "IPv6"], otherFamilies: ["IPv4"] },
} as const satisfies Record<string, Pick<TopologyOptions, "families" | "otherFamilies">>;

/**
 * @returns undefined if the arguments contain `--help`
 * @throws HarnessError
 */
export function readOptions(argv: readonly string[]): Options | undefined {
  const { values, positionals } = parse(argv);
  if (values.help === true) return undefined;
  values.failures ||= positionals.some((file) => file.endsWith(FAILURES_FILE));
  values.sites ||= positionals.some((file) => file.includes(`cluster/${SITES_FOLDER}`));
  values.overlay ||= positionals.some((file) => file.includes(`cluster/${OVERLAY_FOLDER}`));
  values.cilium ||= positionals.some((file) => file.includes(`cluster/${CILIUM_FOLDER}`));
  values.bare ||= values.sites || values.overlay || values.cilium;
  if (
    values.cilium &&
    (values.sites ||
      values.overlay ||
      values.failures ||
      values.families !== "ipv4" ||
      values.nodes === "stand-in")
  )
    throw new HarnessError(
      "--cilium cannot be combined with --sites, --overlay, --failures, --families or --nodes stand-in",
      { isUsageError: true },
    );
  if (values.overlay && (values.sites || values.failures || values.families !== "ipv4"))
    throw new HarnessError("--overlay cannot be combined with --sites, --failures or --families", {
      isUsageError: true,
    });
  if (
    values.sites &&
    (values.failures || values.reverse || values.clusters === "1" || values.families !== "ipv4")
  )
    throw new HarnessError(
      "--sites cannot be combined with --failures, --reverse, --clusters 1 or --families",
      { isUsageError: true },
    );
  const isBare = values.bare || values.failures;
  if (isBare && (values.all || values.api))
    throw new HarnessError("--bare and --failures cannot be combined with --all or --api", {
      isUsageError: true,
    });
  const nodes = values.nodes ?? ((values.bare && process.env[NODES_VARIABLE]) || undefined);
  const round: Round = {
    clusterCount: readClusterCount(values),
    ...readFamilies(values.families),
    reverse: values.reverse,
    withDaemons: !values["no-daemons"] && !isBare,
    isBare,
    isReplicated: values.replicas,
    ...(values.failures && { isForFailures: true }),
    ...(values.sites && { hasSites: true }),
    ...(nodes !== undefined && { hasRealNodes: readNodes(nodes, values.bare) }),
    ...(values.overlay && { hasOverlay: true, hasRealNodes: values.nodes === "real" }),
    ...(values.cilium && { hasCilium: true, hasRealNodes: true }),
    suites: suitesOf(values),
  };
  const rounds = values.all ? allRounds(round) : [values.api ? apiRound(round) : round];
  return {
    rounds,
    times: readCount("--times", values.times, MAX_TIMES),
    files: positionals,
    selection: new TestSelection(values.only === undefined ? [] : [values.only]),
    isUntimed: values.untimed,
    programs: { folder: values.programs, kubernetes: readVersion(values.kubernetes) },
    isInstallOnly: values.install,
    isKeptOnFailure: values.keep,
    logs: values.logs,
  };
}

function readClusterCount({ clusters, situations, failures }: ReturnType<typeof parse>["values"]): number {
  if (situations) return 3;
  if (!failures) return readCount("--clusters", clusters ?? "2", MAX_CLUSTERS);
  if (clusters === undefined || clusters === "2" || clusters === "3") return Number(clusters ?? 3);
  throw wrong("with --failures, --clusters must be 2 or 3", clusters);
}

function readNodes(text: string, isBare: boolean): boolean {
  if (isBare && (text === "real" || text === "stand-in")) return text === "real";
  throw wrong(
    isBare ? `--nodes and ${NODES_VARIABLE} must be real or stand-in` : "--nodes needs --bare",
    text,
  );
}

function readCount(name: string, text: string, max: number): number {
  const count = Number(text);
  if (Number.isInteger(count) && count >= 1 && count <= max) return count;
  throw wrong(`${name} must be an integer from 1 to ${max}`, text);
}

function readVersion(text: string | undefined): string | undefined {
  if (text === undefined || /^\d+\.\d+(\.\d+)?$/.test(text)) return text;
  throw wrong("--kubernetes must be a version such as 1.34 or 1.34.3", text);
}

function suitesOf({
  families,
  replicas,
  conformance,
  quick,
  bare,
  sites,
  overlay,
  cilium,
  situations,
  failures,
}: ReturnType<typeof parse>["values"]): SuiteName {
  if (failures) return "failures";
  if (sites) return "sites";
  if (overlay) return "overlay";
  if (cilium) return "cilium";
  if (bare) return "bare";
  if (situations) return "situations";
  if (replicas) return "replicas";
  if (conformance) return "conformance";
  if (quick) return "quick";
  return families === "mixed" ? "families" : "clusters";
}

function allRounds(like: Round): Options["rounds"] {
  const equal = [2, 3].flatMap((clusterCount) =>
    [FAMILIES.ipv4, FAMILIES.dual].flatMap((families) =>
      [false, true].map((reverse) => ({ ...like, clusterCount, ...families, reverse })),
    ),
  );
  if (like.suites === "conformance") return equal;
  const two = { ...like, clusterCount: 2, reverse: false };
  return [
    apiRound(like),
    ...equal,
    { ...two, ...FAMILIES.mixed, suites: "families" },
    { ...two, ...FAMILIES.ipv4, isReplicated: true, suites: "replicas" },
  ];
}

function apiRound(like: Round): Round {
  const suites = like.suites === "quick" ? "quickApi" : "api";
  return { ...like, clusterCount: 1, ...FAMILIES.dual, withDaemons: false, suites };
}

/** Describes a round for messages: `3 clusters, IPv4 and IPv6, reversed`. */
export function describeRound(round: ClustersOptions): string {
  const { clusterCount, families, otherFamilies, reverse, isReplicated } = round;
  const others = otherFamilies === undefined ? "" : `, the others ${otherFamilies.join(" and ")}`;
  const count = `${clusterCount} ${clusterCount === 1 ? "cluster" : "clusters"}${round.hasRealNodes ? " of real nodes" : ""}`;
  return `${count}, ${families.join(" and ")}${others}${reverse ? ", reversed" : ""}${isReplicated ? ", a daemon on every node" : ""}`;
}

function readFamilies(text: string): Pick<TopologyOptions, "families" | "otherFamilies"> {
  if (text === "ipv4" || text === "dual" || text === "mixed") return FAMILIES[text];
  throw wrong("--families must be ipv4, dual or mixed", text);
}

function wrong(wanted: string, got: string): HarnessError {
  return new HarnessError(`${wanted}: got ${JSON.stringify(got)}`, { isUsageError: true });
}

function parse(argv: readonly string[]) {
  try {
    return parseArgs({
      args: [...argv],
      allowPositionals: true,
      options: {
        clusters: { type: "string" },
        families: { type: "string", default: "ipv4" },
        reverse: { type: "boolean", default: false },
        api: { type: "boolean", default: false },
        conformance: { type: "boolean", default: false },
        situations: { type: "boolean", default: false },
        failures: { type: "boolean", default: false },
        untimed: { type: "boolean", default: false },
        quick: { type: "boolean", default: false },
        replicas: { type: "boolean", default: false },
        times: { type: "string", default: "1" },
        all: { type: "boolean", default: false },
        "no-daemons": { type: "boolean", default: false },
        bare: { type: "boolean", default: false },
        sites: { type: "boolean", default: false },
        overlay: { type: "boolean", default: false },
        cilium: { type: "boolean", default: false },
        nodes: { type: "string" },
        only: { type: "string" },
        logs: { type: "string" },
        install: { type: "boolean", default: false },
        programs: { type: "string" },
        kubernetes: { type: "string" },
        keep: { type: "boolean", default: false },
        help: { type: "boolean", short: "h" },
      },
    });
  } catch (cause) {
    throw new HarnessError(`${(cause as Error).message} (see --help)`, { cause, isUsageError: true });
  }
}
