import type { HeadMark } from "../model/member.ts";
import { compareVersions } from "../model/record.ts";
import type { Head } from "../wire/heads.ts";
import type { LogState } from "./log-state.ts";

/** How a received head compares with the newest accepted head of the same origin cluster. */
export type HeadOrder =
  | "newer"
  /** The same version and content, signed again with a higher beacon counter. This proves that the origin is alive. */
  | "beacon"
  | "same"
  | "older"
  /** The same version with different content: the origin has signed both. */
  | "equivocation"
  /** The same epoch with a different nonce: the origin has started this epoch twice, and must claim a later epoch. */
  | "nonceConflict";

/** @param floor the version of the newest head that was accepted before this process started; used if `state` is undefined */
export function orderOf(head: Head, state: LogState | undefined, floor: HeadMark | undefined): HeadOrder {
  const known = state?.head.head.mark ?? floor;
  if (known === undefined) return "newer";
  const { mark } = head;
  if (mark.epoch === known.epoch && mark.nonce !== known.nonce) return "nonceConflict";
  const order = compareVersions(mark, known);
  if (order !== 0) return order > 0 ? "newer" : "older";
  if (state === undefined) return mark.beacon >= known.beacon ? "newer" : "older";
  if (head.root !== state.head.head.root) return "equivocation";
  if (mark.beacon === known.beacon) return "same";
  return mark.beacon > known.beacon ? "beacon" : "older";
}
