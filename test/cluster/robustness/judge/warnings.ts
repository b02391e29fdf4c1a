import type { Warning } from "../rig/replica.ts";
import type { Source } from "./judge.ts";

export interface ReplicaWarnings {
  readonly cluster: string;
  readonly replica: string;
  readonly isLeader: boolean;
  readonly warnings: readonly Warning[];
}

/** Stands for a code. `status` fails or warns if a ready replica does not respond. */
export const NO_RESPONSE = "no response";

/** The warnings that `status` also shows for a follower. */
const OF_ANY_REPLICA = [NO_RESPONSE, "ApiUnavailable", "WatchUnconfirmed", "LeaderNotConnected"];
/** A leader misses changes now. `WatchUnreliable` is not listed, because it reports a fault that has been corrected. */
const OF_ANY_LEADER = [
  ...OF_ANY_REPLICA,
  "KindNotWatched",
  "KindUnknown",
  "NoSequencer",
  "Starting",
  "Isolated",
];
const OF_EXPORTER = [...OF_ANY_LEADER, "ExportsWaiting", "NotNumbered"];

/** The warnings about one peer, which count only if that peer is at the other end. */
const ABOUT_EXPORTER = [
  "PeerSilent",
  "PeerNotConnected",
  "PeerApiUnavailable",
  "PathBroken",
  "UnusedPathBroken",
  "EndpointsUnreachable",
];
const ABOUT_IMPORTER = ["PeerSilent", "PeerNotConnected", "PeerLags"];

/**
 * Selects the warnings that `status` shows, and that can explain why a source is wrong about a service. The service's exporters count
 * too, because only they can know that their exports are stale.
 */
export function findExplanations(
  source: Source,
  exporters: readonly string[],
  all: readonly ReplicaWarnings[],
): readonly string[] {
  return all.flatMap((reporter) => {
    const accepted = acceptedFrom(reporter, source, exporters);
    return reporter.warnings
      .filter(({ code, object }) => accepted.includes(code) || accepted.includes(`${code} ${object}`))
      .map(({ code }) => code);
  });
}

/** @returns codes, some with the object that they must have, as in `PeerSilent west` */
function acceptedFrom(
  { cluster, replica, isLeader }: ReplicaWarnings,
  source: Source,
  exporters: readonly string[],
): readonly string[] {
  const isImporter = cluster === source.cluster;
  const isExporter = exporters.includes(cluster);
  if (isLeader)
    return [
      ...(isImporter ? [...OF_ANY_LEADER, ...about(exporters, ABOUT_EXPORTER)] : []),
      ...(isExporter ? [...OF_EXPORTER, ...about([source.cluster], ABOUT_IMPORTER)] : []),
    ];
  if (replica === source.replica) return [...OF_ANY_REPLICA, ...about(exporters, ["PathBroken"])];
  // Only this warning of a follower also concerns its leader.
  return isImporter || isExporter ? ["LeaderNotConnected"] : [];
}

function about(peers: readonly string[], codes: readonly string[]): readonly string[] {
  return peers.flatMap((peer) => codes.map((code) => `${code} ${peer}`));
}
