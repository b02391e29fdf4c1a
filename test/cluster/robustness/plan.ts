import type { Random } from "../../../src/runtime/random.ts";
import { between, pick, seededRandom } from "../../sim/world/random.ts";
import { HarnessError } from "../errors.ts";

interface Traits {
  /** A cluster gets this fault only after its upgrade, so that a violation is one of today's code. */
  readonly isHalfFailure?: true;
  /** A cluster has at most one of these faults, because a restore would bring back or end another. */
  readonly isExclusive?: true;
  readonly needsSecondServer?: true;
  /** The clusters in which a replica loses its paths to pods. */
  readonly cuts?: "its cluster" | "all clusters";
}

const SICK_SERVER = { isHalfFailure: true, isExclusive: true, needsSecondServer: true } as const;

/**
 * `faults.ts` stages these. No fault cuts only a leader's paths to other clusters' pods, and leaves it its follower: that moves
 * traffic, and is a known limit.
 */
const TRAITS = {
  kill: {},
  "kill-both": {},
  terminate: {},
  pause: {},
  upgrade: {},
  "delete-lease": {},
  "stale-takeover": { isHalfFailure: true },
  "restart-api": {},
  "pause-api": {},
  "throttle-api": { isExclusive: true },
  "pause-etcd": {},
  "compact-etcd": {},
  restore: { isHalfFailure: true, isExclusive: true },
  "unseen-restore": { isHalfFailure: true, isExclusive: true },
  "sick-watches": SICK_SERVER,
  "sick-writes": SICK_SERVER,
  "sick-backend": SICK_SERVER,
  "slow-api": { isHalfFailure: true },
  "reset-connections": {},
  "stall-connections": { isHalfFailure: true },
  "delay-connections": { isHalfFailure: true },
  "drop-requests": {},
  "drop-responses": {},
  "drop-gossip": {},
  "drop-dials": {},
  "split-replicas": {},
  "cut-off": { isHalfFailure: true, cuts: "its cluster" },
  partition: { cuts: "all clusters" },
} as const satisfies Record<string, Traits>;

export type FaultKind = keyof typeof TRAITS;
export const FAULT_KINDS = Object.keys(TRAITS) as readonly FaultKind[];
const CLUSTERS = ["east", "west", "north"];
const ROLES = ["leader", "follower"] as const;

export interface Fault {
  readonly atSeconds: number;
  readonly seconds: number;
  readonly kind: FaultKind;
  readonly cluster: string;
  /** If the fault concerns one replica: its role when the fault begins. */
  readonly role: (typeof ROLES)[number];
}

export interface Plan {
  /** Also determines the changes of the services, and the details of each fault. */
  readonly seed: number;
  readonly clusters: readonly string[];
  readonly faults: readonly Fault[];
}

/** Consecutive seeds take their long fault from this list in turn. */
const LONG_FAULTS: readonly (readonly [FaultKind, Fault["role"]])[] = [
  ["slow-api", "leader"],
  ["stale-takeover", "leader"],
  ["unseen-restore", "leader"],
  ["sick-watches", "leader"],
  ["sick-writes", "leader"],
  ["cut-off", "leader"],
  ["sick-backend", "leader"],
  ["drop-responses", "leader"],
  ["cut-off", "follower"],
  ["drop-gossip", "leader"],
  ["pause-etcd", "leader"],
  ["partition", "leader"],
];
const SHORT_FAULTS = FAULT_KINDS.filter((kind) => kind !== "upgrade" && !traitsOf(kind).needsSecondServer);
const SHORT_FAULT_COUNT = 10;
/** A long fault needs this time to be staged, and to outlast the judge's deadline. */
const LONG_SECONDS = 165;
/** The short faults begin within this time, if they follow the long one. */
const BURST_SECONDS = 35;
const UPGRADE_SECONDS = 20;

export function traitsOf(kind: FaultKind): Traits {
  return TRAITS[kind];
}

/**
 * Plans one long fault, and short ones. A short fault can end the harm of the long one, as a restart does. So in every second
 * round of the long faults, the short ones begin only after the judge's deadline.
 * @param seed from 1
 */
