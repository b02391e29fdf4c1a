import { type Level, type Subject, subjectKey } from "../../history/entry.ts";
import type { ImportedService } from "../../model/imported-service.ts";
import type { ClusterId } from "../../model/names.ts";
import { type Cause, causesText, moveText } from "../../resolve/moves/causes.ts";
import { listLastingCauses } from "../../resolve/moves/cluster-causes.ts";
import { isDown, listDisplaced } from "../../resolve/moves/port-route.ts";
import { destinationText, type Shift } from "../../resolve/moves/traffic-shift.ts";
import { CONTINUES, type ObservedChange, type StoredFailovers } from "./stored-failovers.ts";

export type Move = Pick<Shift, "from" | "to" | "causes" | "port"> & { readonly isToNothing: boolean };

/** Traffic that failures keep from where it belongs. */
interface Failover {
  readonly subject: Subject;
  readonly port: string | undefined;
  readonly isToNothing: boolean;
  /**
   * The clusters that have failed, each with its cause if that is known. Others can lack traffic without a failure, for example
   * before their first deployment.
   */
  readonly failed: ReadonlyMap<ClusterId, Cause["kind"] | undefined>;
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
    const failed = new Map(continuing?.failed);
    for (const [cluster, next] of findSuccessors(failed, after)) failed.set(cluster, next?.kind);
    for (const { cluster, kind } of failures) if (cluster !== undefined) failed.set(cluster, kind);
    const isNew = failures.length > 0 || isToNothing || isDown(after, port);
    let level: Level = old === undefined ? "info" : "ok";
    if (isNew || continuing) {
      level = isToNothing ? "critical" : "warning";
      this.#failovers.set(subjectKey(subject), {
        subject,
        port: isNew ? port : old?.port,
        isToNothing,
        failed,
      });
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
      this.#continue(continuing, after, atMs);
      return;
    }
    this.#failovers.delete(subjectKey(subject));
    const causes = findCauses().filter(
      ({ cluster, meaning }) => meaning !== "failure" && (cluster === undefined || old.failed.has(cluster)),
    );
    this.#record({ ...subject, level: "ok", message: withCauses(OVER, causes), atMs });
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
    const failed: Failover["failed"] = new Map(
      stored
        .selectFailed(subject, imported?.clusters ?? [])
        .map(({ cluster }) => [
          cluster,
          stored.namesLoss(subject, cluster) ? "peerLost" : listLastingCauses(imported!, cluster)[0]?.kind,
        ]),
    );
    const isToNothing = destinationText(imported) === "nothing";
    const continuing =
      imported?.namespaceExists && keepDisplaced({ subject, port: undefined, isToNothing, failed }, imported);
    if (continuing) this.#continue(continuing, imported, atMs);
    else
      this.#record({
        ...subject,
        level: "unknown",
        message: `${OVER}, and the time of its end is unknown`,
        atMs,
      });
  }

  /** If a cause has ended and the traffic stays away, a new entry replaces the one that names that cause. */
  #continue(failover: Failover, imported: ImportedService, atMs: number): void {
    const { subject, isToNothing } = failover;
    const successors = findSuccessors(failover.failed, imported);
    const failed = new Map(failover.failed);
    for (const [cluster, next] of successors) failed.set(cluster, next?.kind);
    this.#failovers.set(subjectKey(subject), { ...failover, failed });
    if (successors.size === 0) return;
    const causes = [...failed].flatMap(
      ([cluster, kind]) => listLastingCauses(imported, cluster).find((each) => each.kind === kind) ?? [],
    );
    const message = withCauses("The failover continues", causes);
    this.#record({ ...subject, level: isToNothing ? "critical" : "warning", message, atMs });
  }
}

/** For each cluster whose cause has ended: the cause that applies now, if one is known. */
function findSuccessors(
  failed: Failover["failed"],
  imported: ImportedService,
): ReadonlyMap<ClusterId, Cause | undefined> {
  const successors = new Map<ClusterId, Cause | undefined>();
  for (const [cluster, kind] of failed) {
    const lasting = listLastingCauses(imported, cluster);
    const isUnchanged =
      kind === undefined ? lasting.length === 0 : lasting.some((each) => each.kind === kind);
    if (!isUnchanged) successors.set(cluster, lasting[0]);
  }
  return successors;
}

function withCauses(text: string, causes: readonly Cause[]): string {
  return causes.length === 0 ? text : `${text}: ${causesText(causes)}`;
}

/** @returns undefined if the failover is over */
function keepDisplaced(failover: Failover, imported: ImportedService): Failover | undefined {
  const { port } = failover;
  const displaced = listDisplaced(imported, port);
  const failed = new Map([...failover.failed].filter(([cluster]) => displaced.includes(cluster)));
  return failed.size > 0 || isDown(imported, port) ? { ...failover, failed } : undefined;
}
