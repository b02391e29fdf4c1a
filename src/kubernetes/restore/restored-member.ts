import { type Location, locationOf } from "../../model/location.ts";
import type { PeerState, RestoredMember } from "../../model/member.ts";
import { isClusterId } from "../../model/names.ts";
import { defined, fields, integer, items, text, textOrNone, timeMs } from "../../text/json.ts";
import { readHead, readProof } from "../clusterset-member/stored-head.ts";
import type { ClusterSetMemberObject } from "../objects/types.ts";

/** Peer states in `status.verdict` of a cluster that has joined. Before the first join, the value is `unknown`. */
const VERDICTS: ReadonlySet<string> = new Set<PeerState>([
  "connected",
  "relayed",
  "restarting",
  "suspect",
  "unreachable",
  "left",
  "revoked",
]);

/**
 * Reads the last known state of a member from its status, after a restart.
 * @returns undefined if the cluster has never joined
 */
export function readRestoredMember(member: ClusterSetMemberObject): RestoredMember | undefined {
  const { meta, status } = member;
  const verdict = text(status.verdict);
  if (!isClusterId(meta.name) || !isWrittenVerdict(verdict)) return undefined;
  return defined({
    cluster: meta.name,
    instanceUid: text(status.instanceUid),
    verdict,
    sinceMs: timeMs(status.since) ?? 0,
    addresses: items(status.addresses).flatMap((address) => textOrNone(address) ?? []),
    ...readLocation(member),
    network: text(status.network),
    rttMs: integer(status.rttMilliseconds, 0, Number.MAX_SAFE_INTEGER),
    lastHeardMs: timeMs(status.lastHeard),
    head: readHead(status.head),
    proof: readProof(fields(status.head).proof),
    trustedFromMs: timeMs(status.certificatesNotBefore),
  });
}

export function readLocation({ status }: ClusterSetMemberObject): Location {
  return locationOf({
    region: text(status.region),
    nodeRegion: text(status.nodeRegion),
    mixedRegions: items(status.mixedRegions).map(text),
    zone: text(status.zone),
  });
}

function isWrittenVerdict(verdict: string): verdict is PeerState {
  return VERDICTS.has(verdict);
}
