import type { Answer } from "../../common/session.ts";
import type { NamespaceReport } from "../namespace-report.ts";
import {
  attachedRows,
  exportRows,
  importRows,
  listNotes,
  type Peer,
  type Problem,
  type StatusReport,
} from "./status-report.ts";

/**
 * The part of a cluster's status that `status --watch` compares to detect a change. It omits ages, round-trip times, the peers' pod counts
 * and the numbers in messages, because these change often while the state of the cluster stays the same.
 */
interface ClusterSummary {
  readonly problems: readonly Pick<
    Problem,
    "severity" | "code" | "object" | "message" | "effect" | "clusters" | "nodes"
  >[];
  readonly daemon: { readonly version: string; readonly leader: string | undefined };
  readonly peers: readonly PeerSummary[];
  readonly services: Pick<StatusReport, "exported" | "imported" | "moved" | "promotable">;
  /** The digest of these services. */
  readonly leavingRegion: string;
  /** The lines that `status` prints about drains, failbacks, load and the data plane. */
  readonly notes: readonly string[];
  /** The tables of `--services`. */
  readonly tables: readonly (readonly string[])[];
}

interface PeerSummary extends Pick<Peer, "cluster" | "verdict" | "services" | "version"> {
  readonly path: Peer["path"]["state"];
}

/** `status --watch` prints the status again if this summary changes for any context. */
export function summarizeForWatch(
  report: Answer<StatusReport | NamespaceReport>,
): ClusterSummary | NamespaceReport | "noAnswer" {
  if (report.error !== undefined) return "noAnswer";
  // A NamespaceReport contains no ages, so the whole report can be compared.
  if ("source" in report) return report;
  const { exported, imported, moved, promotable, summary } = report;
  return {
    problems: report.problems.map(({ severity, code, object, message, effect, clusters, nodes }) => ({
      severity,
      code,
      object,
      message: message.replaceAll(/\d/g, ""),
      ...(effect && { effect }),
      ...(clusters && { clusters }),
      ...(nodes && { nodes }),
    })),
    daemon: { version: report.self.version, leader: report.self.replica.sequencer },
    peers: report.peers.map(summarizePeer),
    services: { exported, imported, moved, promotable },
    leavingRegion: summary.digests.leavingRegion,
    notes: listNotes(report).map(({ text }) => text),
    tables: [...exportRows(report), ...importRows(report), ...attachedRows(report)],
  };
}

function summarizePeer(peer: Peer): PeerSummary {
  const { cluster, verdict, services, version } = peer;
  return { cluster, verdict, services, version, path: peer.path.state };
}
