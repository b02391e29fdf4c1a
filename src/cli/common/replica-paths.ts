import type { StatusDocument } from "../../http/status/status-text.ts";
import { messageOf } from "../../model/errors.ts";
import { bySeverity } from "../../model/problems.ts";
import { type Problem, problemOf } from "../../problems/problem.ts";
import type { DaemonClient } from "./daemon-client.ts";

/**
 * Each replica checks the paths from its own node. If only a follower's node has lost its route, no traffic moves, and the
 * clients on that node fail. So this adds the broken paths of the other replicas to a status, and names the nodes.
 */
export async function withReplicaPaths(
  daemon: DaemonClient,
  status: StatusDocument,
): Promise<StatusDocument> {
  const { name: own, siblings } = status.self.replica;
  if (siblings.length === 0 && !status.problems.some(isBrokenPath)) return status;
  const replicas = await daemon.replicas().catch(() => []);
  const running = replicas.filter(
    ({ name, notReady, isTerminating }) => name !== own && !notReady && !isTerminating,
  );
  // Kubernetes reports a replica on a dead node as ready for a minute, and a request to it would hang.
  const others = running.length <= siblings.length ? running : [];
  const unasked: Problem[] = [];
  const found = await Promise.all(
    [replicas.find(({ name }) => name === own), ...others].map(async (replica, at) => {
      const where = replica?.node === undefined ? `replica ${replica?.name ?? own}` : `node ${replica.node}`;
      const warn = (error: unknown): undefined => {
        const message = `The paths from ${where} are unknown, because its replica does not answer (${messageOf(error)})`;
        unasked.push(problemOf("PathNotVerified", status.self.cluster, message));
      };
      const seen = at === 0 ? status : await daemon.status(replica).catch(warn);
      // A follower also reports a path that only the leader has lost.
      const hasMissed = (peer: string) =>
        seen!.peers.some(({ cluster, path }) => cluster === peer && path?.tried.some(({ error }) => error));
      return (seen?.problems ?? [])
        .filter(isBrokenPath)
        .map((problem) => ({ problem, where: hasMissed(problem.object) ? [where] : [] }));
    }),
  );
  const paths = Array.from(Map.groupBy(found.flat(), ({ problem }) => problem.object).values(), (same) => {
    const { problem } = same[0]!;
    const places = [...new Set(same.flatMap(({ where }) => where))];
    const seenFrom = places.length === 0 ? "" : `. Checked from ${places.join(" and ")}`;
    const brief = problem.brief && { brief: problem.brief + seenFrom };
    return { ...problem, message: problem.message + seenFrom, ...brief };
  });
  const rest = status.problems.filter((each) => !isBrokenPath(each));
  return { ...status, problems: [...paths, ...rest, ...unasked].sort(bySeverity) };
}

function isBrokenPath({ code }: Problem): boolean {
  return code === "PathBroken";
}
