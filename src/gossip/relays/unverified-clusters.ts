import type { HeadMark } from "../../model/member.ts";
import type { ClusterId } from "../../model/names.ts";
import type { Session } from "../session/session.ts";

interface UnverifiedCluster {
  readonly mentionedBy: Session;
  readonly mark?: HeadMark;
}

/**
 * Clusters that peers have mentioned, and that have not proved yet that they are alive. When the list is full, an entry of the
 * peer that has mentioned the most clusters is removed. A peer that invents clusters therefore cannot displace the entries of
 * other peers.
 */
export class UnverifiedClusters {
  readonly #maxCount: number;
  readonly #clusters = new Map<ClusterId, UnverifiedCluster>();
  readonly #counts = new Map<Session, number>();

  constructor(maxCount: number) {
    this.#maxCount = maxCount;
  }

  get all(): readonly (readonly [ClusterId, UnverifiedCluster])[] {
    return [...this.#clusters];
  }

  get(cluster: ClusterId): UnverifiedCluster | undefined {
    return this.#clusters.get(cluster);
  }

  has(cluster: ClusterId): boolean {
    return this.#clusters.has(cluster);
  }

  /** @returns false if there is no room for the cluster */
  add(cluster: ClusterId, entry: UnverifiedCluster): boolean {
    this.delete(cluster);
    if (this.#clusters.size >= this.#maxCount && !this.#makeRoomFor(entry.mentionedBy)) return false;
    this.#clusters.set(cluster, entry);
    this.#counts.set(entry.mentionedBy, this.#countOf(entry.mentionedBy) + 1);
    return true;
  }

  delete(cluster: ClusterId): void {
    const entry = this.#clusters.get(cluster);
    if (entry === undefined) return;
    this.#clusters.delete(cluster);
    const count = this.#countOf(entry.mentionedBy) - 1;
    if (count > 0) this.#counts.set(entry.mentionedBy, count);
    else this.#counts.delete(entry.mentionedBy);
  }

  sessionEnded(session: Session): void {
    for (const [cluster, { mentionedBy }] of this.#clusters)
      if (mentionedBy === session) this.delete(cluster);
  }

  #makeRoomFor(session: Session): boolean {
    const [busiest, count] = [...this.#counts].reduce((a, b) => (b[1] > a[1] ? b : a));
    if (count <= this.#countOf(session) + 1) return false;
    const first = [...this.#clusters].find(([, { mentionedBy }]) => mentionedBy === busiest);
    if (first === undefined) return false;
    this.delete(first[0]);
    return true;
  }

  #countOf(session: Session): number {
    return this.#counts.get(session) ?? 0;
  }
}
