import { type Forecast, listChanges } from "../../resolve/forecast/forecast.ts";
import { HIGH_LOAD_FACTOR, loadText } from "../../resolve/forecast/load.ts";
import { usageError } from "../../setup/usage-error.ts";
import type { Answer, Session } from "../common/session.ts";
import { MARKS, shorten } from "../common/text.ts";
import { isInteractive } from "../output.ts";

export const LOAD_OPTIONS = { "max-load": { type: "string" }, yes: { type: "boolean" } } as const;

export const LOAD_HELP = `  --max-load FACTOR        change nothing if the load on each pod of a service would grow by more, also with --force
  --yes                    do not ask on a terminal if that factor is above ${HIGH_LOAD_FACTOR}`;

interface LoadLimit {
  readonly maxLoad: number | undefined;
  /** Whether a user at a terminal is asked. A limit replaces the question. */
  readonly asks: boolean;
  readonly question: string;
  /** Names the pods that would get the load. */
  readonly pods?: string;
}

export function parseMaxLoad(text: string | undefined): number | undefined {
  if (text === undefined) return undefined;
  if (/^\d+(\.\d+)?$/.test(text) && Number(text) >= 1) return Number(text);
  throw usageError(`--max-load must be a factor of at least 1, such as 2.5: got ${JSON.stringify(text)}`);
}

/**
 * Warns of services whose pods would get much more load. Without a terminal and a limit, the change goes on, so that scripts keep working.
 * @returns why the change must not be made, or undefined
 */
export async function whyTooMuchLoad(
  session: Session,
  forecasts: readonly Answer<{ readonly forecast: Forecast }>[],
  { maxLoad, asks, question, pods = "remaining pods" }: LoadLimit,
): Promise<string | undefined> {
  const changes = forecasts.flatMap((each) => (each.error === undefined ? listChanges(each.forecast) : []));
  const above = (limit: number) => changes.filter(({ load }) => (load?.factor ?? 0) > limit);
  const high = above(Math.min(HIGH_LOAD_FACTOR, maxLoad ?? HIGH_LOAD_FACTOR));
  const warnings = new Set(high.map(({ name, load }) => `${MARKS.warning} ${name}: ${loadText(load!)}`));
  if (warnings.size > 0)
    session.output.progress(
      ...shorten([...warnings], session.output.isWide),
      `Scale up the ${pods} first, unless they can take this load.`,
      "",
    );
  if (maxLoad === undefined) {
    const isDeclined = high.length > 0 && asks && isInteractive() && !(await session.confirm(question));
    return isDeclined ? "you declined" : undefined;
  }
  if (above(maxLoad).length > 0) return `the load would exceed --max-load ${maxLoad}`;
  const unknown = forecasts.map(whyLoadIsUnknown).find((why) => why !== undefined);
  return unknown && `--max-load cannot be checked, because ${unknown}`;
}

function whyLoadIsUnknown(answer: Answer<{ readonly forecast: Forecast }>): string | undefined {
  if (answer.error !== undefined) return `${answer.context} has made no forecast`;
  const change = listChanges(answer.forecast).find(({ load }) => load === undefined);
  return change && `the daemon in ${answer.context} reports no load for ${change.name}`;
}
