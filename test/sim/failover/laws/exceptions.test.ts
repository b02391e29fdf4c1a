/** In each history the daemon is right, and a law holds only because of its exception. */
import { test } from "node:test";
import { DEFAULT_RULES, type FailoverRules } from "../../../../src/model/failover.ts";
import type { ClusterId } from "../../../../src/model/names.ts";
import { EAST, WEST } from "../../../resolve/builders.ts";
import { seededRandom } from "../../world/random.ts";
import { type Cluster, type State, withNewPods } from "./history.ts";
import { checkHistory } from "./laws.ts";
import type { Step } from "./steps.ts";

const STEP_SECONDS = 20;
const PREFER_WEST = { tiers: [{ kind: "clusters", clusters: [WEST] }] } as const;

function clusterOf(id: ClusterId, podCount: number): Cluster {
  const plain = { isExporter: true, hasAdminPort: false, isFar: false, weight: undefined };
  return withNewPods({ ...plain, id, region: "eu", zones: ["eu-a"], pods: [] }, podCount, "ready");
}

const [IN_EAST, IN_WEST] = [clusterOf(EAST, 9), clusterOf(WEST, 1)];

/** How a step differs from the healthy start. */
interface Difference extends Pick<Step, "loses"> {
  readonly east?: Partial<Cluster>;
  readonly west?: Partial<Cluster>;
  readonly isPaused?: boolean;
}

function stateOf({ east, west, isPaused = false }: Difference): State {
  return {
    clusters: [
      { ...IN_EAST, ...east },
      { ...IN_WEST, ...west },
    ],
    isPaused,
  };
}

async function checkUnderFreeze(
  rules: Partial<FailoverRules>,
  differences: readonly Difference[],
): Promise<void> {
  const setup = {
    rules: { ...DEFAULT_RULES, onIsolation: "freeze", ...rules },
    attachedClusters: undefined,
    hasOutsideClients: false,
  } as const;
  const steps = differences.map((each, index): Step => {
    const at = index * STEP_SECONDS;
    return { ...each, name: "change", state: stateOf(each), at, until: at + STEP_SECONDS };
  });
  await checkHistory("scene", { setup, start: stateOf({}), steps }, seededRandom("scene"));
}

function readyPods({ pods }: Cluster, count: number): Partial<Cluster> {
  return { pods: pods.map((pod, at) => ({ ...pod, state: at < count ? "ready" : "unready" })) };
}

test("the law about pauses excepts a hold that ended during an isolation", () => {
  const west = { silentSince: 2 * STEP_SECONDS, path: "responsive" } as const;
  return checkUnderFreeze(
    { ...PREFER_WEST, returnMs: 0, recoveryDelay: { initialMs: 30_000, maxMs: 30_000 } },
    [{ west: readyPods(IN_WEST, 0) }, {}, { west }, { west, isPaused: true }],
  );
});

test("the law about pauses excepts the hold after an isolation that began during a hold", () =>
  checkUnderFreeze({ ...PREFER_WEST, returnMs: 0, recoveryDelay: { initialMs: 300_000, maxMs: 300_000 } }, [
    { west: { path: "unresponsive" } },
    {},
    { west: { silentSince: 2 * STEP_SECONDS } },
    {},
    { isPaused: true },
  ]));

test("the law about losses excepts a frozen standby with too few pods for a failback", () => {
  const east = readyPods(IN_EAST, 5);
  const west = { silentSince: 2 * STEP_SECONDS, path: "responsive" } as const;
  const finding = { cause: "noRoute", isSinceOutage: true } as const;
  return checkUnderFreeze({}, [
    { east: readyPods(IN_EAST, 0) },
    { east },
    { east, west },
    { east, west: { ...west, pods: IN_WEST.pods.map((pod) => ({ ...pod, finding })) }, loses: WEST },
  ]);
});
