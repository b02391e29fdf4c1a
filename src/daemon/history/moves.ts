import { type Level, type Subject, subjectKey } from "../../history/entry.ts";
import type { ImportedService } from "../../model/imported-service.ts";
import type { ClusterId } from "../../model/names.ts";
import { type Cause, causesText, moveText } from "../../resolve/moves/causes.ts";
import { isDown, listDisplaced } from "../../resolve/moves/port-route.ts";
import type { Shift } from "../../resolve/moves/traffic-shift.ts";
import { CONTINUES, type ObservedChange, type StoredFailovers } from "./stored-failovers.ts";

export type Move = Pick<Shift, "from" | "to" | "causes" | "port"> & { readonly isToNothing: boolean };

/** Traffic that failures keep from where it belongs. */
interface Failover {
  readonly subject: Subject;
  readonly port: string | undefined;
  /** The clusters that have failed. Others can lack traffic without a failure, for example before their first deployment. */
  readonly failed: readonly ClusterId[];
}

const OVER = "The failover is over";

/** Words the moves of imports and attached Services, and decides whether each is a failure, its end, or a planned change. */
export class Moves {
  readonly #record: (change: ObservedChange) => void;
  /** By {@link subjectKey}. */
  readonly #failovers = new Map<string, Failover>();

  constructor(record: (change: ObservedChange) => void) {
    this.#record = record;
  }

  listFailedOver(): readonly Subject[] {
    return Array.from(this.#failovers.values(), ({ subject }) => subject);
  }

  isFailedOver(subject: Subject): boolean {
    return this.#failovers.has(subjectKey(subject));
  }

  moved(subject: Subject, move: Move, after: ImportedService, atMs: number): void {
    const { from, to, causes, port, isToNothing } = move;
    const old = this.#failovers.get(subjectKey(subject));
    const failures = causes.filter(({ meaning }) => meaning === "failure");
    const continuing = old && keepDisplaced(old, after);
    const failed = [
      ...new Set([...(continuing?.failed ?? []), ...failures.flatMap((each) => each.cluster ?? [])]),
    ];
    const isNew = failures.length > 0 || isToNothing || isDown(after, port);
    let level: Level = old === undefined ? "info" : "ok";
    if (isNew || continuing) {
      level = isToNothing ? "critical" : "warning";
      this.#failovers.set(subjectKey(subject), { subject, port: isNew ? port : old?.port, failed });
    } else this.#failovers.delete(subjectKey(subject));
    const note = continuing && !isNew ? CONTINUES : "";
    const message = moveText(from, to, causes) + note;
    const ids = level === "info" ? listDisplaced(after, port) : undefined;
    const displaced = ids && after.clusters.filter(({ cluster }) => ids.includes(cluster));
    this.#record({ ...subject, level, message, atMs, displaced });
  }

  /**
   * A failover can end without a move, for example if a person promotes the cluster that has taken over.
   * @param findCauses lists all that has changed
   */
  changed(subject: Subject, after: ImportedService, atMs: number, findCauses: () => readonly Cause[]): void {
    const old = this.#failovers.get(subjectKey(subject));
    if (old === undefined) return;
    const continuing = keepDisplaced(old, after);
    if (continuing) {
      this.#failovers.set(subjectKey(subject), continuing);
      return;
    }
    this.#failovers.delete(subjectKey(subject));
    const causes = findCauses().filter(
      ({ cluster, meaning }) =>
        meaning !== "failure" && (cluster === undefined || old.failed.includes(cluster)),
    );
    const message = causes.length === 0 ? OVER : `${OVER}: ${causesText(causes)}`;
    this.#record({ ...subject, level: "ok", message, atMs });
  }

  /** Records the end of an import or an attachment, which also ends its failover. */
  ended(
    subject: Subject,
    atMs: number,
    message = `No longer ${subject.attached ? "attached" : "imported"}`,
  ): void {
    this.#failovers.delete(subjectKey(subject));
    this.#record({ ...subject, level: "info", message, atMs });
  }

  /** Takes over a failover that another process has stored. If it is over, this process has not seen its end. */
  inherit(
    subject: Subject,
    stored: StoredFailovers,
    imported: ImportedService | undefined,
    atMs: number,
  ): void {
    if (this.isFailedOver(subject)) return;
    const failed = stored.selectFailed(subject, imported?.clusters ?? []).map(({ cluster }) => cluster);
    const continuing =
      imported?.namespaceExists && keepDisplaced({ subject, port: undefined, failed }, imported);
    if (continuing) this.#failovers.set(subjectKey(subject), continuing);
    else
      this.#record({
        ...subject,
        level: "unknown",
        message: `${OVER}, and the time of its end is unknown`,
        atMs,
      });
  }
}

/** @returns undefined if the failover is over */
function keepDisplaced(failover: Failover, imported: ImportedService): Failover | undefined {
  const { port } = failover;
  const displaced = listDisplaced(imported, port);
  const failed = failover.failed.filter((cluster) => displaced.includes(cluster));
  return failed.length > 0 || isDown(imported, port) ? { ...failover, failed } : undefined;
}
