import type { HeadMark } from "../../model/member.ts";
import type { ClusterId } from "../../model/names.ts";
import { compareMarks } from "../../store/log-state.ts";
import type { Head } from "../../wire/heads.ts";

/** Remembers since when each log has been signed with its present certificate, so that a relay need not send that again. */
export class SignerHistory {
  /** For each origin: the first stored head with the present epoch and certificate. */
  readonly #firstHeads = new Map<ClusterId, Pick<Head, "leafSha256" | "mark">>();

  headStored(head: Head): void {
    const { cluster, leafSha256, mark } = head;
    if (!this.isSignedAlike(head, mark)) this.#firstHeads.set(cluster, { leafSha256, mark });
  }

  /** Whether the head at `earlier` is known to have the same certificate as this head. */
  isSignedAlike({ cluster, leafSha256 }: Head, earlier: HeadMark): boolean {
    const first = this.#firstHeads.get(cluster);
    if (first === undefined || first.leafSha256 !== leafSha256) return false;
    const isSameEpoch = first.mark.epoch === earlier.epoch && first.mark.nonce === earlier.nonce;
    return isSameEpoch && compareMarks(earlier, first.mark) >= 0;
  }

  forget(origin: ClusterId): void {
    this.#firstHeads.delete(origin);
  }
}
