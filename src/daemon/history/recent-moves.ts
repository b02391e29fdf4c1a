import { MAX_DETECTION_MS } from "../../history/unwritten-moves.ts";
import type { ImportedService } from "../../model/imported-service.ts";
import type { ServiceName } from "../../model/names.ts";

/** The last moves, which a problem with writes may have prevented although it is detected later. All times are wall clock. */
export class RecentMoves {
  /** The oldest first. */
  readonly #moves = new Map<ServiceName, { readonly after: ImportedService; readonly atMs: number }>();

  add(after: ImportedService, atMs: number): void {
    this.#moves.delete(after.service);
    this.#moves.set(after.service, { after, atMs });
  }

  forgetOld(nowMs: number): void {
    for (const [service, { atMs }] of this.#moves)
      if (nowMs - atMs > MAX_DETECTION_MS) this.#moves.delete(service);
  }

  /**
   * @param service undefined for all services
   * @returns the time of the oldest move that is not written; undefined if all are
   */
  findUnwritten(
    service: ServiceName | undefined,
    isWritten: (imported: ImportedService) => boolean,
  ): number | undefined {
    const moves = service === undefined ? [...this.#moves.values()] : [this.#moves.get(service)];
    return moves.find((move) => move !== undefined && !isWritten(move.after))?.atMs;
  }
}
