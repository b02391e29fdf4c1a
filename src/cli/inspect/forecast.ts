import { escapeStrings } from "../../model/safe-text.ts";
import { type Forecast, forecastText } from "../../resolve/what-if.ts";
import { type DaemonClient, parseResponse } from "../operate/daemon-client.ts";
import type { Health } from "../operate/health.ts";
import type { Session } from "../operate/session.ts";
import { MARKS, shorten } from "../operate/text.ts";

export interface ForecastReport {
  readonly health: Health;
  readonly forecast: Forecast;
}

/** Requests a forecast, and retries after status 503: a daemon calculates only one forecast at a time. */
export async function readForecast(
  session: Session,
  daemon: DaemonClient,
  without: readonly string[],
): Promise<ForecastReport> {
  const path = `/whatif?${without.map((loss) => `without=${encodeURIComponent(loss)}`).join("&")}`;
  const response = await session.poll(
    () => daemon.get(path),
    ({ status }) => status !== 503,
  );
  const forecast = parseResponse(response) as Forecast;
  return { health: healthOfForecast(forecast), forecast };
}

export function healthOfForecast({ nothing, lastResort }: Forecast): Health {
  if (nothing.length > 0) return "critical";
  return lastResort.length > 0 ? "warning" : "ok";
}

export function forecastLines(
  { context, health, forecast }: ForecastReport & { readonly context: string },
  isWide: boolean,
): readonly string[] {
  const [summary, ...services] = forecastText(escapeStrings(forecast)).trimEnd().split("\n");
  return [`${MARKS[health]} ${context}: ${summary}`, ...shorten(services, isWide).map((line) => `  ${line}`)];
}
