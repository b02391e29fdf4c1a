import { isInContact, isSilent } from "../../model/member.ts";
import { namesText } from "../../problems/incident-text.ts";
import type { View } from "./views.ts";

type Witness = Pick<View, "context" | "cluster" | "lastCluster" | "peers" | "title">;

/** The title of a view until the first request to its daemon has ended. */
export const CONNECTING = "Connecting";

/**
 * Explains from the views of all clusters why one of them does not reach some peers. A single daemon cannot tell whether it is
 * cut off, or the others have failed.
 * @returns undefined if it reaches all peers, or the other views add nothing yet
 */
export function concludeFor(own: Witness, views: readonly Witness[]): string | undefined {
  const silent = own.peers.flatMap(({ cluster, verdict }) => (isSilent({ verdict }) ? cluster : []));
  if (own.cluster === undefined || silent.length === 0) return undefined;
  const others = views.filter((view) => view !== own && view.cluster !== undefined);
  const witnessesOf = (target: string) =>
    others.filter((view) => reaches(view, target)).map(({ cluster }) => cluster!);
  const connected = others.flatMap(({ cluster }) => (witnessesOf(cluster!).length > 0 ? cluster! : []));
  if (connected.length > 1 && witnessesOf(own.cluster).length === 0)
    return `${own.cluster} is cut off: ${namesText(connected)} reach each other, but not ${own.cluster}.`;
  const byState = Map.groupBy(silent, (peer) => {
    const view =
      others.find(({ cluster }) => cluster === peer) ??
      views.find(
        ({ cluster, context, lastCluster = context }) => cluster === undefined && lastCluster === peer,
      );
    const isReached = witnessesOf(peer).length > 0;
    if (view?.cluster === undefined) {
      if (isReached) return "reached";
      return view === undefined || view.title === CONNECTING ? "unseen" : "silent";
    }
    // A view can be some seconds old. Only a daemon that reports the loss too has been running since the loss.
    if (!view.peers.some(({ cluster, verdict }) => cluster === own.cluster && isSilent({ verdict })))
      return "undecided";
    return isReached ? "split" : "running";
  });
  const sentences = [...byState].flatMap(([state, peers]) => {
    const [names, is] = [namesText(peers), peers.length === 1 ? "is" : "are"];
    if (state === "undecided") return [];
    if (state === "reached") return `Other clusters still reach ${names}.`;
    if (state === "split")
      return `The network between ${own.cluster} and ${names} has failed: other clusters still reach ${names}.`;
    if (state === "running") return `${names} ${is} running, but cut off from the other clusters.`;
    if (state === "silent")
      return `No daemon in ${names} answers the other clusters or this page. The pods there may still run.`;
    return others.length === 0
      ? []
      : `No other cluster reaches a daemon in ${names} either. The pods there may still run.`;
  });
  return sentences.join(" ") || undefined;
}

function reaches({ peers }: Witness, target: string): boolean {
  return peers.some(({ cluster, verdict }) => cluster === target && isInContact({ verdict }));
}
