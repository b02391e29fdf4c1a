import { isReachable } from "../../model/member.ts";
import type { Peer } from "./peer.ts";

/** Whether this cluster is probably cut off: it reaches at most half of all members, counting itself. */
export function isIsolated(peers: Iterable<Peer>): boolean {
  const active = [...peers].filter((peer) => peer.isActive);
  const reachable = active.filter(({ state }) => isReachable(state)).length + 1;
  return 2 * reachable <= active.length + 1;
}
