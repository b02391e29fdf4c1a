import { CRD_REMOVAL_GRACE_MS } from "../../model/limits.ts";
import type { Clock } from "../../runtime/clock.ts";
import type { CrdState, Crds } from "../informer/crds.ts";
import type { AnyInformer } from "../informer/informers.ts";
import type { InformerState } from "../informer/lister.ts";

/**
 * Why an object is gone. Deleting a CRD deletes all objects of its kind, by accident or during an upgrade. So an object that is
 * older than the present CRD was deleted together with the former CRD.
 * - `deleted`: a client deleted the object.
 * - `kindGone`: the CRD does not exist, or is being deleted.
 * - `kindReplaced`: the CRD was deleted and created again.
 */
type RemovalCause = "deleted" | "kindGone" | "kindReplaced";

/**
 * @param crd state of the CRD, read after the object was gone
 * @param createdAtMs creation time of the object
 */
export function removalCause(crd: CrdState, informer: InformerState, createdAtMs: number): RemovalCause {
  if (crd.kind === "missing" || informer !== "synced") return "kindGone";
  return createdAtMs >= crd.createdAtMs ? "deleted" : "kindReplaced";
}

/** Whether an object that is gone stays in effect. */
export type RemovalResult =
  | { readonly kind: "deleted" }
  /** The CRD exists again, and the grace period has ended before the object was applied again. */
  | { readonly kind: "lapsed" }
  | Retained;

/** The object was deleted with its CRD, and stays in effect for now. */
export interface Retained {
  readonly kind: "retained";
  /** Delay until the next check. */
  readonly afterMs: number;
  /** End of the grace period, wall clock. Absent while there is no CRD. */
  readonly endsAtMs?: number;
}

/** Interval of checks while there is no CRD. An event about the CRD causes an earlier check. */
export const CHECK_MS = 10_000;

/**
 * Keeps objects in effect that were deleted with their CRD. They stay in effect until {@link CRD_REMOVAL_GRACE_MS} after the CRD
 * is installed again, which gives an administrator time to apply them again.
 */
export class RemovalGuard {
  readonly #crds: Pick<Crds, "readState">;
  readonly #informer: Pick<AnyInformer, "kind" | "state">;
  readonly #clock: Clock;
  /** The CRD that replaced the deleted one. `sinceMs` is the start of the grace period (monotonic). */
  #newCrd: { readonly uid: string; readonly sinceMs: number } | undefined;

  constructor(crds: Pick<Crds, "readState">, informer: Pick<AnyInformer, "kind" | "state">, clock: Clock) {
    this.#crds = crds;
    this.#informer = informer;
    this.#clock = clock;
  }

  /**
   * @param createdAtMs creation time of the object that is gone
   * @throws DaemonError if the CRD cannot be read
   */
  async check(createdAtMs: number): Promise<RemovalResult> {
    const crd = await this.#crds.readState(this.#informer.kind);
    const cause = removalCause(crd, this.#informer.state, createdAtMs);
    if (cause === "deleted") return { kind: "deleted" };
    if (crd.kind === "missing" || cause === "kindGone") {
      this.#newCrd = undefined;
      return { kind: "retained", afterMs: CHECK_MS };
    }
    const nowMs = this.#clock.now();
    if (this.#newCrd?.uid !== crd.uid) this.#newCrd = { uid: crd.uid, sinceMs: nowMs };
    const leftMs = this.#newCrd.sinceMs + CRD_REMOVAL_GRACE_MS - nowMs;
    if (leftMs <= 0) return { kind: "lapsed" };
    return { kind: "retained", afterMs: leftMs, endsAtMs: this.#clock.wall() + leftMs };
  }
}
