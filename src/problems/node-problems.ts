import { listDeadNodes } from "../model/node.ts";
import { witnessEvidence } from "../model/witness.ts";
import { listText } from "../text/printable.ts";
import type { StatusFacts } from "./facts.ts";
import { type Problem, problemOf } from "./problem.ts";

type NodeFacts = Pick<StatusFacts, "nodes" | "refusingNodes" | "isReadyNodeDown">;

const MAX_NAMED = 5;

const REPORTS = [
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

export function nodeProblems(facts: NodeFacts, isPaused = false): readonly Problem[] {
  const byState = { ...facts.nodes, refusing: facts.refusingNodes };
  const others = REPORTS.flatMap(({ state, code, text }) => {
    const names = byState[state] ?? [];
    if (names.length === 0) return [];
    return problemOf(code, "nodes", `${nodesText(names)} ${text}`, { nodes: names.toSorted() });
  });
  return [...downProblems(facts, isPaused), ...others];
}

/** A node in its hold is no problem: it responds, and `explain` shows why its endpoints wait. */
function downProblems({ nodes, isReadyNodeDown }: NodeFacts, isPaused: boolean): readonly Problem[] {
  const dead = nodes ? listDeadNodes(nodes).toSorted() : [];
  if (dead.length === 0) return [];
  const cutOff = nodes?.withSilentWitness ?? [];
  const machines = [...new Set(dead).difference(new Set(cutOff))];
  const exception = isPaused ? ", or from a cluster whose checks are paused, such as this one" : "";
  const sentences = [
    ...(machines.length > 0 ? [`${nodesText(machines)} stopped responding`] : []),
    ...(cutOff.length > 0 ? [`${nodesText(cutOff)} lost the pod network: ${witnessEvidence(cutOff)}`] : []),
    `The exported endpoints there receive traffic only if a service has no others${exception}`,
  ];
  return [
    problemOf("NodeDown", "nodes", sentences.join(". "), {
      nodes: dead,
      ...(isReadyNodeDown && { hasReadyNode: true }),
      ...(cutOff.length > 0 && { hasSilentWitness: true }),
    }),
  ];
}

function nodesText(names: readonly string[]): string {
  return `${names.length === 1 ? "Node" : "Nodes"} ${listText(names.toSorted(), MAX_NAMED)}`;
}