export function planSeed(seed: number, isUpgrade = false): Plan {
  const random = seededRandom(`robustness ${seed}`);
  const clusters = CLUSTERS.slice(0, seed % 7 === 0 ? 3 : 2);
  const cluster = pick(random, clusters);
  const [kind, role] = LONG_FAULTS[(seed - 1) % LONG_FAULTS.length]!;
  const isAloneFirst = !isUpgrade && Math.floor((seed - 1) / LONG_FAULTS.length) % 2 === 0;
  const seconds = isAloneFirst ? LONG_SECONDS + 15 : between(random, 125, 150);
  const long: Fault = { atSeconds: isUpgrade ? 3 * UPGRADE_SECONDS : 0, seconds, kind, cluster, role };
  const faults = [long, ...(isUpgrade ? planUpgrades(random, clusters, long) : [])];
  const [first, last] = isAloneFirst ? [LONG_SECONDS, LONG_SECONDS + BURST_SECONDS] : [0, endOf(long) - 15];
  const count = faults.length + SHORT_FAULT_COUNT;
  while (faults.length < count) {
    const fault: Fault = {
      atSeconds: between(random, first, last),
      seconds: between(random, 3, 30),
      kind: pick(random, SHORT_FAULTS),
      cluster: pick(random, [cluster, ...clusters]),
      role: pick(random, ["leader", ...ROLES] as const),
    };
    if (fits(fault, faults)) faults.push(fault);
  }
  return { seed, clusters, faults: faults.sort((one, other) => one.atSeconds - other.atSeconds) };
}

/** The cluster of the long fault is upgraded before that fault, and the others during it. */
function planUpgrades(random: Random, clusters: readonly string[], long: Fault): readonly Fault[] {
  return clusters.flatMap((cluster) => {
    const times =
      cluster === long.cluster
        ? [0, long.atSeconds - UPGRADE_SECONDS]
        : [long.atSeconds + between(random, 10, 60), endOf(long) - UPGRADE_SECONDS];
    return times.map(
      (atSeconds): Fault => ({
        atSeconds,
        seconds: UPGRADE_SECONDS,
        kind: "upgrade",
        cluster,
        role: pick(random, ROLES),
      }),
    );
  });
}

function fits(fault: Fault, planned: readonly Fault[]): boolean {
  const { isExclusive, isHalfFailure } = traitsOf(fault.kind);
  const others = planned.filter(({ cluster }) => cluster === fault.cluster);
  if (isExclusive && others.some(({ kind }) => traitsOf(kind).isExclusive)) return false;
  return !(
    isHalfFailure && others.some((other) => other.kind === "upgrade" && endOf(other) > fault.atSeconds)
  );
}

function endOf({ atSeconds, seconds }: Fault): number {
  return atSeconds + seconds;
}

export function formatFault({ atSeconds, seconds, kind, cluster, role }: Fault): string {
  return `at ${atSeconds} for ${seconds} ${kind} ${cluster} ${role}`;
}

export function formatPlan({ seed, clusters, faults }: Plan): string {
  return [`seed ${seed} clusters ${clusters.length}`, ...faults.map(formatFault)].join("\n");
}

/** Reads the output of {@link formatPlan}. @throws HarnessError */
export function parsePlan(text: string): Plan {
  const [head = "", ...lines] = text.trim().split(/\s*\n\s*/);
  const [, seed, count] = /^seed (\d+) clusters ([23])$/.exec(head) ?? [];
  if (seed === undefined) throw wrongPlan('The first line of a plan must be like "seed 1 clusters 2"', head);
  const clusters = CLUSTERS.slice(0, Number(count));
  const faults = lines.map((line): Fault => {
    const [, at, seconds, kind, cluster, role] = /^at (\d+) for (\d+) (\S+) (\S+) (\S+)$/.exec(line) ?? [];
    if (at === undefined) throw wrongPlan('A fault must be like "at 0 for 30 kill east leader"', line);
    return {
      atSeconds: Number(at),
      seconds: Number(seconds),
      kind: oneOf("kind", FAULT_KINDS, kind!),
      cluster: oneOf("cluster", clusters, cluster!),
      role: oneOf("role", ROLES, role!),
    };
  });
  return { seed: Number(seed), clusters, faults };
}

function oneOf<T extends string>(what: string, values: readonly T[], text: string): T {
  const value = values.find((each) => each === text);
  if (value === undefined) throw wrongPlan(`A fault's ${what} must be one of ${values.join(", ")}`, text);
  return value;
}

function wrongPlan(rule: string, text: string): HarnessError {
  return new HarnessError(`${rule}: got "${text}"`, { isUsageError: true });
}
