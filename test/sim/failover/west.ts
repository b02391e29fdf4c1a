import type { MemberView, PeerState } from "../../../src/model/member.ts";
import { CHECK_PORT } from "../../health/network.ts";
import { memberView } from "../../kubernetes/world.ts";
import { EAST, WEST } from "../../resolve/builders.ts";
import type { VirtualClock } from "../../support/virtual-clock.ts";

// For the worlds in which the health check of east tries cluster west.

export const PLACE = { region: "eu", zone: "eu-a", network: "near" };

export interface Contact {
  readonly verdict: PeerState;
  readonly sinceMs: number;
}

/** East and west, as gossip in east lists them. @param daemons the addresses of west's daemons */
export function membersOf(
  contact: Contact,
  daemons: readonly string[],
  rttMs: number,
): readonly MemberView[] {
  const common = {
    instanceUid: "",
    addresses: [],
    softwareVersion: "",
    state: "alive",
    drainSeconds: 0,
    ...PLACE,
  } as const;
  const checkAddresses = daemons.map((host) => `${host}:${CHECK_PORT}`);
  return [
    memberView(EAST, { record: { ...common, cluster: EAST } }),
    memberView(WEST, { ...contact, record: { ...common, cluster: WEST, checkAddresses }, rttMs }),
  ];
}

/** Advances the clock until the work has ended. */
export async function finish(clock: VirtualClock, work: Promise<void> | undefined): Promise<void> {
  const finished = Promise.resolve(work).then(() => true);
  while (!(await Promise.race([finished, clock.advance(100).then(() => false)])));
}
