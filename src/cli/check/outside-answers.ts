import { listOutlines, type SummarizedStatus } from "../../http/status/status-summary.ts";
import type { CommandsToCopy } from "./commands-to-copy.ts";
import { type CheckFinding, passed } from "./finding.ts";

type Commands = Pick<CommandsToCopy, "operate" | "inDaemonNamespace">;

/**
 * Compares a cluster's name server for outside clients with those of other clusters that serve the same zone. Resolvers choose
 * a server freely, so clients see every difference.
 */
export function compareOutsideAnswers(
  own: SummarizedStatus,
  others: readonly SummarizedStatus[],
  commands: Commands,
): readonly CheckFinding[] {
  const peers = listComparable(own, others);
  if (peers.length === 0) return [];
  const found = peers.flatMap((peer) => [...compare(own, peer, commands)]);
  const names = peers.map(({ self }) => self.cluster).join(", ");
  return found.length > 0
    ? found
    : [passed("dns", "OutsideAnswers", `the answers for ${own.outside?.zone} agree with those of ${names}`)];
}

/** Whether {@link compareOutsideAnswers} needs the groups of the summaries. */
export function haveOtherOutsideAnswers(all: readonly SummarizedStatus[]): boolean {
  return all.some((own) => listComparable(own, all).some((peer) => !haveSameAnswers(own, peer)));
}

function listComparable(
  own: SummarizedStatus,
  others: readonly SummarizedStatus[],
): readonly SummarizedStatus[] {
  if (!own.outside?.synced) return [];
  const { zone } = own.outside;
  return others.filter(
    ({ self, outside }) => self.cluster !== own.self.cluster && outside?.synced && outside.zone === zone,
  );
}

function haveSameAnswers(own: SummarizedStatus, peer: SummarizedStatus): boolean {
  return own.summary.digests.outsideClusters === peer.summary.digests.outsideClusters;
}

function* compare(own: SummarizedStatus, peer: SummarizedStatus, commands: Commands): Iterable<CheckFinding> {
  const finding = { group: "dns", code: "OutsideAnswersDiffer" } as const;
  const { cluster } = peer.self;
  const [here, there] = [own, peer].map(({ outside }) => outside?.nameServers.toSorted().join(", "));
  if (here !== there) {
    const message = `outside.nameServers is ${here} here, and ${there} in ${cluster}`;
    yield {
      ...finding,
      result: "warning",
      message,
      next: commands.inDaemonNamespace("get", "configmap", "causeway", "-o", "yaml"),
    };
  }
  if (haveSameAnswers(own, peer)) return;
  const answers = answersOf(own);
  for (const [service, theirs] of answersOf(peer)) {
    const ours = answers.get(service);
    const next = commands.operate("explain", service);
    if (ours === undefined)
      yield {
        ...finding,
        result: "warning",
        message: `${service} has a name for outside clients in ${cluster}, but not here`,
        next,
      };
    // This is intended if each name server prefers its own cluster.
    else if (ours !== theirs)
      yield {
        ...finding,
        result: "info",
        message: `${service}: outside clients get ${ours} from here, and ${theirs} from ${cluster}`,
        next,
      };
  }
}

/** The clusters to which each name resolves. Addresses are not compared, because weights select other pods in each cluster. */
function answersOf({ summary }: SummarizedStatus): ReadonlyMap<string, string> {
  return new Map(
    listOutlines(summary).flatMap(({ service, outsideClusters }) =>
      outsideClusters ? [[service, outsideClusters.join(" and ") || "no address"] as const] : [],
    ),
  );
}
