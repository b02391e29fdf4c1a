import { listDeadNodes } from "../model/node.ts";
import { listText } from "../text/printable.ts";
import type { StatusFacts } from "./facts.ts";
import { type Problem, problemOf } from "./problem.ts";

const MAX_NAMED = 5;

const REPORTS = [
  {
    state: "down",
    code: "NodeDown",
    text: "stopped responding. The exported endpoints there receive traffic only if a service has no others",
  },
  {
    state: "inconclusive",
    code: "NodeCheckInconclusive",
    text: "stopped responding, as most nodes did. The cause may be the network of this daemon, so no traffic is moved",
  },
  {
    state: "blocked",
    code: "NodeCheckBlocked",
    text: "cannot be reached by this daemon, so only Kubernetes detects a failure there. Allow connections to the port in checks.portOnNodes",
  },
  {
    state: "refusing",
    code: "NodeProxyDown",
    text: "stopped accepting connections at the health port of kube-proxy. If kube-proxy is down, the clients there keep outdated endpoints",
  },
] as const;

export function nodeProblems(
  { nodes, refusingNodes, isReadyNodeDown }: Pick<StatusFacts, "nodes" | "refusingNodes" | "isReadyNodeDown">,
  isPaused = false,
): readonly Problem[] {
  // A node in its hold is no problem: it responds, and `explain` shows why its endpoints wait.
  const byState = { ...nodes, down: nodes && listDeadNodes(nodes), refusing: refusingNodes };
  return REPORTS.flatMap(({ state, code, text }) => {
    const names = byState[state]?.toSorted() ?? [];
    if (names.length === 0) return [];
    const message = `${names.length === 1 ? "Node" : "Nodes"} ${listText(names, MAX_NAMED)} ${text}`;
    return problemOf(
      code,
      "nodes",
      isPaused && state === "down"
        ? `${message}, or from a cluster whose checks are paused, such as this one`
        : message,
      state === "down" ? { nodes: names, ...(isReadyNodeDown && { hasReadyNode: true }) } : {},
    );
  });
}
