import type { Hello } from "../../wire/frames.ts";
import type { Self } from "../membership/own-member.ts";
import type { Session } from "../session/session.ts";

/**
 * Chooses which of two sessions with the same replica to close. Both sides choose the same one.
 * The old session (`other`) is closed, unless it is alive and preferred, and the new `session` is not preferred.
 * A session is preferred if the side with the smaller cluster id dialed it. Within one cluster, the smaller replica id decides.
 * If the new session replaces a working one whose certificate expires sooner, both stay until `SessionReplacer` ends the old one.
 */
export function duplicateToClose(
  self: Self,
  session: Session,
  { cluster, replica }: Hello,
  sessions: readonly Session[],
  nowMs: number,
): Session | undefined {
  const other = sessions.findLast((each) => each !== session && each.hello?.replica === replica);
  if (other === undefined) return undefined;
  const { lastFrameMs, silentAtMs } = other;
  const isAlive = nowMs - lastFrameMs < (silentAtMs - lastFrameMs) / 2;
  const isReplacement = session.isDialed === other.isDialed && session.notAfterMs > other.notAfterMs;
  if (isAlive && other.isWorking && isReplacement) return undefined;
  const isSelfSmaller = self.cluster === cluster ? self.replica < replica : self.cluster < cluster;
  const isPreferred = ({ isDialed }: Session): boolean => isDialed === isSelfSmaller;
  return isAlive && isPreferred(other) && !isPreferred(session) ? session : other;
}
