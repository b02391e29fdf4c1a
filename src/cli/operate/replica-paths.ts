import type { StatusDocument } from "../../http/status/status-text.ts";
import { bySeverity } from "../../model/problems.ts";
import type { Problem } from "../../problems/problem.ts";
import type { DaemonClient } from "./daemon-client.ts";
import { findReplicas } from "./replicas.ts";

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
  const replicas = await findReplicas(daemon.kubectl, daemon.namespace).catch(() => []);
  const found = await Promise.all(
    [own, ...siblings.map(({ replica }) => replica)].map(async (name) => {
      const replica = replicas.find((each) => each.name === name);
      // The status reports a replica that is down in other ways.
      const seen = name === own ? status : replica && (await daemon.status(replica).catch(() => undefined));
      const where = replica?.node === undefined ? `replica ${name}` : `node ${replica.node}`;
      return (seen?.problems ?? []).filter(isBrokenPath).map((problem) => ({ problem, where }));
    }),
  );
  const paths = Array.from(Map.groupBy(found.flat(), ({ problem }) => problem.object).values(), (same) => {
    const { problem } = same[0]!;
    const seenFrom = `Checked from ${[...new Set(same.map(({ where }) => where))].join(" and ")}`;
    const brief = problem.brief && { brief: `${problem.brief}. ${seenFrom}` };
    return { ...problem, message: `${problem.message}. ${seenFrom}`, ...brief };
  });
  const others = status.problems.filter((each) => !isBrokenPath(each));
  return { ...status, problems: [...paths, ...others].sort(bySeverity) };
}

function isBrokenPath({ code }: Problem): boolean {
  return code === "PathBroken";
}
