import { readFileSync } from "node:fs";
import { parseArgs } from "node:util";
import { messageOf } from "../../../src/model/errors.ts";
import { LAST_RELEASE } from "../../released/released.ts";
import { HarnessError } from "../errors.ts";
import { type Plan, parsePlan, planSeed } from "./plan.ts";

export const HELP = `Usage: npm run test:robustness -- [options]

Plays overlapping faults on real API servers and daemons. A seed takes about five minutes.

  --seeds N              number of seeds (default: 1)
  --first-seed N         the first of them (default: 1)
  --plan FILE            plays a plan that a failed run has printed, instead of seeds; can be repeated
  --print                only prints the plans
  --jobs N               plans that run at the same time (default: 1)
  --release COMMIT       runs the daemon of this commit, or of the "last" release
  --upgrade              with --release: the seeds replace its daemons with today's, one by one
  --logs FOLDER          keeps the logs there, also those of plans that pass
`;

export interface Options {
  readonly plans: readonly Plan[];
  readonly isPrintOnly: boolean;
  readonly jobs: number;
  readonly release: string | undefined;
  readonly logs: string | undefined;
}

const FLAGS = {
  seeds: { type: "string", default: "1" },
  "first-seed": { type: "string", default: "1" },
  plan: { type: "string", multiple: true },
  print: { type: "boolean", default: false },
  jobs: { type: "string", default: "1" },
  release: { type: "string" },
  upgrade: { type: "boolean", default: false },
  logs: { type: "string" },
  help: { type: "boolean" },
} as const;

/** @returns undefined for `--help` @throws HarnessError */
export function readOptions(args: readonly string[]): Options | undefined {
  try {
    const { values } = parseArgs({ args, options: FLAGS });
    if (values.help) return undefined;
    const first = positive("first-seed", values["first-seed"]);
    const plans =
      values.plan?.map((file) => parsePlan(readFileSync(file, "utf8"))) ??
      Array.from({ length: positive("seeds", values.seeds) }, (_, at) =>
        planSeed(first + at, values.upgrade),
      );
    if (
      values.release === undefined &&
      plans.some(({ faults }) => faults.some(({ kind }) => kind === "upgrade"))
    )
      throw new Error("An upgrade needs --release COMMIT, the version to begin with");
    return {
      plans,
      isPrintOnly: values.print,
      jobs: positive("jobs", values.jobs),
      release: values.release === "last" ? LAST_RELEASE : values.release,
      logs: values.logs,
    };
  } catch (cause) {
    throw new HarnessError(messageOf(cause), { cause, isUsageError: true });
  }
}

function positive(flag: string, text: string): number {
  if (!/^[1-9]\d{0,5}$/.test(text))
    throw new Error(`--${flag} must be an integer from 1 to 999999: got "${text}"`);
  return Number(text);
}
