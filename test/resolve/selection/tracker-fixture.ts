import type { MemberPolicy, MemberView, PeerState } from "../../../src/model/member.ts";
import type { ClusterId } from "../../../src/model/names.ts";
import { EAST, NOW_MS, WEST } from "../builders.ts";

export const NO_POLICY: MemberPolicy = { pinned: false, revoked: false };

export function member(cluster: ClusterId, verdict: PeerState, more: Partial<MemberView> = {}): MemberView {
  const numbers = { lagMs: 0, services: 0, endpoints: 0, records: 0, refusals: new Map<string, number>() };
  return {
    cluster,
    self: cluster === EAST,
    verdict,
    sinceMs: NOW_MS,
    cause: "",
    addresses: [],
    ...numbers,
    ...more,
  };
}

export const RESTORED_WEST = {
  cluster: WEST,
  verdict: "unreachable",
  sinceMs: NOW_MS,
  region: "",
  zone: "",
  network: "b",
} as const;
