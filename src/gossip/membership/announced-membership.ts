import type { MemberRecord, PeerState, RestoredMember } from "../../model/member.ts";

/** What a peer announced about itself, and whether that means that it has left the clusterset. */
export class AnnouncedMembership {
  readonly #hadLeft: boolean;
  #record: MemberRecord | undefined;
  #leavingSinceMs: number | undefined;

  constructor(restored: RestoredMember | undefined) {
    this.#hadLeft = restored?.verdict === "left";
  }

  get record(): MemberRecord | undefined {
    return this.#record;
  }

  setRecord(record: MemberRecord, nowMs: number): void {
    this.#record = record;
    if (record.state === "alive") this.#leavingSinceMs = undefined;
    else this.#leavingSinceMs ??= nowMs;
  }

  /** Whether the peer announced `left`, or announced `leaving` and is unreachable after its drain time. */
  hasLeft(detected: PeerState, nowMs: number): boolean {
    if (this.#record === undefined) return this.#hadLeft;
    const { state, drainSeconds } = this.#record;
    const hasDrained = state === "leaving" && nowMs - (this.#leavingSinceMs ?? nowMs) >= drainSeconds * 1_000;
    return state === "left" || (detected === "unreachable" && hasDrained);
  }
}
