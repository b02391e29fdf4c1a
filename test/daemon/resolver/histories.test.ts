/** Histories of pods, with the traffic that clients need. `1 + 5` are the addresses in use in each cluster, and `!` is the warning. */

import assert from "node:assert/strict";
import { test } from "node:test";
import type { FailoverRules } from "../../../src/model/failover.ts";
import { EAST, NORTH, WEST } from "../../resolve/builders.ts";
import { Replica } from "../replica-fixture.ts";
import { EXPIRE_AFTER_MS, memberOf } from "./resolver-fixture.ts";
import { SHARED_TIER, xdsPercents } from "./return-fixture.ts";

const ready = (count: number) => "r".repeat(count);
const failed = (count: number) => "f".repeat(count);
/** Pods at addresses that no earlier step has used. */
const starting = (count: number) => "-".repeat(30) + failed(count);
const SIX = ready(6);

/** Sets the pods of the first clusters, waits for that many seconds, or does something else, such as a restart. */
type Step = string | readonly string[] | number | ((service: Replica) => unknown);

interface History {
  readonly name: string;
  readonly start: readonly string[];
  readonly rules?: Partial<FailoverRules>;
  readonly setting?: Partial<Pick<Replica, "isOutside" | "adminPods">>;
  /** Default: the addresses that kube-proxy uses. */
  readonly read?: (service: Replica) => string;
  /** The traffic is compared after each step that has a result. */
  readonly steps: readonly (readonly [Step, string?])[];
}

const restart = (service: Replica) => service.restart();

function setMembers(
  service: Replica,
  west: "connected" | "unreachable",
  rttsMs: readonly number[] = [],
): void {
  const [toWest, toNorth] = rttsMs.map((rttMs) => ({ rttMs }));
  const members = [
    memberOf(EAST, "connected", 0),
    { ...memberOf(WEST, west, service.clock.wall()), ...toWest },
    { ...memberOf(NORTH, "connected", 0), ...toNorth },
  ];
  service.resolver.membersChanged(members, false);
}

