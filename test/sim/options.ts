import { parseArgs } from "node:util";
import { FAULT_KINDS, type FaultKind } from "./faults/faults.ts";

/** Options of `npm run sim`. */
export interface SwarmOptions {
  readonly firstSeed: number;
  readonly seedCount: number;
  readonly clusterCount?: number;
  readonly centreCount?: number;
  readonly hasBrokenHubs?: boolean;
  readonly kinds: readonly FaultKind[];
  /** Indexes of the faults in the schedule that are applied. Default: all. */
  readonly only?: readonly number[];
  /** Folders of other copies of `src`. The clusters run this copy and those in turn. */
  readonly beside: readonly string[];
  readonly jobs: number;
}

export const HELP = `Simulates clustersets under a virtual clock, and checks the rules of the gossip protocol. A seed determines the faults of each run.

  npm run sim -- --seeds 1000              run seeds 1 to 1000
  npm run sim -- --seed 17                 run one seed, and print its faults and the hash of its trace

  --first-seed N     first seed to run                                 default 1
  --seeds N          number of seeds to run                            default 200
  --clusters N       clusters per run; more than 6 form an overlay     default 3 to 5, sometimes 2 or 8
  --centres N        1 or 2: each set is a star; 0: none is            default two of eleven seeds are stars
  --broken-hubs      each set has hubs that are mistyped or leave
  --faults A,B,…     kinds of faults to inject                         default all
  --only 3,7         with --seed: inject only the faults with these indexes, or "none"
  --beside FOLDER    run some clusters with this copy of src, to test that versions are compatible; repeat it for more versions
  --jobs N           number of threads                                 default 2

  Kinds of faults: ${FAULT_KINDS.join(", ")}
`;

const MAX_SEEDS = 100_000_000;

/**
 * @returns undefined if the options contain `--help`
 * @throws Error with the option, its value and the allowed values
 */
export function readOptions(args: readonly string[]): SwarmOptions | undefined {
  const text = { type: "string" } as const;
  const { values } = parseArgs({
    args: [...args],
    options: {
      seed: text,
      "first-seed": text,
      seeds: text,
      clusters: text,
      centres: text,
      "broken-hubs": { type: "boolean" },
      faults: text,
      only: text,
      beside: { ...text, multiple: true },
      jobs: text,
      help: { type: "boolean", short: "h" },
    },
  });
  if (values.help) return undefined;
  if (values.only !== undefined && values.seed === undefined)
    throw new Error("--only needs --seed, because each seed has its own faults");
  const { seed, clusters, centres, only, beside = [] } = values;
  return {
    firstSeed: integer("--first-seed", seed ?? values["first-seed"] ?? "1", 0, MAX_SEEDS),
    seedCount: seed === undefined ? integer("--seeds", values.seeds ?? "200", 1, MAX_SEEDS) : 1,
    ...(clusters !== undefined && { clusterCount: integer("--clusters", clusters, 2, 1_000) }),
    ...(centres !== undefined && { centreCount: integer("--centres", centres, 0, 2) }),
    ...(values["broken-hubs"] && { hasBrokenHubs: true }),
    kinds: kindsOf(values.faults),
    ...(only !== undefined && { only: indexes(only) }),
    beside,
    jobs: integer("--jobs", values.jobs ?? "2", 1, 64),
  };
}

export function integer(option: string, text: string, min: number, max: number): number {
  const value = Number(text);
  if (Number.isInteger(value) && value >= min && value <= max) return value;
  throw new Error(`${option} must be an integer from ${min} to ${max}: got "${text}"`);
}

function indexes(text: string): readonly number[] {
  return text === "none" ? [] : text.split(",").map((index) => integer("--only", index, 0, 1_000));
}

function kindsOf(text: string | undefined): readonly FaultKind[] {
  if (text === undefined) return FAULT_KINDS;
  return text.split(",").map((name) => {
    const kind = FAULT_KINDS.find((known) => known === name);
    if (kind === undefined)
      throw new Error(`--faults must be a list of ${FAULT_KINDS.join(", ")}: got "${name}"`);
    return kind;
  });
}
