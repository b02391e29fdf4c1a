import { type Logger, pino } from "pino";
import { escapeText } from "../../text/printable.ts";

export interface LogOptions {
  readonly level: string;
  /** `auto`: readable in a terminal, JSON otherwise. */
  readonly format: "auto" | "json" | "pretty";
}

/** Writes to standard output, synchronously: no line is lost when the process ends right after it. */
export async function createLogger({ level, format }: LogOptions): Promise<Logger> {
  const isPretty = format === "pretty" || (format === "auto" && process.stdout.isTTY);
  const options = {
    level,
    base: null,
    timestamp: pino.stdTimeFunctions.isoTime,
    hooks: { streamWrite: escapeLine },
  };
  if (!isPretty) {
    const formatters = { level: (level: string) => ({ level }) }; // `"level":"info"` instead of pino's number.
    return pino({ ...options, formatters }, pino.destination({ dest: 1, sync: true }));
  }
  const { default: pretty } = await import("pino-pretty"); // Not needed in a cluster, where it would delay the start.
  const stream = pretty({
    colorize: process.stdout.isTTY,
    translateTime: "HH:MM:ss.l",
    singleLine: true,
    sync: true,
  });
  return pino(options, stream);
}

/** Escapes what JSON leaves raw. The escape sequences become part of the values, so they survive tools that parse and print the line. */
function escapeLine(json: string): string {
  return json.replace(/[^\n -~]+/g, (text) => JSON.stringify(escapeText(text)).slice(1, -1));
}