const HISTORIES: readonly History[] = [
  {
    name: "rollouts of one pod, of eight with the default surge, and of six at once move nothing",
    start: ["r", SIX],
    steps: [
      ["rf", "1 + 0"],
      ["tr", "1 + 0"],
      [ready(8)],
      [75],
      [`tt${ready(6)}ffff`, "6 + 0"],
      [`tttttt${ready(6)}ffff`, "6 + 0"],
      [`--------${ready(6)}`],
      [75],
      [`--------${ready(6)}${failed(6)}`, "6 + 0"],
    ],
  },
  {
    name: "a scale-up from 4 to 12 moves nothing",
    start: [ready(4), SIX],
    steps: [
      [ready(4) + failed(8), "4 + 0"],
      [300, "4 + 0"],
      [ready(5) + failed(7), "5 + 0"],
    ],
  },
  {
    name: "two rollouts in a row, and an autoscaler that goes from 20 to 4 and 8, move nothing",
    start: [ready(20), ready(20)],
    steps: [
      [ready(20) + failed(20), "20 + 0"],
      [ready(40)],
      [15],
      ["-".repeat(20) + ready(20), "20 + 0"],
      [failed(20) + ready(20), "20 + 0"],
      [ready(20), "20 + 0"],
      [ready(4), "4 + 0"],
      [ready(4) + failed(4), "4 + 0"],
      [120, "4 + 0"],
      [ready(8), "8 + 0"],
    ],
  },
  {
    name: "a Recreate five minutes after a scale-down returns to the new size",
    start: [ready(20), ready(20)],
    steps: [[ready(4)], [300], ["", "0 + 20"], [starting(4)], [ready(4), "4 + 0"]],
  },
  {
    name: "a database whose standbys are never ready gets all traffic after returnSeconds",
    start: ["", SIX],
    steps: [["fff"], ["rff", "1 + 1"], [590, "1 + 1"], [10, "1 + 0"], [3_600, "1 + 0"]],
  },
  {
    name: "a release that is never ready moves traffic only as the old pods are deleted",
    start: [SIX, SIX],
    steps: [
      [SIX + failed(6), "6 + 0"],
      [`rrr---${failed(6)}`, "3 + 1"],
      [`r-----${failed(6)}`, "1 + 3"],
      [3_600, "1 + 3"],
    ],
  },
  {
    name: "a scale-down moves no port, although another port is below minReady",
    start: [ready(20), ready(20)],
    rules: { minReady: 2 },
    setting: { adminPods: 1 },
    steps: [
      [SIX, "6 + 0"],
      [120, "6 + 0"],
    ],
  },
  {
    name: "outside clients stay in a cluster that scales down while only our path to it is broken",
    start: [SIX, ready(10)],
    rules: { tiers: [{ kind: "clusters", clusters: [WEST] }] },
    setting: { isOutside: true },
    read: ({ cart }) => cart!.outside!.clusters.map(({ addresses }) => addresses.length).join(" + "),
    steps: [
      [(service) => Object.assign(service, { pathEvidence: "unresponsive" }).members("connected", 0)],
      [[SIX, ready(3)], "0 + 3"],
      [3_600, "0 + 3"],
    ],
  },
  {
    name: "the size survives evictions one by one, and a restart",
    start: [SIX, SIX],
    steps: [
      ...[5, 4, 3].flatMap((count) => [[ready(count)], [30]] as const),
      [restart],
      ...[2, 1, 0].flatMap((count) => [[30], [ready(count)]] as const),
      [restart],
      ["r", "1 + 5!"],
    ],
  },
  {
    name: "with tiers by round trip, the size survives a restart during the outage",
    start: ["x", SIX, SIX],
    rules: { tiers: [] },
    steps: [
      [(service) => setMembers(service, "connected", [8, 80])],
      [["x", ""], "0 + 0 + 6"],
      [restart],
      [(service) => setMembers(service, "connected", [8, 80])],
      [["x", "r"], "0 + 1 + 5!"],
    ],
  },
  {
    name: "the survivors of a tier keep their share when its dead cluster expires, and then get more with a warning",
    start: [ready(3), ready(9), SIX],
    rules: { tiers: SHARED_TIER },
    read: xdsPercents,
    steps: [
      [(service) => setMembers(service, "unreachable"), "east 35, north 65"],
      [EXPIRE_AFTER_MS / 1_000, "east 35, north 65!"],
      [480, "east 60, north 40!"],
      [120, "east 100!"],
      [600, "east 100"],
    ],
  },
  {
    name: "the size survives a new export of the standby",
    start: [SIX, SIX],
    steps: [[""], [["", "x"]], [["", SIX]], ["r", "1 + 5!"]],
  },
  {
    name: "a small standby gets no more for each pod than the returning tier, and an idle tier stays idle",
    start: [ready(30), ready(2), SIX],
    read: xdsPercents,
    steps: [[""], [ready(15), "east 88, west 12"], [ready(15) + failed(15), "east 88, west 12"]],
  },
  {
    name: "a returning tier with different weights is in use",
    start: [SIX, SIX, SIX],
    rules: { tiers: SHARED_TIER, weights: [{ cluster: WEST, weight: 10 }] },
    steps: [[["", ""]], [[ready(3), ready(3)], "3 + 0 + 4"]],
  },
  {
    name: "no standby is used if one cluster of a tier is scaled to zero",
    start: [SIX, SIX, SIX],
    rules: { tiers: SHARED_TIER },
    steps: [
      [[SIX, ""], "6 + 0 + 0"],
      [120, "6 + 0 + 0"],
    ],
  },
  {
    name: "without a history, all present pods count for as long as they exist",
    start: ["rfffff", SIX],
    steps: [
      [0, "1 + 3"],
      [7_200, "1 + 3"],
    ],
  },
  {
    name: "an edit of the policy ends a return",
    start: [SIX, SIX],
    steps: [[""], ["r", "1 + 5!"], [(service) => service.usePolicy({ overprovisioning: 1.5 }), "1 + 0"]],
  },
  {
    name: "the size of a returning tier includes a cluster that is still empty",
    start: [ready(3), ready(3), SIX],
    rules: { tiers: SHARED_TIER },
    steps: [[["", ""]], [ready(3), "3 + 0 + 3"]],
  },
  {
    name: "a return ends on time although the clock is set back",
    start: [SIX, SIX],
    steps: [
      [""],
      ["r"],
      [300, "1 + 3!"],
      [(service) => service.clock.jump(-3_600_000)],
      [290, "1 + 1!"],
      [10, "1 + 0!"],
    ],
  },
  {
    name: "the first pod of a first deployment gets only its share",
    start: ["", SIX],
    read: xdsPercents,
    steps: [[failed(20)], [`r${failed(19)}`, "east 7, west 93"], [ready(15) + failed(5), "east 100"]],
  },
];

async function play({ start, rules, setting, read, steps }: History): Promise<void> {
  let service = await Object.assign(new Replica(), setting).start(start, rules);
  for (const [at, [step, wanted]] of steps.entries()) {
    if (typeof step === "number") await service.wait(step);
    else if (typeof step !== "function") await service.setPods(...[step].flat());
    else {
      const result = await step(service);
      if (result instanceof Replica) service = result;
    }
    const inUse = await service.wait(0);
    const warning = service.condition.startsWith("ReturnToFewPods") ? "!" : "";
    if (wanted !== undefined) assert.equal((read?.(service) ?? inUse) + warning, wanted, `step ${at + 1}`);
  }
}

for (const history of HISTORIES) test(history.name, () => play(history));
