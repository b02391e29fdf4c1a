import { ALL_SERVICES } from "./services.ts";
import { CONTROL, type Loss } from "./shop.ts";

/** What the clients of one shop got during one failure or harmless change. */
export interface Result {
  readonly name: string;
  /** Undefined for a harmless change. */
  readonly limitSeconds?: number;
  readonly sinceMs: number;
  /** The services that were judged. */
  readonly services: readonly string[];
  losses: readonly Loss[];
  /** Time from the failure until `status` named it. */
  reportedMs?: number;
  /** Time from the repair until the slices were as before. */
  returnedMs?: number;
  hasFailed?: boolean;
}

export function seconds(ms: number | undefined): string {
  return ms === undefined ? "" : (ms / 1_000).toFixed(1);
}

/** The losses that connection tracking does not explain. */
export function causedByCauseway(losses: readonly Loss[]): readonly Loss[] {
  return losses.filter(({ staleEntry, target }) => staleEntry === undefined && target !== CONTROL);
}

/** Time from the start of the failure to the start of the last connection that Causeway lost, if any. */
export function lastLostMs({ losses, sinceMs }: Result, service?: string): number | undefined {
  const own = causedByCauseway(losses).filter(({ target }) => service === undefined || target === service);
  return own.length === 0 ? undefined : Math.max(...own.map(({ atMs }) => atMs - sinceMs));
}

/** One line for each connection that an older entry of connection tracking has led to a withdrawn endpoint. */
export function staleEntryLines({ losses, sinceMs }: Result): readonly string[] {
  return losses.flatMap(({ target, atMs, sourcePort, staleEntry }) =>
    staleEntry === undefined
      ? []
      : `${target}, after ${seconds(atMs - sinceMs)} s: source port ${sourcePort} had an entry ${staleEntry.state} for ` +
        `${staleEntry.endpoint} since ${seconds(atMs - staleEntry.existedAtMs)} s or more`,
  );
}

/** A result in one line. */
export function summaryOf(result: Result): string {
  const lost = causedByCauseway(result.losses).length;
  const parts = [
    lost === 0 ? "nothing lost" : `${lost} lost, the last after ${seconds(lastLostMs(result))} s`,
    ...(result.returnedMs === undefined ? [] : [`back ${seconds(result.returnedMs)} s after the repair`]),
  ];
  return `${result.name}: ${parts.join("; ")}`;
}

const LEGEND = `Times are in seconds. For each service: from the failure to the last lost connection, or "-" if it lost none.
lost: connections that Causeway sent to a failed endpoint. conntrack: those that an older entry of connection tracking sent to a
withdrawn one. control: those lost without Causeway. status: until it named the failure. back: from the repair until traffic returned.`;

export function formatTable(results: readonly Result[]): string {
  const names = ALL_SERVICES.map(({ name }) => name);
  const head = ["", "limit", ...names, "lost", "conntrack", "control", "status", "back", ""];
  const rows = results.map((result) => [
    result.hasFailed ? "FAILED" : "ok",
    String(result.limitSeconds ?? ""),
    ...names.map((name) => (result.services.includes(name) ? seconds(lastLostMs(result, name)) || "-" : "")),
    String(causedByCauseway(result.losses).length),
    String(result.losses.filter(({ staleEntry }) => staleEntry).length),
    String(result.losses.filter(({ target }) => target === CONTROL).length),
    seconds(result.reportedMs),
    seconds(result.returnedMs),
    result.name,
  ]);
  const widths = head.map((title, at) => (at === 0 ? "FAILED" : title).length);
  const lines = [head, ...rows].map((row) => row.map((cell, at) => cell.padStart(widths[at]!)).join("  "));
  return `${lines.join("\n")}\n\n${LEGEND}`;
}
